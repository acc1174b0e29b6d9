//! The protocol as stateright actors, searched by stateright's own checker and browsable in its Explorer.
//!
//! Each producer, coordinator, partition leader and consumer is a [`Node`]: a [`stateright::actor::Actor`] that owns its state,
//! exchanges [`Packet`]s and arms [`Timer`]s. Its handlers call the same step functions as [the global model](crate::extended).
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
//! the global one. It has no liveness properties, because stateright does not search for cycles.
//!
//! ```
//! use fencepost_spec::actor_model::ActorSystem;
//! use fencepost_spec::extended::{ExtendedWorld, Id};
//! use fencepost_spec::scenario::{RuleSet, named};
//!
//! let entry = named("operator").unwrap();
//! let model = ExtendedWorld::new(entry, RuleSet::Tv2);
//! let report = ActorSystem::of(&model).search(1, None);
//! assert_eq!(report.violated(), [Id::S1, Id::S3]);
//! ```

mod actors;
mod address;
mod history;
mod node;
mod packet;
mod search;
mod snapshot;
mod system;

pub use crate::compat::bare_actor_model::{Role, RoleState, Tick, actor_model};
pub use history::History;
pub use node::{Node, NodeState};
pub use packet::{Packet, Timer};
pub use search::{Counterexample, Report};
pub use system::{ActorSystem, SystemAction, SystemState, UnsupportedProperty};
