//! Which actor takes each action.

use super::System;
use crate::actors::Address;
use crate::protocol::action::Action::{self, *};
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, ProducerIndex};

impl System {
    /// The actor at which an action begins; `None` for a request for the coordinator that names no broker.
    #[inline]
    pub(crate) fn recipient(&self, action: &Action) -> Option<Address> {
        Some(match *action {
            Deliver {
                ref message,
                broker,
            }
            | ArbitraryRequest {
                ref message,
                broker,
            } => {
                return self.addressee(message, broker);
            }
            FailVerification(ref response) => return self.addressee(response, None),

            Start(producer)
            | End(producer, _)
            | Prepare(producer)
            | Decided(producer)
            | ResendRequest(producer)
            | ResendBatch(producer, _)
            | GiveUp(producer, _)
            | CrashProducer(producer) => Address::Producer(producer),

            SendMarker(broker, ..)
            | ResendMarker(broker, ..)
            | Timeout(broker, _)
            | ExpireId(broker, _)
            | CrashCoordinator(broker)
            | StepClockBack(broker)
            | Resume(broker, _) => Address::Coordinator(broker),
            // The marker never arrives, and its sender sees the failure.
            LoseMarker(marker) | FindNoLeader(marker) => Address::Coordinator(marker.broker),
            SkipTest(response) => Address::Coordinator(response.broker),

            FailAppend(_) | CommitRecord | LearnElected(_) | Load(_) | Resign(_) => Address::Log,

            Replicate(partition)
            | ApplyRecord(partition)
            | FailOver(partition)
            | Restart(partition)
            | Recover(partition)
            | TakeSnapshot(partition)
            | Evict(partition, _)
            | Compact(partition)
            | FollowerFetch(partition)
            | Promote(partition)
            | DeleteTopic(partition)
            | OperatorMarker(partition) => Address::Partition(partition),
            LoseMarkerResponse(marker) => Address::Partition(marker.partition),

            Materialise
            | PrepareRebalance
            | CompleteRebalance(_)
            | ExpireMember
            | ReplaceStaticMember(_)
            | ExpireOffsets => Address::Partition(self.offsets_index()),

            Consume(consumer, _) => Address::Consumer(consumer),
            ManagerDecides(..) => Address::Manager,
            Elect(_) | Upgrade => Address::Controller,
            Varied(_) => return self.recipient(&action.ordinary()),
        })
    }

    #[inline]
    fn addressee(&self, message: &Message, broker: Option<BrokerId>) -> Option<Address> {
        let client = |producer: ProducerIndex| {
            if usize::from(producer.0) < self.scenario.workloads.len() {
                Address::Producer(producer)
            } else {
                Address::ArbitraryClient
            }
        };
        Some(match *message {
            Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::VerifyPartition(_) => Address::Coordinator(broker?),
            Message::WriteTxnMarkersResponse(response) => Address::Coordinator(response.broker),
            Message::AppendTxnRecordResponse(response) => Address::Coordinator(response.broker),
            Message::AppendTxnRecord(_) => Address::Log,
            Message::Produce(request) => Address::Partition(request.partition),
            Message::WriteTxnMarkers(request) => Address::Partition(request.partition),
            Message::VerifyResponse { partition, .. } => Address::Partition(partition),
            Message::TxnOffsetCommit(_) | Message::OffsetFetch(_) => {
                Address::Partition(self.offsets_index())
            }
            Message::CoordinatorResponse(response) => client(response.correlation.producer),
            Message::ProduceResponse { correlation, .. }
            | Message::TxnOffsetCommitResponse { correlation, .. }
            | Message::OffsetFetchResponse { correlation, .. } => client(correlation.producer),
        })
    }
}

/// Whether the request is for the transaction coordinator. Any broker that considers itself the coordinator may receive
/// it.
pub fn is_to_coordinator_role(message: &Message) -> bool {
    matches!(
        message,
        Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::VerifyPartition(_)
    )
}
