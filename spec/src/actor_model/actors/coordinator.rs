//! The transaction coordinator of one broker.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::coordinator::{Coordinator, Role, Stage};
use crate::fault::Fault;
use crate::step::Step;
use crate::trace::FactList;
use crate::types::{TransactionVersion, TransactionalId};
use crate::world::{Action, Part};

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct CoordinatorActor {
    pub coordinator: Part<Coordinator>,
    pub version: TransactionVersion,
}

impl Behaviour for CoordinatorActor {
    fn timers(&self, topology: &Topology, timers: &mut Vec<Action>) {
        let (world, coordinator) = (&topology.world, &self.coordinator);
        let may = |fault| world.scenario.budgets.left(fault) > 0;
        let (b, leads) = (coordinator.broker, coordinator.role == Role::Leader);
        if may(Fault::CoordinatorCrash) && leads {
            timers.push(Action::CrashCoordinator(b));
        }
        if may(Fault::ClockBack) && !coordinator.clock_back {
            timers.push(Action::StepClockBack(b));
        }
        for (id, slot) in (0..).map(TransactionalId).zip(&coordinator.slots) {
            if let Some(Stage::WritingMarkers { queued, awaiting }) =
                slot.pending.map(|it| it.stage)
            {
                timers.extend(queued.iter().map(|p| Action::SendMarker(b, id, p)));
                if may(Fault::ResendMarker) {
                    timers.extend(awaiting.iter().map(|p| Action::ResendMarker(b, id, p)));
                }
            }
            if leads && slot.metadata.is_some() {
                if coordinator.may_time_out(&world.rules, id).is_some() {
                    timers.push(Action::Timeout(b, id));
                }
                if may(Fault::IdExpiry) {
                    timers.push(Action::ExpireId(b, id));
                }
            }
        }
    }

    fn on_timer(&mut self, topology: &Topology, timer: Action, outbox: &mut Outbox) -> Step {
        let ctx = topology.world.context(self.version);
        let (coordinator, out) = (&mut *self.coordinator, &mut outbox.protocol);
        match timer {
            Action::SendMarker(_, id, p) => coordinator.send_marker(id, p, out),
            Action::ResendMarker(_, id, p) => coordinator.resend_marker(id, p, out),
            Action::Timeout(_, id) => coordinator.timeout(&ctx, id, out),
            Action::ExpireId(_, id) => coordinator.expire(&ctx, id, out),
            Action::CrashCoordinator(broker) => {
                coordinator.resign(&ctx, out);
                coordinator.crash();
                outbox.send(Address::Log, Content::Elect(broker))
            }
            Action::StepClockBack(_) => {
                coordinator.clock_back = true;
                Step::Handled
            }
            _ => Step::NotEnabled,
        }
    }

    fn on_message(&mut self, topology: &Topology, message: &Content, outbox: &mut Outbox) -> Step {
        let ctx = topology.world.context(self.version);
        let (coordinator, out) = (&mut *self.coordinator, &mut outbox.protocol);
        let is_follower = coordinator.role == Role::Follower;
        match message {
            Content::Delivery(Action::Deliver { message, .. })
            | Content::ArbitraryRequest(Action::Stranger { message, .. }) => {
                return coordinator.receive(&ctx, message, out);
            }
            Content::Delivery(Action::FindNoLeader(marker)) => {
                return coordinator.no_leader(&ctx, marker, out);
            }
            Content::Delivery(Action::SkipTest(response)) => {
                return coordinator.marker_answered(&ctx, response, false, out);
            }
            Content::LogRecords(log) => return coordinator.load(&ctx, log, out),
            Content::Delivery(Action::LoseMarker(marker)) | Content::Disconnected(marker) => {
                coordinator.marker_lost(&ctx, marker)
            }
            Content::Elected(epoch) if is_follower => coordinator.elected(&ctx, *epoch),
            Content::Deposed(leader, epoch)
                if !is_follower && (*leader, *epoch) != (coordinator.broker, coordinator.epoch) =>
            {
                coordinator.resign(&ctx, out)
            }
            Content::FinalizedVersion(version) => self.version = *version,
            _ => return Step::NotEnabled,
        }
        Step::Handled
    }

    fn describe(&self, facts: &mut FactList) {
        facts.coordinator(&self.coordinator);
    }
}
