//! `paused-handler` and `late-callback`: a coordinator's thread stops at a [`Pause`], and resumes in a later step.
//!
//! A thread that stops with a transition pending leaves it in `Stage::Abandoned`, which rejects requests and awaits nothing.
//!
//! SOURCE: `TransactionCoordinator`, `TransactionStateManager` and `TransactionMarkerChannelManager`, at each point where
//! `txnMetadata.inLock` or `stateLock` is released before the thread's work is done.

use super::ExtendedWorld;
use super::action::Pause;
use super::state::{Fence, State, Thread, Work};
use super::tail::as_loaded;
use crate::coordinator::{
    Coordinator, Pending, Role, Stage, Then, TransactionLog, TransactionMetadata, TransactionState,
    reject_then, respond,
};
use crate::error_code::ErrorCode;
use crate::fault::Fault;
use crate::message::{AppendTxnRecordAnswer, EndTxn, InitProducerId, Message, RequestKind};
use crate::property_id::Id;
use crate::step::{Context, Out, Step};
use crate::types::*;
use crate::world::{Action as Base, take_message};

impl ExtendedWorld {
    /// Takes a step up to `point`.
    pub(super) fn pause(
        &self,
        state: &mut State,
        base: &Base,
        point: Pause,
        out: &mut Out,
    ) -> Step {
        let paused = match *base {
            Base::Timeout(broker, id) => self.pause_timer(state, (broker, id), point),
            Base::Load(broker) => {
                let work = Work::Install(as_loaded(&state.world.log));
                may_outlive_epoch(state, broker).then_some((broker, work))
            }
            Base::Deliver {
                message: Message::InitProducerId(request),
                broker: Some(broker),
            } => self.pause_init(state, base, (broker, request)),
            Base::Deliver {
                message: Message::AppendTxnRecordAnswer(response),
                ..
            } => self.pause_callback(state, response, point, out),
            _ => None,
        };
        let Some((broker, work)) = paused else {
            return Step::NotEnabled;
        };
        let epoch = state.coordinator(broker).epoch;
        state.paused.push(Thread {
            broker,
            epoch,
            work,
        });
        Step::Handled
    }

    fn pause_timer(
        &self,
        state: &mut State,
        (broker, id): (BrokerId, TransactionalId),
        point: Pause,
    ) -> Option<(BrokerId, Work)> {
        // `World` offers a timeout without a budget only if it must happen.
        state.world.budgets.spend(Fault::Timer);
        let coordinator = state.coordinator(broker);
        let overdue = coordinator.find_overdue(&self.world.rules, id)?;
        let work = match point == Pause::AfterScan {
            true => Work::Fence(id, overdue.producer_id),
            false => begin_fence(coordinator, id, None)?,
        };
        Some((broker, work))
    }

    /// Only an InitProducerId that finds an open transaction releases the lock.
    fn pause_init(
        &self,
        state: &mut State,
        base: &Base,
        (broker, request): (BrokerId, InitProducerId),
    ) -> Option<(BrokerId, Work)> {
        let id = request.transactional_id?;
        let mut whole = state.clone();
        let was_idle = whole.coordinator(broker).slot(id).pending.is_none();
        self.apply_base(&mut whole, base, &mut Out::default());
        let stage = whole.coordinator(broker).slot(id).pending?.stage;
        if !was_idle || !matches!(stage, Stage::Appending(Then::Fence { .. })) {
            return None;
        }
        take_message(&mut state.world, &Message::InitProducerId(request));
        Some((
            broker,
            begin_fence(state.coordinator(broker), id, Some(request))?,
        ))
    }

    fn pause_callback(
        &self,
        state: &mut State,
        response: AppendTxnRecordAnswer,
        point: Pause,
        out: &mut Out,
    ) -> Option<(BrokerId, Work)> {
        let ctx = self.world.context(state.world.version);
        let (broker, id) = (response.broker, response.transactional_id);
        if point != Pause::AfterPrepare && !may_outlive_epoch(state, broker) {
            return None;
        }
        take_message(&mut state.world, &Message::AppendTxnRecordAnswer(response));
        let coordinator = state.coordinator(broker);
        let (pending, then) = coordinator.awaiting(&ctx, &response)?;
        if point == Pause::BeforeRemoval {
            return (then == Then::Expire).then_some((broker, Work::Remove(response)));
        }
        if response.error != ErrorCode::None || !then.writes_markers() {
            return None;
        }
        let prepared = coordinator.complete_transition(id, &pending)?;
        if point == Pause::BeforeMarkers || self.rules.prepare_stays_pending {
            hold(coordinator, id);
        }
        if point == Pause::AfterPrepare {
            return Some((broker, Work::Respond(id, then)));
        }
        out.coordinator_epoch = coordinator.epoch;
        coordinator.respond_then(&ctx, then, &prepared, out);
        Some((broker, Work::QueueMarkers(id, then, prepared)))
    }

    /// Runs a paused thread to its end.
    pub(super) fn resume(&self, state: &mut State, at: usize, out: &mut Out) -> Step {
        if at >= state.paused.len() {
            return Step::NotEnabled;
        }
        let Thread {
            broker,
            epoch,
            work,
        } = state.paused.remove(at);
        let ctx = self.world.context(state.world.version);
        let coordinator = state.coordinator(broker);
        let is_in_time = coordinator.leads_at(epoch);
        out.coordinator_epoch = coordinator.epoch;
        match work {
            Work::Fence(id, producer_id) => {
                self.fence_scanned(state, (broker, id), producer_id, out)
            }
            Work::Abort(fence) => {
                let is_pending = fence.is_pending && is_in_time;
                self.abort_fenced(
                    state,
                    broker,
                    Fence {
                        is_pending,
                        ..fence
                    },
                    out,
                );
            }
            Work::Respond(id, then) => match coordinator.slot(id).metadata.filter(|_| is_in_time) {
                Some(prepared) => {
                    coordinator.respond_then(&ctx, then, &prepared, out);
                    coordinator.complete_if_decided(&ctx, id, then, out);
                }
                None => reject_then(then, ErrorCode::NotCoordinator, out),
            },
            Work::QueueMarkers(id, then, _) if is_in_time => {
                coordinator.complete_if_decided(&ctx, id, then, out)
            }
            Work::Remove(response) if is_in_time => {
                return coordinator.append_finished(&ctx, &response, out);
            }
            Work::Install(log)
                if (coordinator.role, coordinator.epoch) == (Role::Loading, epoch) =>
            {
                return coordinator.load(&ctx, &log, out);
            }
            Work::QueueMarkers(..) | Work::Remove(_) | Work::Install(_)
                if self.rules.callbacks_check_epoch => {}
            Work::QueueMarkers(id, _, prepared) => {
                queue_late_markers(&ctx, coordinator, epoch, (id, prepared), out)
            }
            Work::Remove(response) => remove_late(state, broker, response.transactional_id, out),
            Work::Install(log) => install_late(&ctx, state, broker, &log, out),
        }
        Step::Handled
    }

    /// `abortTimedOutTransactions` checks the producer ID again, but neither the epoch, the state nor the time.
    fn fence_scanned(
        &self,
        state: &mut State,
        (broker, id): (BrokerId, TransactionalId),
        producer_id: ProducerId,
        out: &mut Out,
    ) {
        let ctx = self.world.context(state.world.version);
        let coordinator = state.coordinator(broker);
        let slot = *coordinator.slot(id);
        let Some(metadata) = slot
            .metadata
            .filter(|metadata| metadata.producer_id == producer_id)
        else {
            return;
        };
        let is_open = metadata.state == TransactionState::Ongoing;
        // The model has no clock, so the ghost stands for the transaction's start time.
        let is_overdue = is_open && coordinator.ghost_timed_out.contains(&metadata.ghost);
        if coordinator.role != Role::Leader
            || slot.pending.is_some()
            || self.rules.timeout_rechecks_transaction && !is_overdue
        {
            return;
        }
        if !is_open {
            // Only Ongoing may become PrepareEpochFence.
            state.ghost_has_thrown = true;
            return;
        }
        coordinator.abort_overdue(&ctx, id, out);
        if metadata.two_phase {
            state.world.ghost_broken |= Id::S13.bit();
        }
    }

    /// `endTransaction` looks the ID up again, in the cache of whichever epoch is current.
    fn abort_fenced(&self, state: &mut State, broker: BrokerId, fence: Fence, out: &mut Out) {
        let ctx = self.world.context(state.world.version);
        let coordinator = state.coordinator(broker);
        if fence.is_pending {
            coordinator.slot(fence.id).pending = None;
            match fence.request {
                Some(request) => _ = coordinator.handle_init_producer_id(&ctx, &request, out),
                None => coordinator.abort_overdue(&ctx, fence.id, out),
            }
            return;
        }
        // Where retriable errors are held, the request returns to the network instead of getting one.
        let then = fence.request.map_or(Then::Timeout, |request| Then::Fence {
            correlation: (!ctx.blocking).then_some(request.correlation),
        });
        let error = match coordinator.role {
            Role::Follower => Some(ErrorCode::NotCoordinator),
            Role::Loading => Some(ErrorCode::CoordinatorLoadInProgress),
            Role::Leader if self.rules.fence_is_exclusive => {
                Some(ErrorCode::ConcurrentTransactions)
            }
            Role::Leader => {
                coordinator.abort_after_lost_fence(&ctx, (fence.id, fence.identity), then, out)
            }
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

    /// A client's EndTxn. Its check for a pending transition exempts PrepareEpochFence, whoever calls it.
    pub(super) fn end_txn(
        &self,
        state: &mut State,
        base: &Base,
        (broker, request): (BrokerId, &EndTxn),
        out: &mut Out,
    ) -> Step {
        let id = request.transactional_id;
        let fencing = state.paused.iter().position(|thread| {
            thread.broker == broker
                && state.world.coordinators[usize::from(broker.0)].leads_at(thread.epoch)
                && matches!(thread.work, Work::Abort(fence) if fence.is_pending && fence.id == id)
        });
        let Some(fencing) = fencing.filter(|_| !self.rules.fence_is_exclusive) else {
            return self.apply_base(state, base, out);
        };
        let held = state.coordinator(broker).slot(id).pending.take();
        let step = self.apply_base(state, base, out);
        let slot = state.coordinator(broker).slot(id);
        match (slot.pending, request.result) {
            (None, _) => slot.pending = held,
            // Only an abort clears the fence, so `prepareTransitionTo` finds it pending.
            (Some(_), TransactionResult::Commit) => {
                slot.pending = held;
                state.ghost_has_thrown = true;
                out.messages.clear();
                out.cell
                    .iter_mut()
                    .for_each(|cell| cell.answer = ErrorCode::UnknownServerError);
                respond(
                    out,
                    request.correlation,
                    RequestKind::EndTxn,
                    ErrorCode::UnknownServerError,
                );
            }
            (Some(_), TransactionResult::Abort) => {
                if let Work::Abort(fence) = &mut state.paused[fencing].work {
                    fence.is_pending = false;
                }
            }
        }
        step
    }

    /// `completeTransitionTo` throws if no transition is pending.
    pub(super) fn check_append_callback(state: &mut State, response: &AppendTxnRecordAnswer) {
        let coordinator = &state.world.coordinators[usize::from(response.broker.0)];
        state.ghost_has_thrown |= response.error == ErrorCode::None
            && coordinator.leads_at(response.coordinator_epoch)
            && coordinator.slots[usize::from(response.transactional_id.0)]
                .pending
                .is_none();
    }

    /// One thread runs a broker's loads, timeouts and expiries. A load that waits for the high watermark does not occupy it.
    pub(super) fn is_scheduler_busy(&self, state: &State, broker: BrokerId) -> bool {
        state.paused_on(broker).any(|work| match work {
            Work::Fence(..) => true,
            Work::Abort(fence) => fence.request.is_none(),
            Work::Install(_) => !self.rules.load_waits_for_high_watermark,
            Work::Respond(..) | Work::QueueMarkers(..) | Work::Remove(_) => false,
        })
    }

    /// Raises the leader's epoch, as a reassignment does. The leader would keep unreplicated records, so there must be none.
    pub(super) fn elect_in_place(state: &mut State) -> Step {
        if !state.world.log.appended.is_empty() || !state.world.budgets.spend(Fault::Election) {
            return Step::NotEnabled;
        }
        let leader = state.world.log.leader;
        state.world.log.elect(leader);
        Step::Handled
    }

    /// Becoming a follower cancels one load, even if several are under way. A broker that leads again by the time it learns of a new
    /// epoch never becomes one.
    pub(super) fn cancel_load(state: &mut State, broker: BrokerId) {
        let is_load =
            |thread: &Thread| thread.broker == broker && matches!(thread.work, Work::Install(_));
        if state.world.log.leader != broker
            && let Some(at) = state.paused.iter().position(is_load)
        {
            state.paused.remove(at);
        }
    }

    /// Ends the threads of a broker that has crashed. Their clients look for the coordinator again.
    pub(super) fn end_threads(&self, state: &mut State, broker: BrokerId, out: &mut Out) {
        while let Some(at) = state
            .paused
            .iter()
            .position(|thread| thread.broker == broker)
        {
            match state.paused[at].work {
                Work::Abort(_) | Work::Respond(..) => _ = self.resume(state, at, out),
                Work::Fence(..) | Work::QueueMarkers(..) | Work::Remove(_) | Work::Install(_) => {
                    _ = state.paused.remove(at)
                }
            }
        }
    }
}

/// Whether the broker's coordinator epoch has ended, or still can. Otherwise a late callback is merely a slow one.
fn may_outlive_epoch(state: &State, broker: BrokerId) -> bool {
    state.world.budgets.left(Fault::Election) > 0
        || state.world.coordinators[usize::from(broker.0)].epoch != state.world.log.epoch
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

/// `removeFromCacheCallback` takes the ID from the current cache without checking that it is there, and clears its pending
/// transition if the epoch differs.
fn remove_late(state: &mut State, broker: BrokerId, id: TransactionalId, out: &mut Out) {
    let coordinator = state.coordinator(broker);
    if coordinator.role != Role::Leader {
        return;
    }
    stop_completion(coordinator, id, out);
    let slot = coordinator.slot(id);
    slot.pending = None;
    let is_missing = slot.metadata.is_none() && slot.created.is_none();
    state.ghost_has_thrown |= is_missing;
}

/// A load checks only that its own epoch is still listed as loading. If a later load has already finished, this one replaces
/// its cache.
fn install_late(
    ctx: &Context<'_>,
    state: &mut State,
    broker: BrokerId,
    log: &TransactionLog,
    out: &mut Out,
) {
    send_markers_of(ctx, broker, log, out);
    if state
        .world
        .leader()
        .is_some_and(|leader| leader.broker == broker)
    {
        state.coordinator(broker).resign(ctx, out);
        state.has_stale_cache = true;
    }
}

/// Sends the markers of the log's prepared transactions, at its epoch.
fn send_markers_of(ctx: &Context<'_>, broker: BrokerId, log: &TransactionLog, out: &mut Out) {
    let mut former = Coordinator::new(broker, log.committed.len(), false);
    former.elected(ctx, log.epoch);
    former.load(ctx, log, &mut Out::default());
    for (id, metadata) in (0..).map(TransactionalId).zip(&log.committed) {
        for partition in metadata
            .iter()
            .flat_map(|metadata| metadata.partitions.iter())
        {
            former.send_marker(id, partition, out);
        }
    }
}
