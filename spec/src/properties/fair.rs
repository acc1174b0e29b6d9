//! Liveness on cycles: the fairness constraints, and the states that a fair run must reach.
//!
//! Deliveries, replication, markers, timeouts and the other protocol steps are fair, as are a client's start and its
//! application's decision to end a transaction. Faults are never fair, since none has to occur. Nor is a lost wake-up:
//! work that no actor retries is never done.

pub use crate::compat::properties::settled;

use super::Id;
use crate::protocol::action::Action;
use crate::protocol::base_action::BaseAction;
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
pub fn fair_class(action: &BaseAction) -> Option<usize> {
    match action {
        BaseAction::Deliver { message, broker } => Some(delivery_class(message, *broker)),
        BaseAction::CommitRecord => Some(6),
        BaseAction::SendMarker(..) => Some(12),
        BaseAction::LearnElected(_) | BaseAction::Load(_) | BaseAction::Resign(_) => Some(13),
        BaseAction::Replicate(_) | BaseAction::ApplyRecord(_) | BaseAction::Recover(_) => Some(14),
        BaseAction::Materialise => Some(15),
        BaseAction::CompleteRebalance(_) => Some(16),
        BaseAction::Start(p)
        | BaseAction::End(p, _)
        | BaseAction::Prepare(p)
        | BaseAction::Decided(p) => Some(17 + second(*p)),
        BaseAction::ManagerDecides(_) => Some(17),
        BaseAction::Timeout(..) => Some(35),
        BaseAction::FailAppend(_)
        | BaseAction::FailVerification(_)
        | BaseAction::LoseMarker(_)
        | BaseAction::LoseMarkerAnswer(_)
        | BaseAction::Stranger { .. }
        | BaseAction::FindNoLeader(_)
        | BaseAction::SkipTest(_)
        | BaseAction::ResendRequest(_)
        | BaseAction::ResendBatch(..)
        | BaseAction::GiveUp(..)
        | BaseAction::CrashProducer(_)
        | BaseAction::ResendMarker(..)
        | BaseAction::ExpireId(..)
        | BaseAction::Elect(_)
        | BaseAction::CrashCoordinator(_)
        | BaseAction::StepClockBack(_)
        | BaseAction::FailOver(_)
        | BaseAction::Restart(_)
        | BaseAction::TakeSnapshot(_)
        | BaseAction::Evict(..)
        | BaseAction::Compact(_)
        | BaseAction::FollowerFetch(_)
        | BaseAction::Promote(_)
        | BaseAction::DeleteTopic(_)
        | BaseAction::PrepareRebalance
        | BaseAction::ExpireMember
        | BaseAction::ReplaceStaticMember(_)
        | BaseAction::ExpireOffsets
        | BaseAction::TakeBound(_)
        | BaseAction::TakeData(_)
        | BaseAction::TakeAborted(_)
        | BaseAction::Upgrade
        | BaseAction::OperatorMarker(_) => None,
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
        Message::AppendTxnRecordAnswer(_) => 7,
        Message::WriteTxnMarkers(_) => 8,
        Message::WriteTxnMarkersAnswer(_) => 9,
        Message::CoordinatorAnswer(m) => 10 + second(m.correlation.producer),
        Message::ProduceAnswer { sequence, .. } => 36 + modulo_4(*sequence),
        Message::TxnOffsetCommitAnswer { correlation, .. } => 10 + second(correlation.producer),
        Message::OffsetFetchAnswer { .. } => 41,
        Message::VerifyAnswer { sequence, .. } => 31 + modulo_4(*sequence),
    }
}

/// Whether `state` satisfies the liveness property `id`. Every fair run must visit such a state infinitely often.
pub fn is_settled(world: &System, state: &Actors, id: Id) -> bool {
    world.violated_terminally_by_actors(state) & id.bit() == 0
}

impl Action {
    /// Its index in [`FAIR_CLASSES`]; `None` if a fair run need not take it.
    #[doc(hidden)]
    pub fn fair_class(&self) -> Option<usize> {
        match self {
            Self::Step(base) => fair_class(base),
            Self::Varied(..) => None,
            // Neither lies on a cycle, so neither can starve the other.
            Self::Resume(broker, _) => fair_class(&BaseAction::Load(*broker)),
        }
    }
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
