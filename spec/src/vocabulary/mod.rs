//! The vocabulary of traces: the actors, their verbs, and each verb's arguments.
//!
//! The list is closed. Any other word is a syntax error, which distinguishes a typo from a step that the protocol does
//! not allow.

mod keys;
mod value;

use ActorKind::*;
use ValueKind::*;
use keys::*;

pub use keys::Key;
pub use value::ValueKind;

/// What kind of actor a line begins with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ActorKind {
    /// `P`, `Q`, `R`, `S`: a producer instance.
    Producer,
    /// `coordinator/N`: the transaction coordinator on a broker.
    Coordinator,
    /// `log`: the transaction-state partition.
    Log,
    /// `pN`: a partition leader; the offsets partition is the last.
    Partition,
    /// `group`: the group coordinator.
    Group,
    /// `reader/N`: a consumer.
    Consumer,
    /// `manager`: the external transaction manager (KIP-939).
    Manager,
    /// `cluster`: the controller.
    Cluster,
    /// `network`: message loss.
    Network,
}

/// What an actor can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verb {
    /// The keyword.
    pub word: &'static str,
    /// The kind of actor that performs it.
    pub actor: ActorKind,
    /// The values, in their fixed order.
    pub keys: &'static [Key],
    /// What happens, as a sentence whose subject is the actor.
    pub description: &'static str,
}

const fn verb(
    actor: ActorKind,
    word: &'static str,
    description: &'static str,
    keys: &'static [Key],
) -> Verb {
    Verb {
        word,
        actor,
        keys,
        description,
    }
}

/// Every verb.
pub const VERBS: &[Verb] = &[
    verb(Producer, "start", "starts and sends InitProducerId", &[]),
    verb(Producer, "end", "ends its transaction", &[RESULT]),
    verb(
        Producer,
        "prepare",
        "flushes and prepares its transaction (KIP-939)",
        &[],
    ),
    verb(
        Producer,
        "decided",
        "learns what the external manager decided (KIP-939)",
        &[],
    ),
    verb(
        Producer,
        "resend_request",
        "retries its request, although the original may still arrive",
        &[],
    ),
    verb(
        Producer,
        "resend_batch",
        "retries a batch, although the original may still arrive",
        AT,
    ),
    verb(
        Producer,
        "give_up",
        "abandons a send that may still be delivered",
        AT,
    ),
    verb(Producer, "crash", "crashes", &[]),
    verb(
        Producer,
        "coordinator_answer",
        "receives the coordinator's response",
        COORDINATOR_RESPONSE,
    ),
    verb(
        Producer,
        "produce_answer",
        "receives the Produce response",
        &[NUMBER, ATTEMPT, PARTITION, IDENTITY, SEQUENCE, ERROR],
    ),
    verb(
        Producer,
        "txn_offset_commit_answer",
        "receives the TxnOffsetCommit response",
        &[NUMBER, ATTEMPT, ERROR],
    ),
    verb(
        Producer,
        "offset_fetch_answer",
        "receives the OffsetFetch response",
        &[
            NUMBER,
            ATTEMPT,
            ERROR,
            must("offset", Number),
            must("generation", Number),
        ],
    ),
    verb(
        Coordinator,
        "init_producer_id",
        "handles InitProducerId",
        INIT,
    ),
    verb(
        Coordinator,
        "add_partitions_to_txn",
        "handles AddPartitionsToTxn",
        ADD,
    ),
    verb(
        Coordinator,
        "add_offsets_to_txn",
        "handles AddOffsetsToTxn",
        ADD,
    ),
    verb(
        Coordinator,
        "end_txn",
        "handles EndTxn",
        &[
            FROM,
            NUMBER,
            ATTEMPT,
            IDENTITY,
            RESULT,
            VERSION,
            TXN,
            ARBITRARY_CLIENT,
            NAMES,
            REJECTED,
        ],
    ),
    verb(
        Coordinator,
        "verify_partition",
        "handles a partition leader's verify-only AddPartitionsToTxn",
        VERIFY,
    ),
    verb(
        Coordinator,
        "add_partition_by_broker",
        "handles a partition leader's AddPartitionsToTxn",
        VERIFY,
    ),
    verb(
        Coordinator,
        "write_txn_markers_answer",
        "receives the WriteTxnMarkers response",
        MARKER_RESPONSE,
    ),
    verb(
        Coordinator,
        "skip_completion_test",
        "receives the WriteTxnMarkers response but misses the completion check",
        MARKER_RESPONSE,
    ),
    verb(
        Coordinator,
        "append_txn_record_answer",
        "receives the result of its transaction log append",
        &[EPOCH, ID, ERROR, PAUSE],
    ),
    verb(
        Coordinator,
        "send_marker",
        "sends a marker",
        &[ID, PARTITION],
    ),
    verb(
        Coordinator,
        "resend_marker",
        "resends a marker, although the original may still arrive",
        &[ID, PARTITION],
    ),
    verb(
        Coordinator,
        "timeout",
        "times out a transaction",
        &[ID, PAUSE],
    ),
    verb(
        Coordinator,
        "expire_id",
        "expires a transactional ID",
        &[ID],
    ),
    verb(
        Coordinator,
        "learn_elected",
        "learns that it leads the transaction log",
        &[],
    ),
    verb(
        Coordinator,
        "load",
        "finishes loading the transaction log",
        &[PAUSE, FAILS, may("identity", IdentityPair)],
    ),
    verb(Coordinator, "resign", "learns that it no longer leads", &[]),
    verb(Coordinator, "crash", "crashes and restarts", &[KEEPS]),
    verb(
        Coordinator,
        "step_clock_back",
        "has its clock step back",
        &[],
    ),
    verb(
        Log,
        "append_txn_record",
        "appends a record of the coordinator",
        RECORD,
    ),
    verb(
        Log,
        "fail_append",
        "cannot append a record of the coordinator",
        RECORD,
    ),
    verb(
        Log,
        "commit_record",
        "replicates its oldest pending record",
        &[],
    ),
    verb(Partition, "produce", "handles Produce", PRODUCE),
    verb(
        Partition,
        "write_txn_markers",
        "handles WriteTxnMarkers",
        MARKER,
    ),
    verb(
        Partition,
        "verify_answer",
        "receives the verification result for a pending batch",
        VERDICT,
    ),
    verb(
        Partition,
        "fail_verification",
        "times out verifying a pending batch",
        VERDICT,
    ),
    verb(Partition, "replicate", "replicates its next record", &[]),
    verb(Partition, "apply_record", "applies its next record", &[]),
    verb(
        Partition,
        "fail_over",
        "fails over and truncates its unreplicated records",
        &[may("group", Word(&["moves"]))],
    ),
    verb(Partition, "restart", "restarts with its whole log", &[]),
    verb(Partition, "recover", "rebuilds its producer state", &[]),
    verb(
        Partition,
        "take_snapshot",
        "writes a snapshot of its producer state",
        &[],
    ),
    verb(
        Partition,
        "evict",
        "expires an idle producer's state",
        &[must("producer_id", Number)],
    ),
    verb(Partition, "compact", "is compacted", &[]),
    verb(
        Partition,
        "follower_fetch",
        "is fetched from by a lagging replica",
        &[],
    ),
    verb(Partition, "promote", "is led by a lagging replica", &[]),
    verb(Partition, "delete_topic", "is deleted with its topic", &[]),
    verb(
        Partition,
        "operator_marker",
        "handles an operator's abort marker",
        &[],
    ),
    verb(Group, "txn_offset_commit", "handles TxnOffsetCommit", STAGE),
    verb(
        Group,
        "offset_fetch",
        "handles OffsetFetch",
        &[
            FROM,
            NUMBER,
            ATTEMPT,
            may("at", Word(&["deposed"])),
            REJECTED,
        ],
    ),
    verb(
        Group,
        "materialise",
        "applies a marker to the pending offsets",
        &[],
    ),
    verb(Group, "prepare_rebalance", "begins a rebalance", &[]),
    verb(
        Group,
        "complete_rebalance",
        "completes the rebalance and assigns the input partition",
        &[must("member", ProducerName)],
    ),
    verb(
        Group,
        "expire_member",
        "expires the session of the member that owns the input partition",
        &[],
    ),
    verb(
        Group,
        "replace_static_member",
        "replaces the static member that owns the input partition",
        &[must("member", ProducerName)],
    ),
    verb(Group, "expire_offsets", "expires the group's offsets", &[]),
    verb(Consumer, "take_bound", "Fetch reads its upper bound", &[]),
    verb(Consumer, "take_data", "Fetch reads the records", &[]),
    verb(
        Consumer,
        "take_aborted",
        "receives the Fetch response with the aborted transactions",
        &[may("below", Number)],
    ),
    verb(Consumer, "seek", "seeks", &[must("offset", Number)]),
    verb(
        Manager,
        "decide",
        "decides the prepared transaction (KIP-939)",
        &[RESULT, TXN],
    ),
    verb(
        Cluster,
        "elect",
        "elects a new leader of the transaction log; the old one does not know yet",
        &[BROKER, KEEPS, may("in_place", True)],
    ),
    verb(Cluster, "upgrade", "finalizes transaction.version 2", &[]),
    verb(Network, "lose_marker", "loses a marker", MARKER),
    verb(
        Network,
        "find_no_leader",
        "a marker's partition has no leader",
        MARKER,
    ),
    verb(
        Network,
        "lose_marker_answer",
        "loses the acknowledgement of a marker that was written",
        MARKER,
    ),
    verb(
        Coordinator,
        "resume",
        "its paused thread resumes",
        &[may("thread", Number)],
    ),
];

impl ActorKind {
    /// What such an actor is called, without its number.
    pub fn name(self) -> &'static str {
        match self {
            Producer => "producer",
            Coordinator => "coordinator",
            Log => "log",
            Partition => "partition",
            Group => "group",
            Consumer => "reader",
            Manager => "manager",
            Cluster => "cluster",
            Network => "network",
        }
    }

    /// The kind of the actor of this name, whether a scenario has it or not.
    pub fn of(name: &str) -> Option<Self> {
        let (stem, number) = match name.split_once('/') {
            Some((stem, number)) => (stem, Some(number)),
            None => (name, None),
        };
        match (stem, number) {
            ("P" | "Q" | "R" | "S", None) => Some(Producer),
            ("coordinator", Some(_)) => Some(Coordinator),
            ("log", None) => Some(Log),
            ("group", None) => Some(Group),
            ("reader", Some(_)) => Some(Consumer),
            ("manager", None) => Some(Manager),
            ("cluster", None) => Some(Cluster),
            ("network", None) => Some(Network),
            (_, None) if name.starts_with('p') => Some(Partition),
            (_, _) => None,
        }
    }
}

/// The verb of this word for this kind of actor.
pub fn find_verb(actor: ActorKind, word: &str) -> Option<&'static Verb> {
    VERBS.iter().find(|v| v.actor == actor && v.word == word)
}
