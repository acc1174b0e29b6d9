//! What each action of the model is for production.

use super::Comparison;
use crate::actors::{Excluded, FaultInput};
use crate::deviations::{DEPOSED_GROUP, FINAL_ERRORS, ONE_THREAD};
use fencepost::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::{
    Action, AppendError, BaseAction, LoadError, MarkerError, Pause, State, Variation,
};
use fencepost_spec::types::BrokerId;

/// What a step of the model is for production.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Counterpart {
    /// This ordinary step.
    Step(BaseAction),
    /// Only the network or the transaction-state log takes it.
    Environment,
    Coordinator(BrokerId, FaultInput),
    OffsetsFailOver,
    /// Fencepost's design rules it out.
    Excluded(Excluded),
    /// Lockstep lacks this variation, which counts as a divergence.
    Missing,
}

impl Comparison {
    pub(crate) fn counterpart(&self, state: &State, action: &Action) -> Counterpart {
        match *action {
            Action::Step(BaseAction::Deliver { message, .. })
                if self.model.is_lost(&state.world, &message) =>
            {
                Counterpart::Environment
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

    fn varied(&self, base: BaseAction, variation: Variation) -> Counterpart {
        use Variation::*;
        let message = base.carried();
        match (variation, base, message) {
            // These change the log, which is the model's on both sides.
            (KeepsTail(_) | InPlace, ..) => Counterpart::Step(base),
            (Pauses(Pause::AfterScan | Pause::AfterFence | Pause::AfterPrepare), ..) => {
                Counterpart::Excluded(ONE_THREAD.excluded())
            }
            (Pauses(Pause::BeforeMarkers), _, Some(Message::AppendTxnRecordAnswer(response))) => {
                Counterpart::Coordinator(response.broker, FaultInput::DelayedCompletion(response))
            }
            (Pauses(Pause::BeforeInstall), BaseAction::Load(broker), _) => {
                Counterpart::Coordinator(broker, FaultInput::UnfinishedLoad)
            }
            (
                LoadFails(LoadError::CorruptMessage) | LoadFailsAfter(_),
                BaseAction::Load(broker),
                _,
            ) => Counterpart::Coordinator(broker, FaultInput::CorruptLoad),
            // The coordinator keeps waiting for the result.
            (Pauses(Pause::BeforeRemoval), ..)
            | (AppendFails(AppendError::RequestTimedOut), ..)
            | (LoadFails(LoadError::KafkaStorageError), ..) => Counterpart::Environment,
            (AppendFails(_) | MarkerFails(MarkerError::InvalidProducerEpoch), ..)
                if self.model.rules.repair.errors_are_retried =>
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
}
