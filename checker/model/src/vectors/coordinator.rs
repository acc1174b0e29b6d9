//! The model's transaction coordinator, without its log and its partitions.

use super::execution::Start;
use super::step::{Actor, INIT, Input, Log, Output, Step};
use fencepost_spec::actors::coordinator::{
    Coordinator, Role, Slot, Stage, TransactionLog, TransactionMetadata,
};
use fencepost_spec::actors::{Context, Out};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{AppendTxnRecordResponse, MarkerResponse, Message};
use fencepost_spec::types::*;

const BROKER: BrokerId = BrokerId(0);

#[derive(Clone, PartialEq)]
pub(super) struct LoneCoordinator {
    pub model: Coordinator,
    pub log: Log,
    /// The producer ID in the first record of the initial log.
    pub initial_producer_id: Option<ProducerId>,
    /// The appends in flight, oldest first.
    appending: Vec<(TransactionalId, Option<TransactionMetadata>)>,
    /// The markers in flight, oldest first.
    pub markers: Vec<(TransactionalId, PartitionIndex)>,
}

impl LoneCoordinator {
    /// A coordinator that has loaded this log at coordinator epoch 0. No transaction in it may be prepared.
    pub(super) fn start(log: Log, next_producer_id: ProducerId) -> (Start, Self) {
        let mut model = Coordinator::new(BROKER, log.len(), true);
        model.next_producer_id = next_producer_id;
        for (slot, record) in model.slots.iter_mut().zip(&log) {
            slot.metadata = *record;
        }
        let start = Start::Coordinator {
            log: log.clone(),
            next_producer_id,
        };
        let coordinator = Self {
            model,
            initial_producer_id: log
                .first()
                .copied()
                .flatten()
                .map(|record| record.producer_id),
            log,
            appending: Vec::new(),
            markers: Vec::new(),
        };
        (start, coordinator)
    }

    fn ids(&self) -> impl Iterator<Item = TransactionalId> + use<> {
        (0..).map(TransactionalId).take(self.log.len())
    }

    fn slot(&self, id: TransactionalId) -> &Slot {
        &self.model.slots[usize::from(id.0)]
    }

    pub(super) fn next_epoch(&self) -> CoordinatorEpoch {
        CoordinatorEpoch(self.model.epoch.0 + 1)
    }

    fn handle(&mut self, ctx: &Context<'_>, input: &Input, out: &mut Out) -> Option<()> {
        let coordinator_epoch = self.model.epoch;
        match *input {
            Input::Request(ref request) => {
                self.model.receive(ctx, request, out);
            }
            Input::AppendResult(transactional_id, error) => {
                let mut appending = self.appending.iter();
                let position = appending.position(|(id, _)| *id == transactional_id)?;
                let (_, value) = self.appending.remove(position);
                if error == ErrorCode::None {
                    self.log[usize::from(transactional_id.0)] = value.map(as_logged);
                }
                let result = Message::AppendTxnRecordResponse(AppendTxnRecordResponse {
                    broker: BROKER,
                    coordinator_epoch,
                    transactional_id,
                    value,
                    error,
                });
                self.model.receive(ctx, &result, out);
            }
            Input::MarkerResult(transactional_id, partition, error) => {
                let marker = (transactional_id, partition);
                let position = self.markers.iter().position(|sent| *sent == marker)?;
                self.markers.remove(position);
                let result = Message::WriteTxnMarkersResponse(MarkerResponse {
                    broker: BROKER,
                    coordinator_epoch,
                    transactional_id,
                    round: self.slot(transactional_id).round,
                    partition,
                    error,
                });
                self.model.receive(ctx, &result, out);
            }
            Input::Timeout => {
                for id in self.ids() {
                    self.model.time_out(ctx, id, out);
                }
            }
            Input::ExpireIds => {
                for id in self.ids() {
                    self.model.expire_id(ctx, id, out);
                }
            }
            // An append in flight would leave open whether its request fails now or with the append.
            Input::Resign(epoch)
                if self.model.role != Role::Follower && self.appending.is_empty() =>
            {
                self.model.on_resignation(ctx, out);
                self.model.epoch = epoch;
                self.markers.clear();
            }
            Input::Elect(epoch) if self.model.role == Role::Follower => {
                self.model.on_election(ctx, epoch);
            }
            Input::Load(ref records) if self.model.role == Role::Loading => {
                self.log = Vec::from_iter(records.iter().map(|record| record.map(as_logged)));
                let mut log = TransactionLog::new(records.len());
                log.epoch = coordinator_epoch;
                log.committed = self.log.iter().copied().collect();
                self.model.load_log(ctx, &log, out);
            }
            Input::Resign(_)
            | Input::Elect(_)
            | Input::Load(_)
            | Input::VerificationResult(..)
            | Input::ExpireProducer(_)
            | Input::DeleteTopic
            | Input::ListOffsets
            | Input::Membership(_) => return None,
        }
        Some(())
    }

    /// The model sends each marker in a step of its own.
    fn send_queued_markers(&mut self, out: &mut Out) {
        for id in self.ids() {
            let stage = self.slot(id).pending.map(|pending| pending.stage);
            if let Some(Stage::WritingMarkers { queued, .. }) = stage {
                for partition in queued.iter() {
                    self.model.send_marker(id, partition, out);
                }
            }
        }
    }
}

impl Actor for LoneCoordinator {
    fn step(&mut self, ctx: &Context<'_>, input: Input) -> Option<Step> {
        let mut out = Out::default();
        self.handle(ctx, &input, &mut out)?;
        self.send_queued_markers(&mut out);
        let mut outputs = Vec::new();
        for mut message in out.messages {
            match &mut message {
                Message::AppendTxnRecord(append) => {
                    self.appending.push((append.transactional_id, append.value));
                    append.value = append.value.map(as_logged);
                }
                Message::WriteTxnMarkers(marker) => {
                    self.markers
                        .push((marker.transactional_id, marker.partition));
                }
                _ => {}
            }
            outputs.push(Output::Message(message));
        }
        Some(Step {
            input,
            outputs,
            cell: out.cell,
        })
    }

    fn awaited(&self) -> Option<Input> {
        match (
            self.model.role,
            self.appending.first(),
            self.markers.first(),
        ) {
            (Role::Follower, ..) => Some(Input::Elect(self.next_epoch())),
            (Role::Loading, ..) => Some(Input::Load(self.log.clone())),
            (Role::Leader, Some((id, _)), _) => Some(Input::AppendResult(*id, ErrorCode::None)),
            (Role::Leader, None, Some((id, partition))) => {
                Some(Input::MarkerResult(*id, *partition, ErrorCode::None))
            }
            (Role::Leader, None, None) => None,
        }
    }

    /// A new instance's InitProducerId shows the epoch in its response, or the open transaction in its markers. A harness that
    /// does not compare appended records needs that.
    fn observation(&self) -> Option<Input> {
        if self.log.is_empty() {
            return None;
        }
        Some(Input::Request(Message::InitProducerId(INIT)))
    }
}

/// Kafka 4.4.0's record has no last epoch, so the vectors' has none, whichever broker wrote it.
fn as_logged(metadata: TransactionMetadata) -> TransactionMetadata {
    TransactionMetadata {
        last_producer_epoch: None,
        ..metadata
    }
}
