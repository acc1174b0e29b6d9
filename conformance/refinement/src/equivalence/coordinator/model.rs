//! The model's coordinator, with one transactional ID.

use super::inputs::{BROKER, COORDINATOR_EPOCH, ID, Input, MarkerResult};
use super::records::FRESH_ID;
use crate::equivalence::setting::Setting;
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_lockstep::map::spec_error;
use fencepost_spec::actors::Out;
use fencepost_spec::actors::coordinator::{
    Coordinator, Slot, Stage, TransactionLog, TransactionMetadata,
};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{AppendTxnRecordResponse, MarkerResponse, Message, WriteTxnMarkers};
use fencepost_spec::types::*;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Model(Coordinator);

impl Model {
    /// A coordinator that has just loaded this record, with the messages that the load sends.
    pub(super) fn load(setting: &Setting, record: Option<TransactionMetadata>) -> (Self, Out) {
        let context = setting.context();
        let mut log = TransactionLog::new(1);
        log.epoch = COORDINATOR_EPOCH;
        log.committed[0] = record;
        let mut coordinator = Coordinator::new(BROKER, 1, false);
        coordinator.next_producer_id = FRESH_ID;
        coordinator.on_election(&context, COORDINATOR_EPOCH);
        let mut out = Out::default();
        coordinator.load_log(&context, &log, &mut out);
        let mut model = Self(coordinator);
        model.send_queued_markers(&mut out);
        (model, out)
    }

    pub(super) fn slot(&self) -> &Slot {
        &self.0.slots[0]
    }

    /// A step that is not enabled sends nothing and changes nothing.
    pub(super) fn step(&mut self, setting: &Setting, input: &Input) -> Out {
        let slot = *self.slot();
        let context = setting.context();
        let (coordinator, mut out) = (&mut self.0, Out::default());
        out.coordinator_epoch = COORDINATOR_EPOCH;
        match *input {
            Input::Request(request) => {
                coordinator.receive(&context, &request, &mut out);
            }
            Input::AppendResult(error) => {
                let result = AppendTxnRecordResponse {
                    broker: BROKER,
                    coordinator_epoch: COORDINATOR_EPOCH,
                    transactional_id: ID,
                    value: slot.pending.and_then(|pending| pending.to),
                    error: model_error(error),
                };
                coordinator.receive(
                    &context,
                    &Message::AppendTxnRecordResponse(result),
                    &mut out,
                );
            }
            Input::MarkerResult(partition, MarkerResult::Response(error)) => {
                let error = match model_error(error) {
                    // From a broker it means stale metadata. The model has this code only for a deleted topic.
                    ErrorCode::UnknownTopicOrPartition => ErrorCode::NotLeaderOrFollower,
                    other => other,
                };
                coordinator.receive(&context, &marker_response(partition, error), &mut out);
            }
            Input::MarkerResult(partition, MarkerResult::TopicDeleted) => {
                let response = marker_response(partition, ErrorCode::UnknownTopicOrPartition);
                coordinator.receive(&context, &response, &mut out);
            }
            Input::MarkerResult(partition, MarkerResult::Disconnected) => {
                coordinator.on_marker_lost(&context, &marker(&slot, partition));
            }
            Input::MarkerResult(partition, MarkerResult::NoLeader) => {
                coordinator.on_no_leader(&context, &marker(&slot, partition), &mut out);
            }
            Input::Timeout => {
                coordinator.time_out(&context, ID, &mut out);
            }
            Input::Expiry => {
                coordinator.expire_id(&context, ID, &mut out);
            }
        }
        self.send_queued_markers(&mut out);
        out
    }

    /// The model sends each marker in a step of its own, and production all at once.
    fn send_queued_markers(&mut self, out: &mut Out) {
        // The round only tells a marker's response from those of earlier transactions, which are no input here.
        self.0.slots[0].round = 0;
        if let Some(Stage::WritingMarkers { queued, .. }) = self.slot().pending.map(|it| it.stage) {
            for partition in queued.iter() {
                self.0.send_marker(ID, partition, out);
            }
        }
    }
}

/// A code that the model lacks is an unknown error to it.
fn model_error(error: ImplError) -> ErrorCode {
    spec_error(error).unwrap_or(ErrorCode::UnknownServerError)
}

fn marker_response(partition: PartitionIndex, error: ErrorCode) -> Message {
    Message::WriteTxnMarkersResponse(MarkerResponse {
        broker: BROKER,
        coordinator_epoch: COORDINATOR_EPOCH,
        transactional_id: ID,
        round: 0,
        partition,
        error,
    })
}

fn marker(slot: &Slot, partition: PartitionIndex) -> WriteTxnMarkers {
    let record = slot.metadata.expect("markers follow a record");
    WriteTxnMarkers {
        broker: BROKER,
        coordinator_epoch: COORDINATOR_EPOCH,
        transactional_id: ID,
        round: 0,
        partition,
        identity: record.identity(),
        result: record.state.prepared().expect("markers follow a decision"),
        version: record.client_version,
        ghost: Ghost::NONE,
    }
}
