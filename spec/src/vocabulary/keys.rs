//! The named arguments of trace verbs, and the argument lists that several verbs share.

use super::ValueKind::{self, *};

/// A named argument of a verb.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    /// Its name.
    pub name: &'static str,
    /// The type of its value.
    pub kind: ValueKind,
    /// Whether it may be left out.
    pub optional: bool,
}

pub(super) const fn must(name: &'static str, kind: ValueKind) -> Key {
    Key {
        name,
        kind,
        optional: false,
    }
}

pub(super) const fn may(name: &'static str, kind: ValueKind) -> Key {
    Key {
        name,
        kind,
        optional: true,
    }
}

pub(super) const FROM: Key = must("from", ProducerName);
pub(super) const NUMBER: Key = may("number", Number);
pub(super) const ATTEMPT: Key = may("attempt", Number);
pub(super) const IDENTITY: Key = must("identity", IdentityPair);
pub(super) const PARTITION: Key = must("partition", PartitionName);
pub(super) const SEQUENCE: Key = must("sequence", Number);
pub(super) const RESULT: Key = must("result", ResultWord);
pub(super) const VERSION: Key = must("version", VersionWord);
pub(super) const TXN: Key = may("txn", TxnName);
pub(super) const ERROR: Key = must("error", ErrorName);
pub(super) const BROKER: Key = must("broker", Number);
pub(super) const EPOCH: Key = must("epoch", Number);
pub(super) const ID: Key = must("id", Number);
pub(super) const ROUND: Key = must("round", Number);

/// Where a coordinator's thread stops.
pub(super) const PAUSE: Key = may(
    "pause",
    Word(&[
        "after_scan",
        "after_fence",
        "after_prepare",
        "before_markers",
        "before_removal",
        "before_install",
    ]),
);
/// The error that `unexpected-error` injects.
pub(super) const FAILS: Key = may(
    "fails",
    Word(&[
        "CORRUPT_MESSAGE",
        "INVALID_PRODUCER_EPOCH",
        "KAFKA_STORAGE_ERROR",
        "MESSAGE_TOO_LARGE",
        "REQUEST_TIMED_OUT",
        "UNKNOWN_TOPIC_ID",
    ]),
);
/// The request gets a retriable error instead of reaching its handler.
pub(super) const REJECTED: Key = may("rejected", True);
/// How many unreplicated records the new leader has.
pub(super) const KEEPS: Key = may("keeps", Number);

/// The sender is an arbitrary client outside the scenario.
pub(super) const ARBITRARY_CLIENT: Key = may("stranger", True);
/// The transactional ID in an arbitrary client's request, unless it is the first. A producer's ID is implied.
pub(super) const NAMES: Key = may("id", Number);

pub(super) const ADD: &[Key] = &[
    FROM,
    NUMBER,
    ATTEMPT,
    IDENTITY,
    PARTITION,
    TXN,
    ARBITRARY_CLIENT,
    NAMES,
    REJECTED,
];
pub(super) const VERIFY: &[Key] = &[PARTITION, IDENTITY, SEQUENCE, TXN, ARBITRARY_CLIENT, NAMES];
pub(super) const VERDICT: &[Key] = &[IDENTITY, SEQUENCE, ERROR, EPOCH];
pub(super) const MARKER: &[Key] = &[
    BROKER,
    EPOCH,
    ID,
    ROUND,
    PARTITION,
    IDENTITY,
    RESULT,
    VERSION,
    TXN,
    ARBITRARY_CLIENT,
    FAILS,
];
pub(super) const MARKER_RESPONSE: &[Key] = &[EPOCH, ID, ROUND, PARTITION, ERROR];
/// A record of the transaction-state log; a tombstone has only the first four.
pub(super) const RECORD: &[Key] = &[
    BROKER,
    EPOCH,
    ID,
    must("state", StateName),
    may("identity", IdentityPair),
    may("last_producer_epoch", Number),
    may("prev_producer_id", Number),
    may("next", IdentityPair),
    may("partitions", PartitionNames),
    may("two_phase", True),
    may("version", VersionWord),
    TXN,
    FAILS,
];
pub(super) const PRODUCE: &[Key] = &[
    FROM,
    NUMBER,
    ATTEMPT,
    IDENTITY,
    SEQUENCE,
    must("payload", Number),
    may("plain", True),
    VERSION,
    TXN,
    ARBITRARY_CLIENT,
    NAMES,
    REJECTED,
];
pub(super) const INIT: &[Key] = &[
    FROM,
    NUMBER,
    ATTEMPT,
    may("expected", IdentityPair),
    may("enable_2pc", True),
    may("keep_prepared_txn", True),
    may("timeout_out_of_range", True),
    may("unauthorized", True),
    ARBITRARY_CLIENT,
    NAMES,
    PAUSE,
    REJECTED,
];
pub(super) const STAGE: &[Key] = &[
    FROM,
    NUMBER,
    ATTEMPT,
    IDENTITY,
    may("member", ProducerName),
    may("generation", Number),
    must("offset", Number),
    VERSION,
    TXN,
    ARBITRARY_CLIENT,
    NAMES,
    REJECTED,
];
pub(super) const COORDINATOR_RESPONSE: &[Key] = &[
    NUMBER,
    ATTEMPT,
    must("request", RequestWord),
    ERROR,
    may("identity", IdentityPair),
    may("ongoing", IdentityPair),
    may("epoch", Number),
];
pub(super) const AT: &[Key] = &[must("at", Number)];
