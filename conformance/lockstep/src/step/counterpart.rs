//! A step of the whole protocol model on both sides. [`Lockstep`] is its inner layer, as `World` is that of `ExtendedWorld`.

use super::compare::rejected;
use super::crash::Taken;
use super::deviations::{DEPOSED_GROUP, FINAL_ERRORS, ONE_THREAD};
use super::edge::same_messages;
use super::keep_prepared::Rejection;
use super::{Counters, Edge, Exclusion, Lockstep, Mismatch, snapshots};
use crate::actors::{Excluded, FaultInput, LOST_MEMBERSHIP, Outbox, Production};
use fencepost::error_code::ErrorCode;
use fencepost_spec::extended::{
    Action, AppendError, ExtendedWorld, LoadError, MarkerError, Pause, State, Variation,
};
use fencepost_spec::message::Message;
use fencepost_spec::types::{BrokerId, PartitionIndex};
use fencepost_spec::world::{self, Action as Base};
use stateright::Model;

#[derive(Clone, Debug)]
pub(crate) struct ExtendedLockstep {
    pub(crate) model: ExtendedWorld,
    /// The same model with one delivery per step.
    single: ExtendedWorld,
    pub(crate) inner: Lockstep,
}

/// What a step of the model is for production.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Counterpart {
    /// The same as this step of `World`.
    Step(Base),
    /// Only the network or the transaction-state log takes it.
    Environment,
    Coordinator(BrokerId, FaultInput),
    OffsetsFailOver,
    /// Unlike in `World`, it may happen at any time.
    TopicDeletion(PartitionIndex),
    /// Fencepost's design rules it out.
    Excluded(Excluded),
    /// Lockstep lacks this variation, which counts as a divergence.
    Missing,
}

impl From<&Lockstep> for ExtendedLockstep {
    fn from(inner: &Lockstep) -> Self {
        Self {
            inner: inner.clone(),
            ..Self::new(ExtendedWorld::from(inner.world.clone()))
        }
    }
}

impl ExtendedLockstep {
    pub(crate) fn new(model: ExtendedWorld) -> Self {
        let inner = Lockstep::new(model.world.clone());
        let mut single = model.clone();
        single.world = inner.single.clone();
        Self {
            model,
            single,
            inner,
        }
    }

    pub(crate) fn initial(&self) -> State {
        self.model.init_states().remove(0)
    }

    /// The model's state after an action. It follows Fencepost's rules for keepPreparedTxn and snapshots.
    pub(crate) fn successor(&self, state: &State, action: &Action) -> Option<State> {
        let mut next = state.clone();
        self.successor_into(state, action, &mut next)
            .then_some(next)
    }

    /// The same, overwriting `next`. Returns whether the action is enabled.
    pub(crate) fn successor_into(&self, state: &State, action: &Action, next: &mut State) -> bool {
        let world = &self.model.world;
        if let Action::Step(base) = action
            && (Rejection::of(world, &state.world, base).is_some()
                || snapshots::restored(world, &state.world, base).is_some())
            && self.counterpart(state, action) != Counterpart::Environment
        {
            next.clone_from(state);
            let after = self.inner.successor(&state.world, base);
            return after.map(|after| next.world = after).is_some();
        }
        self.model.take_into(state, action, next)
    }

    pub(crate) fn counterpart(&self, state: &State, action: &Action) -> Counterpart {
        match *action {
            Action::Step(Base::Deliver { message, .. }) if self.model.drops(state, &message) => {
                Counterpart::Environment
            }
            Action::Step(base @ Base::DeleteTopic(partition))
                if self.inner.successor(&state.world, &base).is_none() =>
            {
                Counterpart::TopicDeletion(partition)
            }
            Action::Step(base) => Counterpart::Step(base),
            Action::Varied(base, variation) => self.varied(base, variation),
            Action::Resume(broker, position) => match state.callback(position) {
                Some(callback) => Counterpart::Coordinator(broker, FaultInput::Callback(callback)),
                None => Counterpart::Excluded(ONE_THREAD.excluded()),
            },
            _ => Counterpart::Missing,
        }
    }

    fn varied(&self, base: Base, variation: Variation) -> Counterpart {
        use Variation::*;
        let message = super::edge::taken(&base);
        match (variation, base, message) {
            // These change the log, which is the model's on both sides.
            (KeepsTail(_) | InPlace, ..) => Counterpart::Step(base),
            (Pauses(Pause::AfterScan | Pause::AfterFence | Pause::AfterPrepare), ..) => {
                Counterpart::Excluded(ONE_THREAD.excluded())
            }
            (Pauses(Pause::BeforeMarkers), _, Some(Message::AppendTxnRecordAnswer(response))) => {
                Counterpart::Coordinator(response.broker, FaultInput::DelayedCompletion(response))
            }
            (Pauses(Pause::BeforeInstall), Base::Load(broker), _) => {
                Counterpart::Coordinator(broker, FaultInput::UnfinishedLoad)
            }
            (LoadFails(LoadError::CorruptMessage) | LoadFailsAfter(_), Base::Load(broker), _) => {
                Counterpart::Coordinator(broker, FaultInput::CorruptLoad)
            }
            // The coordinator keeps waiting for the result.
            (Pauses(Pause::BeforeRemoval), ..)
            | (AppendFails(AppendError::RequestTimedOut), ..)
            | (LoadFails(LoadError::KafkaStorageError), ..) => Counterpart::Environment,
            (AppendFails(_) | MarkerFails(MarkerError::InvalidProducerEpoch), ..)
                if self.model.retries_every_error() =>
            {
                Counterpart::Excluded(FINAL_ERRORS.excluded())
            }
            (AppendFails(error), _, Some(Message::AppendTxnRecord(record))) => {
                let error = match error {
                    AppendError::KafkaStorageError => ErrorCode::KafkaStorageError,
                    AppendError::MessageTooLarge => ErrorCode::MessageTooLarge,
                    _ => return Counterpart::Missing,
                };
                let input = FaultInput::AppendFails(record.transactional_id, error);
                Counterpart::Coordinator(record.broker, input)
            }
            // The coordinator gets the model's response. A probe compares that with the codes which the model lacks.
            (MarkerFails(_), ..) => Counterpart::Environment,
            (MovesGroup, ..) => Counterpart::OffsetsFailOver,
            (ReachesDeposedGroup, ..) => Counterpart::Excluded(DEPOSED_GROUP.excluded()),
            _ => Counterpart::Missing,
        }
    }

    /// As [`Lockstep::compare_step`].
    pub(crate) fn step(
        &self,
        (before, action, after): (&State, &Action, &State),
        began: &Production,
        tally: &mut Counters,
    ) -> Result<Edge, Mismatch> {
        let inner = &self.inner;
        let frame = inner.frame(&before.world);
        let counterpart = self.counterpart(before, action);
        let (mut production, mut out) = (began.clone(), Outbox::default());
        let mut exclude = |step| {
            tally.exclusions.meet(Exclusion::Action(step));
            Ok(Edge::Excluded)
        };
        let received = match counterpart {
            Counterpart::Step(base) => {
                return inner.compare_step((&before.world, &base, &after.world), began, tally);
            }
            Counterpart::Excluded(step) => return exclude(step),
            Counterpart::Missing => {
                return Err(Mismatch::Refused("lockstep lacks this step".to_owned()));
            }
            Counterpart::Environment => Ok(()),
            Counterpart::Coordinator(broker, input) => {
                let broker = production.broker(broker).map_err(rejected)?;
                broker.receive(&frame, input, &mut out)
            }
            Counterpart::TopicDeletion(partition) => production
                .replica(partition)
                .map_err(rejected)?
                .delete(&mut out),
            Counterpart::OffsetsFailOver => {
                let offsets = production.offsets_mut().map_err(rejected)?;
                if offsets.has_unreplicated_group_record() {
                    return exclude(LOST_MEMBERSHIP);
                }
                offsets.fail_over(&mut out)
            }
        };
        received.map_err(rejected)?;
        let disabled = || Mismatch::Refused("the model's single step is not enabled".to_owned());
        let then = self.single.take(before, action).ok_or_else(disabled)?.world;
        let mut crashed = Ok(());
        if counterpart == Counterpart::Environment {
            tally.exclusions.meet(Exclusion::Environment);
        } else if inner.compares {
            let sent = self.single.output(before, action).messages;
            same_messages(sent.to_vec(), out.messages)?;
            let taken = Taken {
                model: (&before.world, &then),
                sent: &sent,
                production: (began, &production),
                writes: &out.writes,
            };
            crashed = inner.crash(taken, &mut tally.crash_points);
        }
        inner.settle(then, &mut production, &mut crashed, tally)?;
        inner.conclude((&before.world, &after.world), (began, production), crashed)
    }

    /// As [`Lockstep::sides`], for a step that `World` has too.
    pub(crate) fn sides(
        &self,
        before: &State,
        action: &Action,
        production: &Production,
    ) -> Option<(world::State, world::State)> {
        let Counterpart::Step(base) = self.counterpart(before, action) else {
            return None;
        };
        self.inner.sides(&before.world, &base, production)
    }
}
