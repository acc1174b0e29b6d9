//! Which actions to try in a state, and which function applies each.

use super::action::{Action, AppendError, LoadError, MarkerError, Pause, Variation};
use super::exceptions::has_thrown;
use super::state::State;
use super::tail::{self, as_loaded};
use super::{ExtendedFault, ExtendedWorld};
use crate::actors::{Out, Step};
use crate::protocol::coverage::Cell;
use crate::protocol::fault::{ExtendedBudgets, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, PartitionIndex};
use crate::system::{Action as Base, take_message};

impl ExtendedWorld {
    /// Every candidate action in `state`, in a fixed order. A candidate may turn out not to be enabled.
    pub(crate) fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        let mut steps = Vec::with_capacity(32);
        self.world.candidates(&state.world, &mut steps);
        actions.extend(steps.iter().copied().map(Action::Step));
        if self.faults == ExtendedBudgets::default() {
            return;
        }
        let threads = (0..).zip(&state.paused);
        actions.extend(threads.map(|(at, thread)| Action::Resume(thread.broker, at)));
        let mut offer = |base, variation| {
            let action = Action::Varied(base, variation);
            if action.fault().is_none_or(|fault| state.budgets.has(fault)) {
                actions.push(action);
            }
        };
        for base in steps {
            variations(self, state, &base, |variation| offer(base, variation));
        }
        if self.faults.has(ExtendedFault::LateCallback)
            && state.world.budgets.left(Fault::Election) > 0
        {
            offer(Base::Elect(state.world.log.leader), Variation::InPlace);
        }
        if self.world.scenario.offsets {
            let offsets = PartitionIndex(self.world.scenario.partitions);
            offer(Base::FailOver(offsets), Variation::MovesGroup);
        }
    }

    /// Takes `action` in `state`; `None` where it is not enabled.
    pub fn take(&self, state: &State, action: &Action) -> Option<State> {
        let mut next = state.clone();
        self.take_into(state, action, &mut next).then_some(next)
    }

    /// The same, overwriting `next`. If the action is disabled, returns false and leaves `next` unspecified.
    pub fn take_into(&self, state: &State, action: &Action, next: &mut State) -> bool {
        self.take_noting(state, action, next, &mut None)
    }

    /// The same, setting `cell` to the decision-table cell that the step took, or that left its request waiting.
    pub(crate) fn take_noting(
        &self,
        state: &State,
        action: &Action,
        next: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        next.clone_from(state);
        let mut out = Out::default();
        let step = self.apply(next, action, &mut out);
        *cell = out.cell;
        if step == Step::NotEnabled || self.world.wastes_producer_id(&state.world, &next.world) {
            return false;
        }
        if let Action::Step(Base::Deliver { message, .. } | Base::Stranger { message, .. }) = action
            && let Some(at) = action.broker().map(|broker| usize::from(broker.0))
        {
            next.ghost_has_thrown |= has_thrown(
                &state.world.coordinators[at],
                message,
                &next.world.coordinators[at],
                &out,
            );
        }
        self.world
            .finish_step(&state.world, action.base(), &mut next.world, &mut out);
        if self.rules.older_coordinator {
            Self::forget_coordinators(next);
        }
        true
    }

    /// The messages that `action` sends in `state`, and the decision-table cell that it takes.
    pub fn output(&self, state: &State, action: &Action) -> Out {
        let mut out = Out::default();
        self.apply(&mut state.clone(), action, &mut out);
        out
    }

    pub(super) fn is_terminal(&self, state: &State) -> bool {
        let mut actions = Vec::new();
        self.candidates(state, &mut actions);
        actions
            .iter()
            .all(|action| self.take(state, action).is_none())
    }

    fn apply(&self, state: &mut State, action: &Action, out: &mut Out) -> Step {
        if !self.allows(state, action)
            || action
                .fault()
                .is_some_and(|fault| !state.budgets.spend(fault))
        {
            return Step::NotEnabled;
        }
        match action {
            Action::Step(base) => self.step(state, base, out),
            Action::Varied(Base::Deliver { message, .. }, variation)
                if take_message(&mut state.world, message) =>
            {
                self.vary_delivery(state, (message, action.broker()), *variation, out)
            }
            Action::Varied(base, variation) => self.vary(state, base, *variation, out),
            Action::Resume(broker, at) => self.on_broker(state, *broker, |broker| {
                broker.resume(usize::from(*at), out)
            }),
        }
    }

    /// A step of `World`, with its effects on the rest of the state.
    fn step(&self, state: &mut State, base: &Base, out: &mut Out) -> Step {
        let ctx = self.world.context(state.world.version);
        match *base {
            Base::Deliver { ref message, .. } if self.is_lost(state, message) => {
                take_message(&mut state.world, message);
                Step::Handled
            }
            Base::Deliver {
                ref message,
                broker: Some(broker),
            } if !state.paused.is_empty() => {
                if !self.world.assumptions_allow(&state.world, base)
                    || !take_message(&mut state.world, message)
                {
                    return Step::NotEnabled;
                }
                self.on_broker(state, broker, |broker| broker.receive(message, out))
            }
            Base::Deliver {
                message: Message::OffsetFetch(request),
                ..
            } => {
                if let Some(deposed) = &mut state.deposed_group {
                    deposed.note_fetch_from_successor(request.producer);
                }
                self.world.apply(&ctx, &mut state.world, base, out)
            }
            Base::DeleteTopic(partition) if self.rules.early_topic_deletion => {
                Self::delete_topic(state, partition, out)
            }
            Base::CommitRecord => tail::commit_record(state.log(), out),
            Base::Load(broker) => {
                let log = as_loaded(&state.world.log);
                state.coordinator(broker).load(&ctx, &log, out)
            }
            Base::Resign(broker) => {
                let leader = state.world.log.leader;
                self.on_broker(state, broker, |broker| broker.resign(leader, out));
                Step::Handled
            }
            Base::Elect(broker) if broker == state.world.log.leader => Step::NotEnabled,
            Base::Elect(_) | Base::CrashCoordinator(_) => self.elect(state, base, 0, out),
            _ => self.world.apply(&ctx, &mut state.world, base, out),
        }
    }

    /// An election or restart that keeps this many unreplicated records.
    fn elect(&self, state: &mut State, base: &Base, records: u8, out: &mut Out) -> Step {
        let leader = match *base {
            Base::Elect(broker) if state.world.budgets.spend(Fault::Election) => broker,
            Base::CrashCoordinator(broker)
                if state.world.budgets.spend(Fault::CoordinatorCrash) =>
            {
                self.on_broker(state, broker, |broker| broker.crash(out));
                broker
            }
            _ => return Step::NotEnabled,
        };
        tail::elect(state.log(), leader, records);
        state.has_stale_cache = false;
        Step::Handled
    }

    fn vary(&self, state: &mut State, base: &Base, variation: Variation, out: &mut Out) -> Step {
        match (*base, variation) {
            (_, Variation::KeepsTail(records)) => self.elect(state, base, records, out),
            (_, Variation::InPlace) => self.elect(state, base, 0, out),
            (Base::Timeout(broker, id), Variation::Pauses(point)) => {
                // `World` offers a timeout without a budget only if it must happen.
                state.world.budgets.spend(Fault::Timer);
                self.on_broker(state, broker, |broker| broker.pause_timer(id, point))
            }
            (Base::Load(broker), Variation::Pauses(_)) => {
                let log = as_loaded(&state.world.log);
                self.on_broker(state, broker, |broker| broker.pause_load(log))
            }
            (Base::Load(broker), Variation::LoadFails(error)) => {
                self.on_broker(state, broker, |broker| broker.load_failed(error, None, out))
            }
            (Base::Load(broker), Variation::LoadFailsAfter(identity)) => {
                self.on_broker(state, broker, |broker| {
                    broker.load_failed(LoadError::CorruptMessage, Some(identity), out)
                })
            }
            (_, Variation::MovesGroup) => match state
                .world
                .partitions
                .last_mut()
                .zip(state.world.group.as_mut())
            {
                Some((partition, group)) => {
                    self.move_group((partition, group), &mut state.deposed_group, out)
                }
                None => Step::NotEnabled,
            },
            (_, _) => Step::NotEnabled,
        }
    }

    fn vary_delivery(
        &self,
        state: &mut State,
        (message, to): (&Message, Option<BrokerId>),
        variation: Variation,
        out: &mut Out,
    ) -> Step {
        match (message, to, variation) {
            (_, Some(broker), Variation::Pauses(point)) => {
                self.on_broker(state, broker, |broker| {
                    broker.pause_handler(message, point, out)
                })
            }
            (Message::AppendTxnRecord(record), _, Variation::AppendFails(error)) => {
                self.fail_append(state.log(), *record, error);
                self.on_broker(state, record.broker, |broker| {
                    broker.append_failed(record, error, out)
                })
            }
            (Message::WriteTxnMarkers(marker), _, Variation::MarkerFails(error)) => {
                match self.marker_rejection(marker, error) {
                    Some(response) => out.send(response),
                    None => {
                        self.on_broker(state, marker.broker, |broker| broker.marker_failed(marker))
                    }
                }
                Step::Handled
            }
            (Message::OffsetFetch(request), _, Variation::ReachesDeposedGroup) => {
                let ctx = self.world.context(state.world.version);
                match state
                    .deposed_group
                    .as_mut()
                    .zip(state.world.offsets_partition())
                {
                    Some((deposed, successor)) => {
                        deposed.offset_fetch(successor, &ctx, request, out)
                    }
                    None => Step::NotEnabled,
                }
            }
            (_, _, _) => Step::NotEnabled,
        }
    }
}

/// The variations that a step may have.
fn variations(model: &ExtendedWorld, state: &State, base: &Base, mut offer: impl FnMut(Variation)) {
    use Variation::*;
    match base {
        Base::Elect(_) | Base::CrashCoordinator(_) => {
            (1..=state.world.log.appended.len() as u8)
                .map(KeepsTail)
                .for_each(offer);
        }
        Base::Timeout(..) => [Pause::AfterScan, Pause::AfterFence]
            .map(Pauses)
            .into_iter()
            .for_each(offer),
        Base::Load(_) => {
            offer(Pauses(Pause::BeforeInstall));
            offer(LoadFails(LoadError::CorruptMessage));
            offer(LoadFails(LoadError::KafkaStorageError));
            for identity in model.fenced_identities(state) {
                offer(LoadFailsAfter(identity));
            }
        }
        Base::Deliver { message, .. } => {
            delivery_variations(message, state.deposed_group.is_some(), offer)
        }
        _ => {}
    }
}

/// The variations that the delivery of a message may have.
pub(crate) fn delivery_variations(
    message: &Message,
    has_deposed_group: bool,
    mut offer: impl FnMut(Variation),
) {
    use Variation::*;
    match message {
        Message::InitProducerId(_) => offer(Pauses(Pause::AfterFence)),
        Message::AppendTxnRecordAnswer(_) => {
            let points = [
                Pause::AfterPrepare,
                Pause::BeforeMarkers,
                Pause::BeforeRemoval,
            ];
            points.map(Pauses).into_iter().for_each(offer);
        }
        Message::AppendTxnRecord(_) => {
            use AppendError::*;
            let errors = [RequestTimedOut, KafkaStorageError, MessageTooLarge];
            errors.map(AppendFails).into_iter().for_each(offer);
        }
        Message::WriteTxnMarkers(_) => {
            use MarkerError::*;
            let errors = [KafkaStorageError, InvalidProducerEpoch, UnknownTopicId];
            errors.map(MarkerFails).into_iter().for_each(offer);
        }
        Message::OffsetFetch(_) if has_deposed_group => offer(ReachesDeposedGroup),
        _ => {}
    }
}
