//! `paused-handler` and `late-callback`: a coordinator's thread stops at a [`Pause`], and resumes in a later step.
//!
//! A thread that stops with a transition pending leaves it in `Stage::Abandoned`, which rejects requests and awaits nothing.
//!
//! SOURCE: `TransactionCoordinator`, `TransactionStateManager` and `TransactionMarkerChannelManager`, at each point where
//! `txnMetadata.inLock` or `stateLock` is released before the thread's work is done.

use super::deviations::repair;
use super::paused::{Fence, Thread, Work};
use super::{
    Coordinator, Pending, Role, Stage, Then, TransactionLog, TransactionMetadata, TransactionState,
    reject_then, respond,
};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{
    AppendTxnRecordResponse, EndTxn, InitProducerId, Message, RequestKind,
};
use crate::protocol::types::*;
use crate::protocol::variation::Pause;

impl Coordinator {
    /// Runs the timer up to `point`.
    pub(super) fn pause_timer(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        point: Pause,
    ) -> Step {
        let overdue = self.find_overdue(ctx.rules, id);
        let work = overdue.and_then(|overdue| match point == Pause::AfterScan {
            true => Some(Work::Fence(id, overdue.producer_id)),
            false => begin_fence(self, id, None),
        });
        self.pause(work)
    }

    /// Reads the log, and stops before it installs the cache.
    pub(super) fn pause_load(&mut self, log: TransactionLog) -> Step {
        self.pause(Some(Work::Install(log)))
    }

    /// Runs the handler of a message up to `point`.
    pub(super) fn pause_handler(
        &mut self,
        ctx: &Context<'_>,
        message: &Message,
        point: Pause,
        out: &mut Out,
    ) -> Step {
        let work = if let Message::InitProducerId(request) = *message {
            self.begin_init(ctx, request)
        } else if let Message::AppendTxnRecordResponse(response) = *message {
            self.begin_callback(ctx, response, point, out)
        } else {
            None
        };
        self.pause(work)
    }

    /// `work` is `None` if the thread has not reached the point.
    fn pause(&mut self, work: Option<Work>) -> Step {
        let Some(work) = work else {
            return Step::NotEnabled;
        };
        self.paused.push(Thread {
            epoch: self.epoch,
            work,
        });
        Step::Handled
    }

    /// Only an InitProducerId that finds an open transaction releases the lock.
    fn begin_init(&mut self, ctx: &Context<'_>, request: InitProducerId) -> Option<Work> {
        let id = request.transactional_id?;
        let mut whole = self.clone();
        let was_idle = whole.slot(id).pending.is_none();
        whole.receive(ctx, &Message::InitProducerId(request), &mut Out::default());
        let stage = whole.slot(id).pending?.stage;
        if !was_idle || !matches!(stage, Stage::Appending(Then::Fence { .. })) {
            return None;
        }
        begin_fence(self, id, Some(request))
    }

    fn begin_callback(
        &mut self,
        ctx: &Context<'_>,
        response: AppendTxnRecordResponse,
        point: Pause,
        out: &mut Out,
    ) -> Option<Work> {
        let id = response.transactional_id;
        let (pending, then) = self.awaiting(ctx, &response)?;
        if point == Pause::BeforeRemoval {
            return (then == Then::Expire).then_some(Work::Remove(response));
        }
        if response.error != ErrorCode::None || !then.writes_markers() {
            return None;
        }
        let prepared = self.complete_transition(id, &pending)?;
        if point == Pause::BeforeMarkers || repair::prepare_stays_pending(ctx.rules) {
            hold(self, id);
        }
        if point == Pause::AfterPrepare {
            return Some(Work::Respond(id, then));
        }
        out.coordinator_epoch = self.epoch;
        self.respond_then(ctx, then, &prepared, out);
        Some(Work::QueueMarkers(id, then, prepared))
    }

    /// Runs a paused thread to its end.
    pub(super) fn resume(&mut self, ctx: &Context<'_>, at: usize, out: &mut Out) -> Step {
        if at >= self.paused.len() {
            return Step::NotEnabled;
        }
        let Thread { epoch, work, .. } = self.paused.remove(at);
        let is_in_time = self.leads_at(epoch);
        out.coordinator_epoch = self.epoch;
        match work {
            Work::Fence(id, producer_id) => self.fence_scanned(ctx, id, producer_id, out),
            Work::Abort(fence) => {
                let is_pending = fence.is_pending && is_in_time;
                self.abort_fenced(
                    ctx,
                    Fence {
                        is_pending,
                        ..fence
                    },
                    out,
                );
            }
            Work::Respond(id, then) => match self.slot(id).metadata.filter(|_| is_in_time) {
                Some(prepared) => {
                    self.respond_then(ctx, then, &prepared, out);
                    self.complete_if_decided(ctx, id, then, out);
                }
                None => reject_then(then, ErrorCode::NotCoordinator, out),
            },
            Work::QueueMarkers(id, then, _) if is_in_time => {
                self.complete_if_decided(ctx, id, then, out)
            }
            Work::Remove(response) if is_in_time => {
                return self.on_append_response(ctx, &response, out);
            }
            Work::Install(log) if (self.role, self.epoch) == (Role::Loading, epoch) => {
                return self.load_log(ctx, &log, out);
            }
            Work::QueueMarkers(..) | Work::Remove(_) | Work::Install(_)
                if repair::callbacks_check_epoch(ctx.rules) => {}
            Work::QueueMarkers(id, _, prepared) => {
                queue_late_markers(ctx, self, epoch, (id, prepared), out)
            }
            Work::Remove(response) => self.remove_late(response.transactional_id, out),
            Work::Install(log) => self.install_late(ctx, &log, out),
        }
        Step::Handled
    }

    /// `abortTimedOutTransactions` checks the producer ID again, but neither the epoch, the state nor the time.
    fn fence_scanned(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        producer_id: ProducerId,
        out: &mut Out,
    ) {
        let slot = *self.slot(id);
        let Some(metadata) = slot
            .metadata
            .filter(|metadata| metadata.producer_id == producer_id)
        else {
            return;
        };
        let is_open = metadata.state == TransactionState::Ongoing;
        // The model has no clock, so the ghost stands for the transaction's start time.
        let is_overdue = is_open && self.ghost_timed_out.contains(&metadata.ghost);
        if self.role != Role::Leader
            || slot.pending.is_some()
            || repair::timeout_rechecks_transaction(ctx.rules) && !is_overdue
        {
            return;
        }
        match is_open {
            true => self.abort_overdue(ctx, id, out),
            // Only Ongoing may become PrepareEpochFence.
            false => self.throw(),
        }
    }

    /// `endTransaction` looks the ID up again, in the cache of whichever epoch is current.
    fn abort_fenced(&mut self, ctx: &Context<'_>, fence: Fence, out: &mut Out) {
        if fence.is_pending {
            self.slot(fence.id).pending = None;
            match fence.request {
                Some(request) => _ = self.receive(ctx, &Message::InitProducerId(request), out),
                None => self.abort_overdue(ctx, fence.id, out),
            }
            return;
        }
        // Where retriable errors are held, the request returns to the network instead of getting one.
        let then = fence.request.map_or(Then::Timeout, |request| Then::Fence {
            correlation: (!ctx.blocking).then_some(request.correlation),
        });
        let error = match self.role {
            Role::Follower => Some(ErrorCode::NotCoordinator),
            Role::Loading => Some(ErrorCode::CoordinatorLoadInProgress),
            Role::Leader if repair::fence_is_exclusive(ctx.rules) => {
                Some(ErrorCode::ConcurrentTransactions)
            }
            Role::Leader => self.abort_after_lost_fence(ctx, (fence.id, fence.identity), then, out),
        };
        let Some(request) = fence.request else {
            return;
        };
        if ctx.blocking && error.is_none_or(ErrorCode::is_retriable) {
            out.send(Message::InitProducerId(request));
        } else if let Some(error) = error {
            respond(out, request.correlation, RequestKind::InitProducerId, error);
        }
    }

    /// The position of the paused thread whose fence an EndTxn would pass. Its check for a pending transition exempts
    /// PrepareEpochFence for every caller.
    pub(super) fn fence_passed_by(&self, ctx: &Context<'_>, request: &EndTxn) -> Option<usize> {
        if repair::fence_is_exclusive(ctx.rules) {
            return None;
        }
        self.paused.iter().position(|thread| {
            self.leads_at(thread.epoch)
                && matches!(thread.work, Work::Abort(fence) if fence.is_pending && fence.id == request.transactional_id)
        })
    }

    /// Handles an EndTxn that passes the fence of the paused thread at position `fencing`.
    pub(super) fn end_txn_during_fence(
        &mut self,
        ctx: &Context<'_>,
        request: &EndTxn,
        fencing: usize,
        out: &mut Out,
    ) -> Step {
        let id = request.transactional_id;
        let held = self.slot(id).pending.take();
        let step = self.receive_noting_exceptions(ctx, &Message::EndTxn(*request), out);
        match (self.slot(id).pending, request.result) {
            (None, _) => self.slot(id).pending = held,
            // Only an abort clears the fence, so `prepareTransitionTo` finds it pending.
            (Some(_), TransactionResult::Commit) => {
                let error = ErrorCode::UnknownServerError;
                self.slot(id).pending = held;
                self.throw();
                out.messages.clear();
                if let Some(cell) = &mut out.cell {
                    cell.answer = error;
                }
                respond(out, request.correlation, RequestKind::EndTxn, error);
            }
            (Some(_), TransactionResult::Abort) => {
                if let Work::Abort(fence) = &mut self.paused[fencing].work {
                    fence.is_pending = false;
                }
            }
        }
        step
    }

    /// Becoming a follower cancels one load, even if several are under way. A broker that leads again by the time it learns of a new
    /// epoch never becomes one.
    pub(super) fn resign(
        &mut self,
        ctx: &Context<'_>,
        leader: BrokerId,
        epoch: CoordinatorEpoch,
        out: &mut Out,
    ) -> Step {
        let broker = self.broker;
        let is_current = leader == broker && epoch == self.epoch;
        if is_current || self.role == Role::Follower {
            return Step::NotEnabled;
        }
        let is_load = |thread: &Thread| matches!(thread.work, Work::Install(_));
        if leader != broker
            && let Some(at) = self.paused.iter().position(is_load)
        {
            self.paused.remove(at);
        }
        self.on_resignation(ctx, out);
        Step::Handled
    }

    /// Ends the broker's threads too. Their clients look for the coordinator again.
    pub(super) fn crash_with_threads(&mut self, ctx: &Context<'_>, out: &mut Out) {
        self.on_resignation(ctx, out);
        self.crash();
        while let Some(oldest) = self.paused.first() {
            match oldest.work {
                Work::Abort(_) | Work::Respond(..) => _ = self.resume(ctx, 0, out),
                Work::Fence(..) | Work::QueueMarkers(..) | Work::Remove(_) | Work::Install(_) => {
                    _ = self.paused.remove(0)
                }
            }
        }
    }

    /// `removeFromCacheCallback` takes the ID from the current cache without checking that it is there, and clears its pending
    /// transition if the epoch differs.
    fn remove_late(&mut self, id: TransactionalId, out: &mut Out) {
        if self.role != Role::Leader {
            return;
        }
        stop_completion(self, id, out);
        let slot = self.slot(id);
        slot.pending = None;
        if slot.metadata.is_none() && slot.created.is_none() {
            self.throw();
        }
    }

    /// A load checks only that its own epoch is still listed as loading. If a later load has already finished, this one replaces
    /// its cache.
    fn install_late(&mut self, ctx: &Context<'_>, log: &TransactionLog, out: &mut Out) {
        send_markers_of(ctx, self.broker, log, out);
        if self.role == Role::Leader {
            self.lose_cache(ctx, out);
        }
    }
}

/// Sets a transition pending that only the paused thread can continue.
fn hold(coordinator: &mut Coordinator, id: TransactionalId) {
    let slot = coordinator.slot(id);
    slot.pending = Some(Pending {
        to: slot.metadata,
        stage: Stage::Abandoned,
    });
}

/// `prepareFenceProducerEpoch`.
fn begin_fence(
    coordinator: &mut Coordinator,
    id: TransactionalId,
    request: Option<InitProducerId>,
) -> Option<Work> {
    let slot = *coordinator.slot(id);
    let mut identity = slot.metadata?.identity();
    if !slot.has_failed_epoch_fence && identity.producer_epoch != ProducerEpoch::MAX {
        identity.producer_epoch = identity.producer_epoch.next();
    }
    hold(coordinator, id);
    Some(Work::Abort(Fence {
        id,
        identity,
        request,
        is_pending: true,
    }))
}

/// `addTxnMarkersToSend` replaces the ID's entry without comparing epochs. If a later load has resumed the transaction, its
/// markers are still sent, but their responses find no entry to complete.
fn queue_late_markers(
    ctx: &Context<'_>,
    coordinator: &mut Coordinator,
    epoch: CoordinatorEpoch,
    (id, prepared): (TransactionalId, TransactionMetadata),
    out: &mut Out,
) {
    let mut log = TransactionLog::new(coordinator.slots.len());
    log.epoch = epoch;
    log.committed[usize::from(id.0)] = Some(prepared);
    send_markers_of(ctx, coordinator.broker, &log, out);
    stop_completion(coordinator, id, out);
}

/// Ends a completion that is writing its markers. They are in the sender thread's queue, which still sends them.
fn stop_completion(coordinator: &mut Coordinator, id: TransactionalId, out: &mut Out) {
    let stage = coordinator.slot(id).pending.map(|pending| pending.stage);
    if let Some(Stage::WritingMarkers { queued, .. }) = stage {
        for partition in queued.iter() {
            coordinator.send_marker(id, partition, out);
        }
        coordinator.abandon(id);
    }
}

/// Sends the markers of the log's prepared transactions, at its epoch.
fn send_markers_of(ctx: &Context<'_>, broker: BrokerId, log: &TransactionLog, out: &mut Out) {
    let mut former = Coordinator::new(broker, log.committed.len(), false);
    former.on_election(ctx, log.epoch);
    former.load_log(ctx, log, &mut Out::default());
    for (id, metadata) in (0..).map(TransactionalId).zip(&log.committed) {
        for partition in metadata
            .iter()
            .flat_map(|metadata| metadata.partitions.iter())
        {
            former.send_marker(id, partition, out);
        }
    }
}
