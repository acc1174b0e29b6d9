//! The only causes for which our broker may violate a property: a client's own defect, or a setting that gives up a guarantee.
//!
//! Under `--rules fencepost`, any other violation is a failure. A scenario with one of these causes is searched again without it.

use fencepost_spec::properties::Id::{self, *};

/// A cause of violations that no change to our broker could remove.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Limit {
    /// A defect of the Java producer under TV2.
    SenderRace,
    /// A defect of the Java producer under TV1.
    StuckAbort,
    /// A defect of librdkafka.
    EarlyAbort,
    /// A defect of the idempotent Java producer.
    EarlyBump,
    /// KAFKA-18905.
    OutdatedRetry,
    /// Only TxnOffsetCommit v6 has topic IDs.
    RecreatedTopic,
    /// A defect of the application.
    NoRewind,
    /// The fault `stranger`.
    ForgedRequest,
    /// The operator has traded durability for speed.
    NoFsync,
    /// The broker then applies a late request, as Kafka does.
    NoFence,
    /// The fault `offset-expiry`.
    OffsetRetention,
}

/// Who can remove a [`Limit`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The client library or the application.
    Client,
    /// The operator.
    Setting,
}

/// What is known of a [`Limit`].
#[derive(Clone, Copy, Debug)]
pub struct Row {
    /// The limit.
    pub limit: Limit,
    /// Its name in reports.
    pub name: &'static str,
    /// Who can remove it.
    pub origin: Origin,
    /// A scenario that shows it under our broker's rules.
    pub scenario: &'static str,
    /// What goes wrong.
    pub cause: &'static str,
    /// The scenario line that removes it from the protocol model; `None` if no built-in scenario of that model has it.
    pub(super) remedy: Option<&'static str>,
    /// The properties that it can violate.
    pub violates: &'static [Id],
}

/// The remedy of `inputs-read-on`.
pub(super) const REWIND: &str = "P: 3 transactions, fetch offset, send p0, commit offset, 2 inputs";

/// Every limit.
pub const LIMITS: &[Row] = &[
    Row {
        limit: Limit::SenderRace,
        name: "Sender race",
        origin: Origin::Client,
        scenario: "sender-race",
        cause: "The producer's EndTxn overtakes its first batch, which it then sends in its next transaction",
        remedy: Some("rule: client.end_waits_for_registration=on"),
        violates: &[S1, S2, S4, S7, S18],
    },
    Row {
        limit: Limit::StuckAbort,
        name: "Stuck abort",
        origin: Origin::Client,
        scenario: "java-abort",
        cause: "The producer waits for an epoch bump that it never requests",
        remedy: Some("rule: repair.late_failure_bumps=on"),
        violates: &[S7],
    },
    Row {
        limit: Limit::EarlyAbort,
        name: "Early abort",
        origin: Origin::Client,
        scenario: "librdkafka-early-abort",
        cause: "The producer aborts a transaction that it has not begun, which under TV1 can look like an abort of the previous one",
        remedy: Some("rule: repair.abort_waits_for_registration=on"),
        violates: &[S7],
    },
    Row {
        limit: Limit::EarlyBump,
        name: "Early bump",
        origin: Origin::Client,
        scenario: "idempotent",
        cause: "The producer resends a batch under a new epoch and sequence number",
        remedy: Some("rule: client.drain_before_bump=on"),
        violates: &[S6],
    },
    Row {
        limit: Limit::OutdatedRetry,
        name: "Outdated retry",
        origin: Origin::Client,
        scenario: "window-retry",
        cause: "The producer retries a batch after five later ones",
        remedy: Some("rule: repair.batches_stay_in_window=on"),
        violates: &[S7],
    },
    Row {
        limit: Limit::RecreatedTopic,
        name: "Recreated topic",
        origin: Origin::Client,
        scenario: "group-deleted-topic-by-name",
        cause: "An operator recreates a topic, and a client commits the old topic's offset for it with neither a topic ID nor a leader epoch",
        remedy: None,
        violates: &[S6],
    },
    Row {
        limit: Limit::NoRewind,
        name: "No rewind",
        origin: Origin::Client,
        scenario: "inputs-read-on",
        cause: "The application does not return to its committed offset after an abort",
        remedy: Some(REWIND),
        violates: &[S6],
    },
    Row {
        limit: Limit::ForgedRequest,
        name: "Forged request",
        origin: Origin::Client,
        scenario: "alone.stranger",
        cause: "Another authorized client sends requests with the producer's ID and epoch",
        remedy: Some("faults: stranger 0"),
        violates: &[S1, S2, S3, S4, S5, S6, S7, S16, S18, L1, L2, L3, L4],
    },
    Row {
        limit: Limit::NoFsync,
        name: "fsync=never",
        origin: Origin::Setting,
        scenario: "fsync-never-power-cut",
        cause: "A power loss discards acknowledged writes",
        remedy: None,
        violates: &[S1, S2, S4, S5, S7, S8],
    },
    Row {
        limit: Limit::NoFence,
        name: "transaction.connection.fence.enable=false",
        origin: Origin::Setting,
        scenario: "like: retry-eager;rule: repair.connection_fence=off",
        cause: "A late TV1 request acts on the next transaction",
        remedy: None,
        violates: &[S1, S2, S3, S7],
    },
    Row {
        limit: Limit::OffsetRetention,
        name: "offsets.retention.minutes",
        origin: Origin::Setting,
        scenario: "group.offset-expiry",
        cause: "The offsets of an idle group expire, so its input is processed again",
        remedy: Some("faults: offset-expiry 0"),
        violates: &[S6],
    },
];

/// The limit that this built-in scenario of a model other than the protocol model shows.
pub fn shown_by(scenario: &str) -> Option<&'static Row> {
    LIMITS.iter().find(|row| row.scenario == scenario)
}
