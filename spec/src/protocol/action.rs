//! The steps of the actors.

use crate::protocol::fault::Fault;
use crate::protocol::fetch::ConsumerStep;
use crate::protocol::message::{AppendTxnRecord, MarkerResponse, Message, WriteTxnMarkers};
use crate::protocol::prepared::TransactionName;
use crate::protocol::types::*;
use crate::protocol::variation::Variation;

/// One step: a delivery, a timer or a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Action {
    /// A message reaches its actor; a request to the coordinator role reaches one broker.
    Deliver {
        /// Which message.
        message: Message,
        /// Which broker, for requests to the coordinator role.
        broker: Option<BrokerId>,
    },
    /// An append to the transaction-state log fails.
    FailAppend(AppendTxnRecord),
    /// A verification request times out at the partition leader after the coordinator has responded.
    FailVerification(Message),
    /// A marker is lost with its connection.
    LoseMarker(WriteTxnMarkers),
    /// A marker is written and its response is lost.
    LoseMarkerResponse(WriteTxnMarkers),
    /// A request from an arbitrary client outside the scenario is handled and its response discarded. This covers
    /// requests that the scenario's own clients never send.
    ArbitraryRequest {
        /// Which request.
        message: Message,
        /// Which broker, for requests to the coordinator role.
        broker: Option<BrokerId>,
    },
    /// A coordinator finds no leader for a partition that needs a marker.
    FindNoLeader(WriteTxnMarkers),
    /// An acknowledgement is counted and the completion test is missed.
    SkipTest(MarkerResponse),
    /// The oldest appended record of the transaction-state log is replicated.
    CommitRecord,
    /// A producer starts.
    Start(ProducerIndex),
    /// The application commits or aborts.
    End(ProducerIndex, TransactionResult),
    /// The application flushes and prepares (KIP-939).
    Prepare(ProducerIndex),
    /// The external manager decides (KIP-939).
    ManagerDecides(TransactionName, TransactionResult),
    /// The manager's decision reaches the instance that prepared (KIP-939).
    Decided(ProducerIndex),
    /// A client sends its request again.
    ResendRequest(ProducerIndex),
    /// A client resends the in-flight batch at this index.
    ResendBatch(ProducerIndex, u8),
    /// A client gives up on the in-flight batch at this index.
    GiveUp(ProducerIndex, u8),
    /// A producer crashes and never restarts.
    CrashProducer(ProducerIndex),
    /// A coordinator sends a queued marker.
    SendMarker(BrokerId, TransactionalId, PartitionIndex),
    /// A coordinator sends a marker again.
    ResendMarker(BrokerId, TransactionalId, PartitionIndex),
    /// A transaction times out.
    Timeout(BrokerId, TransactionalId),
    /// A transactional id expires.
    ExpireId(BrokerId, TransactionalId),
    /// The transaction-state partition gets a new leader.
    Elect(BrokerId),
    /// A broker learns that it leads.
    LearnElected(BrokerId),
    /// A broker has read the log.
    Load(BrokerId),
    /// A broker learns that it no longer leads.
    Resign(BrokerId),
    /// The coordinator's broker restarts.
    CrashCoordinator(BrokerId),
    /// A coordinator's clock steps back.
    StepClockBack(BrokerId),
    /// A record reaches every replica of a partition.
    Replicate(PartitionIndex),
    /// A record is applied to the state that fetches read.
    ApplyRecord(PartitionIndex),
    /// A partition gets a new leader.
    FailOver(PartitionIndex),
    /// A partition's broker restarts.
    Restart(PartitionIndex),
    /// A partition's leader has rebuilt its producer state.
    Recover(PartitionIndex),
    /// A partition writes a snapshot.
    TakeSnapshot(PartitionIndex),
    /// A partition evicts the state of an idle producer.
    Evict(PartitionIndex, ProducerId),
    /// The cleaner takes a step.
    Compact(PartitionIndex),
    /// An out-of-sync replica fetches a record.
    FollowerFetch(PartitionIndex),
    /// A replica that was out of sync becomes the leader.
    Promote(PartitionIndex),
    /// A topic is deleted.
    DeleteTopic(PartitionIndex),
    /// A marker's offsets are applied.
    Materialise,
    /// A rebalance begins.
    PrepareRebalance,
    /// A rebalance ends: this member owns the input.
    CompleteRebalance(ProducerIndex),
    /// The session of the member that owns the input expires, and it leaves the group.
    ExpireMember,
    /// A member takes over the instance ID of the input's owner, and with it the input.
    ReplaceStaticMember(ProducerIndex),
    /// The group's offsets expire.
    ExpireOffsets,
    /// A step of the consumer with this number.
    Consume(u8, ConsumerStep),
    /// The finalized `transaction.version` becomes 2.
    Upgrade,
    /// An operator writes an abort marker for a producer's open transaction.
    OperatorMarker(PartitionIndex),
    /// One of the steps above, changed by a fault inside a broker.
    Varied(Variation),
    /// A paused thread runs to its end. The number is its position among all paused threads.
    Resume(BrokerId, u8),
}

impl Action {
    /// The step that it varies, or else itself.
    #[inline]
    pub fn ordinary(&self) -> Self {
        let Self::Varied(variation) = *self else {
            return *self;
        };
        let deliver = |message| Self::Deliver {
            message,
            broker: None,
        };
        match variation {
            Variation::ElectWithTail(broker, _) | Variation::ElectInPlace(broker) => {
                Self::Elect(broker)
            }
            Variation::CrashWithTail(broker, _) => Self::CrashCoordinator(broker),
            Variation::PauseHandler {
                message, broker, ..
            }
            | Variation::RejectRequest { message, broker } => Self::Deliver { message, broker },
            Variation::PauseTimeout(broker, id, _) => Self::Timeout(broker, id),
            Variation::PauseLoad(broker)
            | Variation::LoadFails(broker, _)
            | Variation::LoadFailsAfter(broker, _) => Self::Load(broker),
            Variation::AppendFails(record, _) => deliver(Message::AppendTxnRecord(record)),
            Variation::MarkerFails(marker, _) => deliver(Message::WriteTxnMarkers(marker)),
            Variation::MoveGroup(partition) => Self::FailOver(partition),
            Variation::FetchFromDeposedGroup(request) => deliver(Message::OffsetFetch(request)),
        }
    }

    /// The broker whose coordinator runs a handler, append callback, timer or load in it.
    pub(crate) fn broker(&self) -> Option<BrokerId> {
        match self.ordinary() {
            Self::Deliver {
                message: Message::AppendTxnRecordResponse(result),
                ..
            } => Some(result.broker),
            Self::Deliver { broker, .. } | Self::ArbitraryRequest { broker, .. } => broker,
            Self::Timeout(broker, _) | Self::Load(broker) => Some(broker),
            _ => None,
        }
    }

    /// The message that it takes out of the network, if any.
    #[inline]
    pub fn carried(&self) -> Option<Message> {
        match self.ordinary() {
            Self::Deliver { message, .. } | Self::FailVerification(message) => Some(message),
            Self::FailAppend(record) => Some(Message::AppendTxnRecord(record)),
            Self::LoseMarker(marker)
            | Self::LoseMarkerResponse(marker)
            | Self::FindNoLeader(marker) => Some(Message::WriteTxnMarkers(marker)),
            Self::SkipTest(response) => Some(Message::WriteTxnMarkersResponse(response)),
            _ => None,
        }
    }

    /// The faults whose budgets it spends: its own, and that of the step which it varies.
    #[inline]
    pub fn faults(&self) -> [Option<Fault>; 2] {
        match self {
            Self::Varied(Variation::ElectWithTail(..) | Variation::ElectInPlace(_)) => {
                [self.fault(), Some(Fault::Election)]
            }
            Self::Varied(Variation::CrashWithTail(..)) => {
                [self.fault(), Some(Fault::CoordinatorCrash)]
            }
            Self::Varied(Variation::PauseTimeout(..)) => [self.fault(), Some(Fault::Timer)],
            _ => [self.fault(), None],
        }
    }

    /// Its own fault, if it is one.
    #[inline]
    pub fn fault(&self) -> Option<Fault> {
        Some(match self {
            Self::FailAppend(..) => Fault::FailedAppend,
            Self::FailVerification(..) => Fault::FailedVerification,
            Self::LoseMarker(..) => Fault::LoseMarker,
            Self::LoseMarkerResponse(..) => Fault::LoseMarkerResponse,
            Self::ArbitraryRequest { .. } => Fault::ArbitraryClient,
            Self::FindNoLeader(..) => Fault::Leaderless,
            Self::SkipTest(..) => Fault::SkippedTest,
            Self::ResendRequest(..) => Fault::ResendRequest,
            Self::ResendBatch(..) => Fault::ResendBatch,
            Self::GiveUp(..) => Fault::GiveUp,
            Self::CrashProducer(..) => Fault::ProducerCrash,
            Self::ResendMarker(..) => Fault::ResendMarker,
            Self::Timeout(..) => Fault::Timer,
            Self::ExpireId(..) => Fault::IdExpiry,
            Self::Elect(..) => Fault::Election,
            Self::CrashCoordinator(..) => Fault::CoordinatorCrash,
            Self::StepClockBack(..) => Fault::ClockBack,
            Self::FailOver(..) => Fault::FailOver,
            Self::Restart(..) => Fault::Restart,
            Self::TakeSnapshot(..) => Fault::Snapshot,
            Self::Evict(..) => Fault::Eviction,
            Self::Compact(..) => Fault::Compaction,
            Self::Promote(..) => Fault::Promotion,
            Self::DeleteTopic(..) => Fault::TopicDeletion,
            Self::PrepareRebalance => Fault::Rebalance,
            Self::ExpireMember => Fault::MemberExpiry,
            Self::ReplaceStaticMember(..) => Fault::StaticReplacement,
            Self::ExpireOffsets => Fault::OffsetExpiry,
            Self::Upgrade => Fault::Upgrade,
            Self::OperatorMarker(..) => Fault::OperatorMarker,
            Self::Varied(variation) => return variation.fault(),
            Self::Deliver { .. }
            | Self::Resume(..)
            | Self::CommitRecord
            | Self::Start(..)
            | Self::End(..)
            | Self::Prepare(..)
            | Self::ManagerDecides(..)
            | Self::Decided(..)
            | Self::SendMarker(..)
            | Self::LearnElected(..)
            | Self::Load(..)
            | Self::Resign(..)
            | Self::Replicate(..)
            | Self::ApplyRecord(..)
            | Self::Recover(..)
            | Self::FollowerFetch(..)
            | Self::Materialise
            | Self::CompleteRebalance(..)
            | Self::Consume(..) => return None,
        })
    }
}
