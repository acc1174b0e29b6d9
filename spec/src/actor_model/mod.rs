//! The protocol as stateright actors, searched by stateright's own checker and browsable in its Explorer.
//!
//! Each producer, coordinator, partition leader and consumer is a [`Node`]: a [`stateright::actor::Actor`] that owns its state,
//! exchanges [`Packet`]s and arms [`Timer`]s. Its state and handlers are those of [`crate::actors`].
//! [`ActorSystem`] holds the resulting [`ActorModel`](stateright::actor::ActorModel) and adds what no single actor can know:
//!
//! - **Fault budgets and assumptions.** A fault is enabled only while its budget lasts, and a client never contacts a coordinator
//!   older than one that it knows of.
//! - **Alternative deliveries.** A request for the coordinator may reach any broker, and a marker may be lost. Each alternative is
//!   an envelope in the network, and delivering one withdraws the others.
//! - **Atomic steps of two actors.** Loading the transaction log, for example, is a synchronous message, which is delivered before
//!   any other step.
//!
//! The assumptions and the properties read stateright's state in place, as a [`World`](crate::system::World). A [`History`] variable
//! holds the fault budgets and the violations.
//!
//! Every delivery is a step and no message is pruned, whatever the scenario specifies, so this model checks the reductions of
//! the compact one. It has no liveness properties, because stateright does not search for cycles.
//!
//! ```
//! use fencepost_spec::actor_model::ActorSystem;
//! use fencepost_spec::scenario::{RuleSet, find};
//! use fencepost_spec::properties::Id;
//! use fencepost_spec::system::System;
//!
//! let entry = find("operator").unwrap();
//! let system = System::of(entry, RuleSet::Tv2);
//! let report = ActorSystem::from_system(&system).search(1, None);
//! assert_eq!(report.violated(), [Id::S1, Id::S3]);
//! ```

mod environment;
mod history;
mod node;
mod node_state;
mod packet;
mod search;
mod state;
mod system;
mod topology;

pub use environment::SystemAction;
pub use history::History;
pub use node::Node;
pub use node_state::NodeState;
pub use packet::{Packet, Timer};
pub use search::{Counterexample, Report};
pub use state::SystemState;
pub use system::ActorSystem;
