//! A client outside the scenario, which sends any request and ignores the response.

use super::{Behaviour, Content, Outbox, Topology};
use crate::actors::Step;
use crate::system::Action;
use crate::trace::FactList;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct ArbitraryClient;

impl Behaviour for ArbitraryClient {
    /// The system supplies its timers, because its requests use the producer IDs and epochs that other actors hold.
    fn timers(&self, _: &Topology, _: &mut Vec<Action>) {}

    fn on_timer(&mut self, topology: &Topology, timer: Action, outbox: &mut Outbox) -> Step {
        outbox.send(topology.recipient(&timer), Content::ArbitraryRequest(timer))
    }

    fn on_message(&mut self, _: &Topology, _: &Content, _: &mut Outbox) -> Step {
        Step::Handled
    }

    fn describe(&self, _: &mut FactList) {}
}
