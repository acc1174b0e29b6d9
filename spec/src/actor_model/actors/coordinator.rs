//! The transaction coordinator of one broker.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::actors::Step;
use crate::actors::coordinator::{Coordinator, Role, Stage};
use crate::extended::Action::{Resume, Varied};
use crate::extended::{self, Broker, Thread, Variation, has_thrown};
use crate::protocol::fault::Fault;
use crate::protocol::types::{CoordinatorEpoch, TransactionVersion, TransactionalId};
use crate::system::{Action, Part};
use crate::trace::FactList;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct CoordinatorActor {
    pub coordinator: Part<Coordinator>,
    pub version: TransactionVersion,
    pub paused: Vec<Thread>,
    pub stale_at: Option<CoordinatorEpoch>,
    pub ghost_has_thrown: bool,
}

impl CoordinatorActor {
    fn broker<'a>(&'a mut self, topology: &'a Topology) -> Broker<'a> {
        Broker {
            ctx: topology.model.world.context(self.version),
            rules: topology.model.rules,
            coordinator: &mut self.coordinator,
            paused: &mut self.paused,
            stale_at: &mut self.stale_at,
            ghost_has_thrown: &mut self.ghost_has_thrown,
        }
    }
}

impl Behaviour for CoordinatorActor {
    fn timers(&self, topology: &Topology, timers: &mut Vec<Action>) {
        let (world, coordinator) = (&topology.model.world, &self.coordinator);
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
        let ctx = topology.model.world.context(self.version);
        let (coordinator, out) = (&mut *self.coordinator, &mut outbox.protocol);
        match timer {
            Action::SendMarker(_, id, p) => coordinator.send_marker(id, p, out),
            Action::ResendMarker(_, id, p) => coordinator.resend_marker(id, p, out),
            Action::Timeout(_, id) => coordinator.timeout(&ctx, id, out),
            Action::ExpireId(_, id) => coordinator.expire(&ctx, id, out),
            Action::CrashCoordinator(broker) => {
                self.broker(topology).crash(out);
                outbox.send(Address::Log, Content::Elect(broker))
            }
            Action::StepClockBack(_) => {
                coordinator.clock_back = true;
                Step::Handled
            }
            _ => Step::NotEnabled,
        }
    }

    fn on_fault(
        &mut self,
        topology: &Topology,
        fault: extended::Action,
        outbox: &mut Outbox,
    ) -> Step {
        let (mut broker, out) = (self.broker(topology), &mut outbox.protocol);
        match fault {
            Varied(Action::Timeout(_, id), Variation::Pauses(point)) => {
                broker.pause_timer(id, point)
            }
            Varied(Action::CrashCoordinator(id), Variation::KeepsTail(records)) => {
                broker.crash(out);
                outbox.send(Address::Log, Content::ElectWithTail(id, records))
            }
            Resume(_, at) => broker.resume(usize::from(at), out),
            _ => Step::NotEnabled,
        }
    }

    fn on_message(&mut self, topology: &Topology, message: &Content, outbox: &mut Outbox) -> Step {
        let ctx = topology.model.world.context(self.version);
        let (coordinator, out) = (&mut *self.coordinator, &mut outbox.protocol);
        let is_follower = coordinator.role == Role::Follower;
        match message {
            Content::Delivery(Action::Deliver {
                message: received, ..
            })
            | Content::ArbitraryRequest(Action::Stranger {
                message: received, ..
            }) => {
                let before = coordinator.clone();
                let step = match message {
                    Content::Delivery(_) => self.broker(topology).receive(received, out),
                    _ => coordinator.receive(&ctx, received, out),
                };
                self.ghost_has_thrown |= has_thrown(&before, received, &self.coordinator, out);
                return step;
            }
            Content::VariedDelivery(Action::Deliver { message, .. }, Variation::Pauses(point)) => {
                return self.broker(topology).pause_handler(message, *point, out);
            }
            Content::SlowLogRecords(log) => {
                return self.broker(topology).pause_load((**log).clone());
            }
            Content::LoadFailed(error, last_read) => {
                return self.broker(topology).load_failed(*error, *last_read, out);
            }
            Content::AppendFailed(record, error) => {
                return self.broker(topology).append_failed(record, *error, out);
            }
            Content::MarkerFailed(marker) => self.broker(topology).marker_failed(marker),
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
                self.broker(topology).resign(*leader, out)
            }
            Content::FinalizedVersion(version) => self.version = *version,
            _ => return Step::NotEnabled,
        }
        Step::Handled
    }

    fn describe(&self, facts: &mut FactList) {
        facts.coordinator(&self.coordinator);
        for (at, thread) in self.paused.iter().enumerate() {
            thread.describe(at, &self.coordinator, facts);
        }
    }
}
