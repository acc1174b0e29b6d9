//! The timers and steps of one broker's transaction coordinator.

use super::broker::Broker;
use super::{Coordinator, Role, Stage};
use crate::actors::{Address, Input, Outbox, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::types::TransactionalId;
use crate::protocol::variation::Variation::*;
use crate::rules::ProtocolRules;

/// `Timeout` is armed whatever its budget, because the timeout of an abandoned transaction is no fault.
#[inline]
pub(crate) fn timers(
    coordinator: &Coordinator,
    rules: &ProtocolRules,
    budgets: &Budgets,
    mut arm: impl FnMut(Action),
) {
    let broker = coordinator.broker;
    let leads = coordinator.role == Role::Leader;
    if budgets.has(Fault::CoordinatorCrash) && leads {
        arm(CrashCoordinator(broker));
    }
    if budgets.has(Fault::ClockBack) && !coordinator.clock_back {
        arm(StepClockBack(broker));
    }
    for (id, slot) in (0..).map(TransactionalId).zip(&coordinator.slots) {
        let stage = slot.pending.as_ref().map(|pending| &pending.stage);
        if let Some(Stage::WritingMarkers { queued, awaiting }) = stage {
            for partition in queued.iter() {
                arm(SendMarker(broker, id, partition));
            }
            if budgets.has(Fault::ResendMarker) {
                for partition in awaiting.iter() {
                    arm(ResendMarker(broker, id, partition));
                }
            }
        }
        if leads && slot.metadata.is_some() {
            if coordinator.can_time_out(rules, id).is_some() {
                arm(Timeout(broker, id));
            }
            if budgets.has(Fault::IdExpiry) {
                arm(ExpireId(broker, id));
            }
        }
    }
}

#[inline]
pub(crate) fn step(broker: &mut Broker<'_>, input: &Input, outbox: &mut Outbox) -> Step {
    let ctx = broker.ctx;
    let coordinator = &mut *broker.coordinator;
    let out = &mut outbox.out;
    match *input {
        // Requests and responses. `Coordinator::receive` selects the handler.
        Input::Action(Deliver { ref message, .. }) => {
            broker.noting_exceptions(message, out, Broker::receive)
        }
        Input::ArbitraryRequest(ArbitraryRequest { ref message, .. }) => {
            broker.noting_exceptions(message, out, Broker::receive_arbitrary)
        }

        // Timers.
        Input::Action(SendMarker(_, id, partition)) => coordinator.send_marker(id, partition, out),
        Input::Action(Timeout(_, id)) => coordinator.time_out(&ctx, id, out),
        Input::Action(ExpireId(_, id)) => coordinator.expire_id(&ctx, id, out),

        // Leadership of the transaction log.
        Input::Elected(epoch) if coordinator.role == Role::Follower => {
            coordinator.on_election(&ctx, epoch);
            Step::Handled
        }
        Input::LogRecords(ref log) => coordinator.load_log(&ctx, &log.to_log(), out),
        Input::Deposed(leader, epoch) => broker.resign(leader, epoch, out),
        Input::Action(CrashCoordinator(id)) => {
            broker.crash(out);
            outbox.signal(Address::Log, Input::Elect(id))
        }
        Input::Action(Varied(CrashWithTail(id, records))) => {
            broker.crash(out);
            outbox.signal(Address::Log, Input::ElectWithTail(id, records))
        }

        // Faults of markers and of the clock.
        Input::Action(ResendMarker(_, id, partition)) => {
            coordinator.resend_marker(id, partition, out)
        }
        Input::Action(LoseMarker(ref marker)) | Input::Disconnected(ref marker) => {
            coordinator.on_marker_lost(&ctx, marker);
            Step::Handled
        }
        Input::Action(FindNoLeader(ref marker)) => coordinator.on_no_leader(&ctx, marker, out),
        Input::Action(SkipTest(ref response)) => {
            coordinator.on_marker_response(&ctx, response, false, out)
        }
        Input::Action(StepClockBack(_)) => {
            coordinator.clock_back = true;
            Step::Handled
        }

        // Threads that pause.
        Input::Action(Varied(PauseHandler {
            ref message, point, ..
        })) => broker.pause_handler(message, point, out),
        Input::Action(Varied(PauseTimeout(_, id, point))) => broker.pause_timer(id, point),
        Input::SlowLogRecords(ref log) => broker.pause_load(log.to_log()),
        Input::Action(Resume(_, position)) => broker.resume(position.into(), out),

        // Unexpected errors.
        Input::AppendFailed(ref record, error) => broker.append_failed(record, error, out),
        Input::MarkerFailed(ref marker) => broker.marker_failed(marker),
        Input::LoadFailed(error, last_read) => broker.load_failed(error, last_read, out),

        _ => Step::NotEnabled,
    }
}
