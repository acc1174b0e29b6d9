//! What each action of the model is for production.

use super::Comparison;
use crate::actors::{Excluded, FaultInput};
use crate::deviations::{DEPOSED_GROUP, FINAL_ERRORS, ONE_THREAD};
use fencepost::error_code::ErrorCode;
use fencepost_spec::message::{AppendTxnRecord, Message};
use fencepost_spec::system::{
    Action, AppendError, LoadError, MarkerError, Pause, State, Variation,
};
use fencepost_spec::types::BrokerId;

/// What a step of the model is for production.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Counterpart {
    /// This ordinary step.
    Step(Action),
    /// Only the network or the transaction-state log takes it.
    Environment,
    Coordinator(BrokerId, FaultInput),
    OffsetsFailOver,
    /// Fencepost's design rules it out.
    Excluded(Excluded),
}

impl Comparison {
    pub(crate) fn counterpart(&self, state: &State, action: &Action) -> Counterpart {
        match *action {
            Action::Deliver { message, .. } if self.model.is_lost(&state.world, &message) => {
                Counterpart::Environment
            }
            Action::Varied(variation) => self.varied(variation),
            Action::Resume(broker, position) => match state.callback(position) {
                Some(callback) => Counterpart::Coordinator(broker, FaultInput::Callback(callback)),
                None => Counterpart::Excluded(ONE_THREAD.excluded()),
            },
            _ => Counterpart::Step(*action),
        }
    }

    fn varied(&self, variation: Variation) -> Counterpart {
        use Variation::*;
        match variation {
            // These change the log, which is the model's on both sides.
            ElectWithTail(..) | CrashWithTail(..) | ElectInPlace(_) => {
                Counterpart::Step(Action::Varied(variation).ordinary())
            }
            PauseHandler {
                message: Message::AppendTxnRecordResponse(response),
                point: Pause::BeforeMarkers,
                ..
            } => Counterpart::Coordinator(response.broker, FaultInput::DelayedCompletion(response)),
            // The coordinator keeps waiting for the result.
            PauseHandler {
                point: Pause::BeforeRemoval,
                ..
            }
            | AppendFails(_, AppendError::RequestTimedOut)
            | LoadFails(_, LoadError::KafkaStorageError) => Counterpart::Environment,
            PauseHandler { .. } | PauseTimeout(..) => Counterpart::Excluded(ONE_THREAD.excluded()),
            PauseLoad(broker) => Counterpart::Coordinator(broker, FaultInput::UnfinishedLoad),
            LoadFails(broker, LoadError::CorruptMessage) | LoadFailsAfter(broker, _) => {
                Counterpart::Coordinator(broker, FaultInput::CorruptLoad)
            }
            AppendFails(..) | MarkerFails(_, MarkerError::InvalidProducerEpoch)
                if self.model.rules.repair.errors_are_retried =>
            {
                Counterpart::Excluded(FINAL_ERRORS.excluded())
            }
            AppendFails(record, AppendError::KafkaStorageError) => {
                failed_append(&record, ErrorCode::KafkaStorageError)
            }
            AppendFails(record, AppendError::MessageTooLarge) => {
                failed_append(&record, ErrorCode::MessageTooLarge)
            }
            // The coordinator gets the model's response. A probe compares the other rare errors with it.
            MarkerFails(..) => Counterpart::Environment,
            // No state machine sees the request. The replay of the connections model compares the node's own rejections.
            RejectRequest { .. } => Counterpart::Environment,
            MoveGroup(_) => Counterpart::OffsetsFailOver,
            FetchFromDeposedGroup(_) => Counterpart::Excluded(DEPOSED_GROUP.excluded()),
        }
    }
}

fn failed_append(record: &AppendTxnRecord, error: ErrorCode) -> Counterpart {
    Counterpart::Coordinator(
        record.broker,
        FaultInput::AppendFails(record.transactional_id, error),
    )
}
