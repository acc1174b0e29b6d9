//! Liveness on cycles: the fairness constraints, and the states that a fair run must reach.
//!
//! Deliveries, replication, markers, timeouts and the other protocol steps are fair, as are a client's start and its
//! application's decision to end a transaction. Faults are never fair, since none has to occur. Nor is a lost wake-up:
//! work that no actor retries is never done.

use super::Id;
use crate::protocol::action::Action;
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, ProducerIndex, Sequence};
use crate::system::{Actors, System};

/// A fairness class.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FairClass {
    /// Its description.
    pub name: &'static str,
    /// False: weak fairness, taken infinitely often if continuously enabled. True: strong fairness, taken infinitely
    /// often if enabled infinitely often, like a request that is rejected and resent.
    pub strong: bool,
}

const fn weak(name: &'static str) -> FairClass {
    FairClass {
        name,
        strong: false,
    }
}

const fn strong(name: &'static str) -> FairClass {
    FairClass { name, strong: true }
}

/// The fairness classes, in the order of their indices.
pub const FAIR_CLASSES: &[FairClass] = &[
    strong("a request of P reaches broker 0"),
    strong("a request of P reaches broker 1"),
    strong("a request of Q reaches broker 0"),
    strong("a request of Q reaches broker 1"),
    strong("a TxnOffsetCommit reaches the group"),
    weak("a record reaches the transaction log"),
    weak("a transaction log record is replicated"),
    weak("an append result is delivered"),
    weak("a marker is delivered"),
    weak("a WriteTxnMarkers response is delivered"),
    weak("a response to P is delivered"),
    weak("a response to Q is delivered"),
    weak("a queued marker is sent"),
    weak("a coordinator learns of an election, loads or resigns"),
    weak("a partition replicates, applies or recovers"),
    weak("pending offsets are applied"),
    weak("a rebalance ends"),
    weak("P starts or ends its transaction"),
    weak("Q starts or ends its transaction"),
    strong("a batch of sequence 0 modulo 4 reaches a partition leader"),
    strong("a batch of sequence 1 modulo 4 reaches a partition leader"),
    strong("a batch of sequence 2 modulo 4 reaches a partition leader"),
    strong("a batch of sequence 3 modulo 4 reaches a partition leader"),
    strong("a verification request for sequence 0 modulo 4 reaches broker 0"),
    strong("a verification request for sequence 1 modulo 4 reaches broker 0"),
    strong("a verification request for sequence 2 modulo 4 reaches broker 0"),
    strong("a verification request for sequence 3 modulo 4 reaches broker 0"),
    strong("a verification request for sequence 0 modulo 4 reaches broker 1"),
    strong("a verification request for sequence 1 modulo 4 reaches broker 1"),
    strong("a verification request for sequence 2 modulo 4 reaches broker 1"),
    strong("a verification request for sequence 3 modulo 4 reaches broker 1"),
    weak("a verification response for sequence 0 modulo 4 reaches a partition leader"),
    weak("a verification response for sequence 1 modulo 4 reaches a partition leader"),
    weak("a verification response for sequence 2 modulo 4 reaches a partition leader"),
    weak("a verification response for sequence 3 modulo 4 reaches a partition leader"),
    weak("a transaction times out"),
    weak("a Produce response for sequence 0 modulo 4 is delivered"),
    weak("a Produce response for sequence 1 modulo 4 is delivered"),
    weak("a Produce response for sequence 2 modulo 4 is delivered"),
    weak("a Produce response for sequence 3 modulo 4 is delivered"),
    strong("an OffsetFetch reaches the group"),
    weak("an OffsetFetch response is delivered"),
    strong("a request reaches broker 2"),
    strong("a request reaches broker 3"),
];

/// The class of an action, as an index into [`FAIR_CLASSES`]; `None` for faults and consumers.
pub fn fair_class(action: &Action) -> Option<usize> {
    match action {
        Action::Deliver { message, broker } => Some(delivery_class(message, *broker)),
        Action::CommitRecord => Some(6),
        Action::SendMarker(..) => Some(12),
        Action::LearnElected(_) | Action::Load(_) | Action::Resign(_) => Some(13),
        Action::Replicate(_) | Action::ApplyRecord(_) | Action::Recover(_) => Some(14),
        Action::Materialise => Some(15),
        Action::CompleteRebalance(_) => Some(16),
        Action::Start(p) | Action::End(p, _) | Action::Prepare(p) | Action::Decided(p) => {
            Some(17 + second(*p))
        }
        Action::ManagerDecides(..) => Some(17),
        Action::Timeout(..) => Some(35),
        Action::FailAppend(_)
        | Action::FailVerification(_)
        | Action::LoseMarker(_)
        | Action::LoseMarkerResponse(_)
        | Action::ArbitraryRequest { .. }
        | Action::FindNoLeader(_)
        | Action::SkipTest(_)
        | Action::ResendRequest(_)
        | Action::ResendBatch(..)
        | Action::GiveUp(..)
        | Action::CrashProducer(_)
        | Action::ResendMarker(..)
        | Action::ExpireId(..)
        | Action::Elect(_)
        | Action::CrashCoordinator(_)
        | Action::StepClockBack(_)
        | Action::FailOver(_)
        | Action::Restart(_)
        | Action::TakeSnapshot(_)
        | Action::Evict(..)
        | Action::Compact(_)
        | Action::FollowerFetch(_)
        | Action::Promote(_)
        | Action::DeleteTopic(_)
        | Action::PrepareRebalance
        | Action::ExpireMember
        | Action::ReplaceStaticMember(_)
        | Action::ExpireOffsets
        | Action::Consume(..)
        | Action::Upgrade
        | Action::OperatorMarker(_)
        | Action::Varied(_) => None,
        // Neither lies on a cycle, so neither can starve the other.
        Action::Resume(broker, _) => fair_class(&Action::Load(*broker)),
    }
}

/// 0 for the first producer, P, and 1 for all others.
fn second(producer: ProducerIndex) -> usize {
    usize::from(producer.0 > 0)
}

/// Puts batches that are in flight together into different classes, so that none starves another.
fn modulo_4(sequence: Sequence) -> usize {
    (sequence.0 & 3) as usize
}

/// A message that can be retried for ever must not share a class with one that it waits for.
fn delivery_class(message: &Message, broker: Option<BrokerId>) -> usize {
    let at = broker.map_or(0, |b| usize::from(b.0));
    if at > 1 {
        return 40 + at.min(3);
    }
    match message {
        Message::InitProducerId(m) => 2 * second(m.correlation.producer) + at,
        Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => {
            2 * second(m.correlation.producer) + at
        }
        Message::EndTxn(m) => 2 * second(m.correlation.producer) + at,
        Message::VerifyPartition(m) => 23 + 4 * at + modulo_4(m.sequence),
        Message::Produce(m) => 19 + modulo_4(m.sequence),
        Message::TxnOffsetCommit(_) => 4,
        Message::OffsetFetch(_) => 40,
        Message::AppendTxnRecord(_) => 5,
        Message::AppendTxnRecordResponse(_) => 7,
        Message::WriteTxnMarkers(_) => 8,
        Message::WriteTxnMarkersResponse(_) => 9,
        Message::CoordinatorResponse(m) => 10 + second(m.correlation.producer),
        Message::ProduceResponse { sequence, .. } => 36 + modulo_4(*sequence),
        Message::TxnOffsetCommitResponse { correlation, .. } => 10 + second(correlation.producer),
        Message::OffsetFetchResponse { .. } => 41,
        Message::VerifyResponse { sequence, .. } => 31 + modulo_4(*sequence),
    }
}

/// Whether `state` satisfies the liveness property `id`. Every fair run must visit such a state infinitely often.
pub fn is_settled(world: &System, state: &Actors, id: Id) -> bool {
    world.violated_terminally_by_actors(state) & id.bit() == 0
}

/// The liveness properties that are checked on cycles.
pub const ON_CYCLES: [Id; 4] = [Id::L1, Id::L2, Id::L3, Id::L4];

/// The scenarios that `fencepost check` also checks on fair cycles, with every retriable error actually sent. They are
/// small, and cover every kind of step that obliges an actor to follow up.
pub const FAIR_SCENARIOS: &[&str] = &[
    "smoke",
    "zombie",
    "late",
    "failed-append",
    "rebalance",
    "storage",
    "eviction",
    "compaction",
    "rotation",
    "two-phase",
    "upgrade",
    "pipeline",
    "answers",
    "hanging",
    "deleted-topic",
    "clock",
    "retry-once",
    "offsets-late",
    "offsets-only",
    "offsets-election",
    "lost-marker",
    "timer-once",
    "failed-fence",
    "abandoned",
];
