//! Which actions to try in a state, and which function applies each.

use super::action::{Action, AppendError, LoadError, MarkerError, Pause, Variation};
use super::state::State;
use super::{ExtendedFault, ExtendedWorld};
use crate::fault::Fault;
use crate::message::Message;
use crate::step::{Out, Step};
use crate::types::PartitionIndex;
use crate::world::{self, Action as Base, overtakes_sequence_error};

impl ExtendedWorld {
    /// Every candidate action in `state`, in a fixed order. A candidate may turn out not to be enabled.
    pub(super) fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        let mut steps = Vec::with_capacity(32);
        self.world.candidates(&state.world, &mut steps);
        actions.extend(steps.iter().copied().map(Action::Step));
        let threads = (0..).zip(&state.paused);
        actions.extend(threads.map(|(at, thread)| Action::Resume(thread.broker, at)));
        let mut offer = |base, variation| {
            let action = Action::Varied(base, variation);
            if action.fault().is_none_or(|fault| state.budgets.has(fault)) {
                actions.push(action);
            }
        };
        for base in steps {
            variations(state, &base, |variation| offer(base, variation));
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
        next.clone_from(state);
        let mut out = Out::default();
        if self.apply(next, action, &mut out) == Step::NotEnabled
            || self.world.wastes_producer_id(&state.world, &next.world)
        {
            return false;
        }
        if next.world.log.epoch != state.world.log.epoch {
            next.timed_out = 0;
            next.has_stale_cache = false;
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
        if action
            .fault()
            .is_some_and(|fault| !state.budgets.spend(fault))
        {
            return Step::NotEnabled;
        }
        let (base, variation) = match action {
            Action::Resume(_, at) => return self.resume(state, usize::from(*at), out),
            // A load can also fail while it waits.
            Action::Varied(base, variation @ Variation::LoadFails(_)) => (base, *variation),
            Action::Step(base) | Action::Varied(base, _) if self.is_blocked(state, base) => {
                return Step::NotEnabled;
            }
            Action::Step(base) => return self.step(state, base, out),
            Action::Varied(base, variation) => (base, *variation),
        };
        match variation {
            Variation::KeepsTail(records) => self.keep_tail(state, base, records, out),
            Variation::InPlace => Self::elect_in_place(state),
            Variation::Pauses(point) => self.pause(state, base, point, out),
            Variation::AppendFails(error) => self.fail_append(state, base, error, out),
            Variation::MarkerFails(error) => self.fail_marker(state, base, error, out),
            Variation::LoadFails(error) => self.fail_load(state, base, error, out),
            Variation::MovesGroup => self.move_group(state, out),
            Variation::ReachesDeposedGroup => self.fetch_from_deposed(state, base, out),
        }
    }

    /// Whether a step of `World` must wait for something that only this state has.
    fn is_blocked(&self, state: &State, base: &Base) -> bool {
        match *base {
            Base::Deliver { message, .. } => {
                overtakes_sequence_error(&state.world, &message)
                    || self.adds_deleted_topic(state, &message)
            }
            Base::Timeout(broker, _) | Base::ExpireId(broker, _) => {
                self.is_scheduler_busy(state, broker)
            }
            Base::Load(broker) => self.must_wait_to_load(state, broker),
            Base::LearnElected(_) => state.has_stale_cache,
            Base::Materialise => self.marker_awaits_replication(state),
            Base::LoseMarkerAnswer(marker) => {
                self.is_lost(state, &Message::WriteTxnMarkers(marker))
            }
            _ => false,
        }
    }

    /// A step of `World`, with its effects on the rest of the state.
    pub(super) fn step(&self, state: &mut State, base: &Base, out: &mut Out) -> Step {
        match *base {
            Base::Deliver { message, .. } if self.is_lost(state, &message) => {
                world::take_message(&mut state.world, &message);
                return Step::Handled;
            }
            Base::Deliver {
                message: Message::EndTxn(request),
                broker: Some(broker),
            } => {
                return self.end_txn(state, base, (broker, &request), out);
            }
            Base::Deliver {
                message: Message::AppendTxnRecordAnswer(response),
                ..
            } => {
                Self::check_append_callback(state, &response);
            }
            Base::Deliver {
                message: Message::OffsetFetch(correlation),
                ..
            } => {
                Self::note_fetch_from_successor(state, correlation.producer);
            }
            Base::DeleteTopic(partition) if self.rules.early_topic_deletion => {
                return Self::delete_topic(state, partition, out);
            }
            Base::CommitRecord => return Self::commit_record(state, out),
            Base::Load(broker) => return self.load(state, broker, out),
            Base::Resign(broker) => Self::cancel_load(state, broker),
            Base::CrashCoordinator(broker) => {
                let step = self.apply_base(state, base, out);
                self.end_threads(state, broker, out);
                return step;
            }
            _ => {}
        }
        self.apply_base(state, base, out)
    }

    pub(super) fn apply_base(&self, state: &mut State, base: &Base, out: &mut Out) -> Step {
        let ctx = self.world.context(state.world.version);
        self.world.apply(&ctx, &mut state.world, base, out)
    }
}

/// The variations that a step may have.
fn variations(state: &State, base: &Base, mut offer: impl FnMut(Variation)) {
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
        }
        Base::Deliver { message, .. } => match message {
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
            Message::OffsetFetch(_) if state.deposed_group.is_some() => offer(ReachesDeposedGroup),
            _ => {}
        },
        _ => {}
    }
}
