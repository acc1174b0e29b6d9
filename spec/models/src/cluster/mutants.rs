//! Replication bugs that the model must detect.

use super::rules::{Rules, UnknownOutcome};
use crate::journal::{FetchRule, ResponseRule};
use fencepost_spec::properties::Id::{self, *};

/// A bug injected into the rules of replication.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its ID.
    pub id: &'static str,
    /// The bug, in one sentence.
    pub description: &'static str,
    /// Public reports of similar bugs.
    pub references: &'static [&'static str],
    /// The scenario that kills it, under both TV1 and TV2.
    pub scenario: &'static str,
    /// A property that it violates there.
    pub violates: Id,
    pub(super) edit: fn(&mut Rules),
}

/// Every mutant.
pub const MUTANTS: &[Mutant] = &[
    Mutant {
        id: "R01",
        description: "A new leader serves before it has committed an entry of its term.",
        references: &["Redpanda #5025"],
        scenario: "cluster-elections",
        violates: S1,
        edit: |r| r.load_after_term_commit = false,
    },
    Mutant {
        id: "R02",
        description: "The leader acknowledges a request before a majority has its records.",
        references: &["Redpanda #6018"],
        scenario: "cluster-elections",
        violates: S1,
        edit: |r| r.journal.answers = ResponseRule::Nothing,
    },
    Mutant {
        id: "R03",
        description: "A resigning leader fails a pending EndTxn with a definite error, although its successor may commit it.",
        references: &["Redpanda #3616"],
        scenario: "cluster-elections",
        violates: S7,
        edit: |r| r.unknown_outcome = UnknownOutcome::RejectEndTxn,
    },
    Mutant {
        id: "R04",
        description: "A resigning leader acknowledges a Produce whose outcome is unknown.",
        references: &["Jepsen: Bufstream 0.1.0"],
        scenario: "cluster-elections",
        violates: S1,
        edit: |r| r.unknown_outcome = UnknownOutcome::AcknowledgeProduce,
    },
    Mutant {
        id: "R05",
        description: "A new leader does not restore the sequence numbers that deduplicate retries.",
        references: &["Redpanda #3039"],
        scenario: "cluster-elections",
        violates: S6,
        edit: |r| r.load_restores_sequences = false,
    },
    Mutant {
        id: "R06",
        description: "A new leader computes the last stable offset before it has applied all committed records.",
        references: &["Redpanda #10671"],
        scenario: "cluster-consumer",
        violates: S10,
        edit: |r| r.load_after_apply = false,
    },
    Mutant {
        id: "R07",
        description: "A leader reloads its coordinator on a second notification for the same term.",
        references: &["Redpanda #10669"],
        scenario: "cluster-rejected-proposal",
        violates: S9,
        edit: |r| r.load_once_per_term = false,
    },
    Mutant {
        id: "R08",
        description: "A snapshot omits open transactions.",
        references: &["Redpanda #30003"],
        scenario: "cluster-snapshot",
        violates: S11,
        edit: |r| r.journal.protocol.storage.snapshot_open_txns = false,
    },
    Mutant {
        id: "R09",
        description: "A replica appends a snapshot to its stale log and misses an abort marker that compaction removed.",
        references: &[],
        scenario: "cluster-snapshot",
        violates: S2,
        edit: |r| r.snapshot_replaces_logs = false,
    },
    Mutant {
        id: "R10",
        description: "A replica that lost acknowledged entries, unsynced or corrupt, helps elect a leader that lacks them.",
        references: &["Jepsen: NATS 2.12.1"],
        scenario: "cluster-elections",
        violates: S1,
        edit: |r| r.election_keeps_committed = false,
    },
    Mutant {
        id: "R11",
        description: "A new leader does not complete prepared transactions, so consumers stall.",
        references: &["Jepsen: Bufstream 0.1.0"],
        scenario: "cluster-elections",
        violates: L2,
        edit: |r| r.journal.protocol.log.resume_prepared = false,
    },
    Mutant {
        id: "R12",
        description: "The leader ignores a rejected proposal, which leaves a hole in the log.",
        references: &[],
        scenario: "cluster-rejected-proposal",
        violates: S1,
        edit: |r| r.retry_rejected_proposals = false,
    },
    Mutant {
        id: "R13",
        description: "A leader rejects a request without confirming that it still leads, as Kafka's coordinator does.",
        references: &[],
        scenario: "cluster-stale-leader",
        violates: S7,
        edit: |r| r.confirm_rejections = false,
    },
    Mutant {
        id: "R14",
        description: "A leader responds to OffsetFetch without confirming that it still leads.",
        references: &[],
        scenario: "cluster-offsets",
        violates: S6,
        edit: |r| r.confirm_reads = false,
    },
    Mutant {
        id: "R15",
        description: "A replica applies uncommitted records to its segments, where they survive truncation.",
        references: &[],
        scenario: "cluster-re-election",
        violates: S1,
        edit: |r| r.apply_only_committed = false,
    },
    Mutant {
        id: "R16",
        description: "A replica forgets its vote, so the deposed leader still reaches a quorum.",
        references: &[],
        scenario: "cluster-stale-leader",
        violates: S1,
        edit: |r| r.deposed_has_no_quorum = false,
    },
    Mutant {
        id: "R17",
        description: "A re-elected leader resumes its earlier term's coordinator state.",
        references: &["KAFKA-9307"],
        scenario: "cluster-re-election",
        violates: S9,
        edit: |r| r.resignation_drops_state = false,
    },
    Mutant {
        id: "R18",
        description: "Fetch returns records whose marker is not committed.",
        references: &[],
        scenario: "cluster-consumer",
        violates: S10,
        edit: |r| r.journal.fetches = FetchRule::Nothing,
    },
];
