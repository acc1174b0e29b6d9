//! What each [`Node`](super::Node) owns. Its timers and steps are those of [`crate::actors`]; the code here only lends them the state,
//! and keeps the copies of what the compact system shares.

mod brokers;
mod clients;

pub(super) use brokers::{ControllerNode, CoordinatorNode, LogNode, PartitionNode};
pub(super) use clients::{ArbitraryClientNode, ConsumerNode, ManagerNode, ProducerNode};

use crate::actors::{Input, Outbox, Step};
use crate::system::{Action, System};
use crate::trace::FactList;

/// An actor's state with its handlers. After [`Step::NotEnabled`], the state and the outbox are discarded.
pub(super) trait Behaviour {
    /// Lists the timers that are armed in this state. A fault's timer stays armed when its budget is spent.
    fn timers(&self, system: &System, timers: &mut Vec<Action>);

    fn step(&mut self, system: &System, input: &Input, outbox: &mut Outbox) -> Step;

    /// Describes the state for the Explorer.
    fn describe(&self, facts: &mut FactList);
}
