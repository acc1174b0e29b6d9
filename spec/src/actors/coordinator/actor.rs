//! The timers and steps of one broker's transaction coordinator.

use super::deviations::bug;
use super::{Coordinator, Role, Stage, Then, init_producer_id, reject_then};
use crate::actors::arrival::Arrival;
use crate::actors::{Actor, Address, Context, Input, Out, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::{Message, RequestKind};
use crate::protocol::types::TransactionalId;
use crate::protocol::variation::Variation::*;

impl Actor for Coordinator {
    type Context<'a> = Context<'a>;
    type Host<'a> = ();

    /// `Timeout` is armed whatever its budget, because the timeout of an abandoned transaction is no fault.
    fn timers(&self, ctx: &Context<'_>, budgets: &Budgets, mut arm: impl FnMut(Action)) {
        let broker = self.broker;
        let leads = self.role == Role::Leader;
        if budgets.has(Fault::CoordinatorCrash) && leads {
            arm(CrashCoordinator(broker));
        }
        if budgets.has(Fault::ClockBack) && !self.clock_back {
            arm(StepClockBack(broker));
        }
        for (id, slot) in (0..).map(TransactionalId).zip(&self.slots) {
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
                if self.can_time_out(ctx.rules, id).is_some() {
                    arm(Timeout(broker, id));
                }
                if budgets.has(Fault::IdExpiry) {
                    arm(ExpireId(broker, id));
                }
            }
        }
        for position in 0..self.paused.len() as u8 {
            arm(Resume(broker, position));
        }
    }

    fn step(&mut self, ctx: &Context<'_>, (): (), input: &Input, out: &mut Out) -> Step {
        match *input {
            // Requests and responses. `dispatch`, below, selects the handler.
            Input::Action(Deliver {
                message: Message::EndTxn(ref request),
                ..
            }) if let Some(thread) = self.fence_passed_by(ctx, request) => {
                self.end_txn_during_fence(ctx, request, thread, out)
            }
            Input::Action(Deliver { ref message, .. })
            | Input::ArbitraryRequest(ArbitraryRequest { ref message, .. }) => {
                self.receive_noting_exceptions(ctx, message, out)
            }
            Input::Action(Varied(RejectRequest { ref message, .. })) => {
                self.reject_request(ctx, message, out)
            }

            // Timers.
            Input::Action(SendMarker(_, id, partition)) => self.send_marker(id, partition, out),
            Input::Action(Timeout(_, id)) => self.time_out(ctx, id, out),
            Input::Action(ExpireId(_, id)) => self.expire_id(ctx, id, out),

            // Leadership of the transaction log.
            Input::Elected(epoch) if self.role == Role::Follower => {
                self.on_election(ctx, epoch);
                Step::Handled
            }
            Input::LogRecords(ref log) => self.load_log(ctx, &log.to_log(), out),
            Input::Deposed(leader, epoch) => self.resign(ctx, leader, epoch, out),
            Input::Action(CrashCoordinator(id)) => {
                self.crash_with_threads(ctx, out);
                out.signal(Address::Log, Input::Elect(id))
            }
            Input::Action(Varied(CrashWithTail(id, records))) => {
                self.crash_with_threads(ctx, out);
                out.signal(Address::Log, Input::ElectWithTail(id, records))
            }

            // Faults of markers and of the clock.
            Input::Action(ResendMarker(_, id, partition)) => self.resend_marker(id, partition, out),
            Input::Action(LoseMarker(ref marker)) | Input::Disconnected(ref marker) => {
                self.on_marker_lost(ctx, marker);
                Step::Handled
            }
            Input::Action(FindNoLeader(ref marker)) => self.on_no_leader(ctx, marker, out),
            Input::Action(SkipTest(ref response)) => {
                self.on_marker_response(ctx, response, false, out)
            }
            Input::Action(StepClockBack(_)) => {
                self.clock_back = true;
                Step::Handled
            }

            // Threads that pause.
            Input::Action(Varied(PauseHandler {
                ref message, point, ..
            })) => self.pause_handler(ctx, message, point, out),
            Input::Action(Varied(PauseTimeout(_, id, point))) => self.pause_timer(ctx, id, point),
            Input::SlowLogRecords(ref log) => self.pause_load(log.to_log()),
            Input::Action(Resume(_, position)) => self.resume(ctx, position.into(), out),

            // Unexpected errors.
            Input::AppendFailed(ref record, error) => self.on_append_error(ctx, record, error, out),
            Input::MarkerFailed(ref marker) => self.marker_failed(marker),
            Input::LoadFailed(error, last_read) => self.load_failed(ctx, error, last_read, out),

            _ => Step::NotEnabled,
        }
    }
}

impl Coordinator {
    /// Handles a message addressed to the coordinator.
    pub fn receive(&mut self, ctx: &Context<'_>, message: &Message, out: &mut Out) -> Step {
        out.coordinator_epoch = self.epoch;
        let step = Arrival::handle(self.arrival(message), ctx, out, |out| {
            self.dispatch(ctx, message, out)
        });
        if let Some(cell) = &mut out.cell {
            self.complete_cell(message, cell);
        }
        step
    }

    fn dispatch(&mut self, ctx: &Context<'_>, message: &Message, out: &mut Out) -> Step {
        if let Some(error) = self.role_error(ctx)
            && let Some(waiting) = awaits_coordinator(ctx, message)
        {
            reject_then(waiting, error, out);
            return Step::Handled;
        }
        match message {
            Message::InitProducerId(request) => self.handle_init_producer_id(ctx, request, out),
            Message::AddPartitionsToTxn(request) => self.handle_add_partitions_to_txn(
                ctx,
                request,
                RequestKind::AddPartitionsToTxn,
                out,
            ),
            Message::AddOffsetsToTxn(request) => {
                self.handle_add_partitions_to_txn(ctx, request, RequestKind::AddOffsetsToTxn, out)
            }
            Message::VerifyPartition(request) => self.handle_verify_partition(ctx, request, out),
            Message::EndTxn(request) => self.handle_end_txn(ctx, request, out),
            Message::WriteTxnMarkersResponse(response) => {
                self.on_marker_response(ctx, response, true, out)
            }
            Message::AppendTxnRecordResponse(response) => {
                self.on_append_response(ctx, response, out)
            }
            Message::Produce(_)
            | Message::TxnOffsetCommit(_)
            | Message::OffsetFetch(_)
            | Message::WriteTxnMarkers(_)
            | Message::AppendTxnRecord(_)
            | Message::CoordinatorResponse(_)
            | Message::ProduceResponse { .. }
            | Message::TxnOffsetCommitResponse { .. }
            | Message::OffsetFetchResponse { .. }
            | Message::VerifyResponse { .. } => Step::NotEnabled,
        }
    }

    /// `rejected-request`.
    fn reject_request(&self, ctx: &Context<'_>, request: &Message, out: &mut Out) -> Step {
        let Some(waiting) = awaits_coordinator(ctx, request) else {
            return Step::NotEnabled;
        };
        out.coordinator_epoch = self.epoch;
        reject_then(waiting, ErrorCode::CoordinatorLoadInProgress, out);
        Step::Handled
    }

    /// The error for every request, unless this broker leads and has finished loading.
    fn role_error(&self, ctx: &Context<'_>) -> Option<ErrorCode> {
        match self.role {
            Role::Leader => None,
            Role::Loading if bug::serves_while_loading(ctx.rules) => None,
            Role::Loading => Some(ErrorCode::CoordinatorLoadInProgress),
            Role::Follower => Some(ErrorCode::NotCoordinator),
        }
    }
}

/// How to respond to a request that only the coordinator can serve. `None` for any other message.
fn awaits_coordinator(ctx: &Context<'_>, message: &Message) -> Option<Then> {
    Some(match *message {
        Message::InitProducerId(ref request)
            if init_producer_id::is_before_lookup(ctx, request) =>
        {
            return None;
        }
        Message::InitProducerId(request) => Then::RespondInit {
            correlation: request.correlation,
            ongoing: None,
        },
        Message::AddPartitionsToTxn(request) => Then::RespondAdd {
            correlation: request.correlation,
            request: RequestKind::AddPartitionsToTxn,
        },
        Message::AddOffsetsToTxn(request) => Then::RespondAdd {
            correlation: request.correlation,
            request: RequestKind::AddOffsetsToTxn,
        },
        Message::VerifyPartition(request) => Then::RespondVerify {
            partition: request.partition,
            identity: request.identity,
            sequence: request.sequence,
        },
        Message::EndTxn(request) => Then::RespondEnd {
            correlation: request.correlation,
            version: request.version,
        },
        _ => return None,
    })
}
