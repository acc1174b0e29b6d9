//! A producer instance and its application.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::actors::Step;
use crate::actors::producer::{ClientContext, Producer};
use crate::protocol::types::TransactionVersion;
use crate::system::{Action, Manager, Part, World};
use crate::trace::FactList;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct ProducerActor {
    pub producer: Part<Producer>,
    pub version: TransactionVersion,
    /// The external manager's state when it decided (KIP-939).
    pub manager: Manager,
}

impl ProducerActor {
    fn context<'a>(&self, world: &'a World) -> ClientContext<'a> {
        world.client_context_of(self.producer.index, self.version, self.manager)
    }
}

impl Behaviour for ProducerActor {
    fn timers(&self, topology: &Topology, timers: &mut Vec<Action>) {
        let world = &topology.model.world;
        World::producer_actions(
            &self.producer,
            || self.context(world),
            &world.scenario.budgets,
            timers,
        );
    }

    fn on_timer(&mut self, topology: &Topology, timer: Action, outbox: &mut Outbox) -> Step {
        let ctx = self.context(&topology.model.world);
        let (producer, out) = (&mut *self.producer, &mut outbox.protocol);
        let may_resend = producer
            .request
            .is_some_and(|it| topology.model.world.scenario.resends(it));
        match timer {
            Action::Start(_) => producer.start(&ctx, out),
            Action::End(_, result) => producer.end(&ctx, result, out),
            Action::Prepare(_) => {
                outbox.send(Address::Manager, Content::Prepared(producer.identity));
                producer.prepare(&ctx)
            }
            Action::Decided(_) => producer.decided(&ctx, out),
            Action::ResendRequest(_) if may_resend => producer.resend_request(&ctx, out),
            Action::ResendBatch(_, at) => producer.resend_batch(&ctx, usize::from(at), out),
            Action::GiveUp(_, at) => producer.give_up(&ctx, usize::from(at), out),
            Action::CrashProducer(_) => producer.crash(),
            _ => Step::NotEnabled,
        }
    }

    fn on_message(&mut self, topology: &Topology, message: &Content, outbox: &mut Outbox) -> Step {
        match message {
            Content::Delivery(Action::Deliver { message, .. }) => {
                let ctx = self.context(&topology.model.world);
                return self.producer.handle(&ctx, message, &mut outbox.protocol);
            }
            Content::Decision(manager) => self.manager = *manager,
            Content::FinalizedVersion(version) => self.version = *version,
            _ => return Step::NotEnabled,
        }
        Step::Handled
    }

    fn describe(&self, facts: &mut FactList) {
        facts.producer(&self.producer);
    }
}
