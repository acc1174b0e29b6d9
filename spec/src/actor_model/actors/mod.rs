//! The behaviour of each kind of actor: which timers it arms, and which step function each timer and message calls.

mod arbitrary_client;
mod consumer;
mod controller;
mod coordinator;
mod log;
mod manager;
mod partition;
mod producer;

pub(super) use arbitrary_client::ArbitraryClient;
pub(super) use consumer::Consumer;
pub(super) use controller::Controller;
pub(super) use coordinator::CoordinatorActor;
pub(super) use log::LogActor;
pub(super) use manager::ManagerActor;
pub(super) use partition::PartitionLeader;
pub(super) use producer::ProducerActor;

use super::address::{Address, Topology};
use super::packet::Content;
use crate::actors::{Out, Step};
use crate::extended;
use crate::system::Action;
use crate::trace::FactList;

/// An actor's state with its handlers. After [`Step::NotEnabled`], the state and the outbox are discarded.
pub(super) trait Behaviour {
    /// Lists the timers that are armed in this state.
    fn timers(&self, topology: &Topology, timers: &mut Vec<Action>);

    fn on_timer(&mut self, topology: &Topology, timer: Action, outbox: &mut Outbox) -> Step;

    /// Handles a timer that a fault varies, or resumes a paused thread.
    fn on_fault(&mut self, _: &Topology, _: extended::Action, _: &mut Outbox) -> Step {
        Step::NotEnabled
    }

    fn on_message(&mut self, topology: &Topology, message: &Content, outbox: &mut Outbox) -> Step;

    /// Describes the state for the Explorer.
    fn describe(&self, facts: &mut FactList);
}

/// What a handler sends.
#[derive(Default)]
pub(super) struct Outbox {
    /// The output of step functions, which is routed by its content.
    pub(super) protocol: Out,
    pub(super) addressed: Vec<(Address, Content)>,
}

impl Outbox {
    fn send(&mut self, to: Address, content: Content) -> Step {
        self.addressed.push((to, content));
        Step::Handled
    }

    fn broadcast(
        &mut self,
        topology: &Topology,
        to: fn(&Address) -> bool,
        content: &Content,
    ) -> Step {
        let recipients = topology.addresses.iter().copied().filter(to);
        self.addressed
            .extend(recipients.map(|it| (it, content.clone())));
        Step::Handled
    }
}
