//! The protocol as stateright actors, searched by stateright's own checker and browsable in its Explorer.
//!
//! Each producer, coordinator, partition leader and consumer is a [`Node`]: a [`stateright::actor::Actor`] that owns its state,
//! exchanges [`Packet`]s and arms [`Timer`]s. It only lends its state to the timers and steps of [`crate::actors`].
//! [`ActorSystem`] holds the resulting [`ActorModel`](stateright::actor::ActorModel) and adds what no single actor can know:
//!
//! - **Fault budgets and assumptions.** A fault is enabled only while its budget lasts, and a client never contacts a coordinator
//!   older than one that it knows of.
//! - **Alternative deliveries.** A request for the coordinator may reach any broker, and a marker may be lost. Each alternative is
//!   an envelope in the network, and delivering one withdraws the others.
//! - **Atomic steps of two actors.** Loading the transaction log, for example, is a synchronous message, which is delivered before
//!   any other step.
//! - **Properties.** A [`History`] variable records the violations.
//!
//! Every delivery is a step and no message is pruned, whatever the scenario specifies, so this model checks the reductions of
//! the compact one. It has no liveness properties, because stateright does not search for cycles.
//!
//! ```
//! use fencepost_spec::actor_model::ActorSystem;
//! use fencepost_spec::scenario::{RuleSet, named};
//! use fencepost_spec::properties::Id;
//! use fencepost_spec::system::System;
//!
//! let entry = named("operator").unwrap();
//! let system = System::of(entry, RuleSet::Tv2);
//! let report = ActorSystem::from_system(&system).search(1, None);
//! assert_eq!(report.violated(), [Id::S1, Id::S3]);
//! ```

mod history;
mod node;
mod nodes;
mod packet;
mod search;
mod snapshot;
mod system;
mod topology;
pub use history::History;
pub use node::{Node, NodeState};
pub use packet::{Packet, Timer};
pub use search::{Counterexample, Report};
pub use system::{ActorSystem, SystemAction, SystemState};
