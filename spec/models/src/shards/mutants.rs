//! For each rule of the design, the bug that breaks it.

use super::rules::Rules;
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::scenario::RuleSet::{self, *};

/// A bug injected into the rules of the shards.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its ID.
    pub id: &'static str,
    /// The bug, in one sentence.
    pub description: &'static str,
    /// The scenario that kills it.
    pub scenario: &'static str,
    /// The rule sets under which it does.
    pub rules: &'static [RuleSet],
    /// A property that it violates there.
    pub violates: Id,
    pub(super) edit: fn(&mut Rules),
}

/// Every mutant.
pub const MUTANTS: &[Mutant] = &[
    Mutant {
        id: "H01",
        description: "A marker leaves before its prepare record is committed.",
        scenario: "shards-elections",
        rules: &[Tv1, Tv2],
        violates: S3,
        edit: |r| r.gate_markers = false,
    },
    Mutant {
        id: "H02",
        description: "A marker is acknowledged before it is committed.",
        scenario: "shards-elections",
        rules: &[Tv1, Tv2],
        violates: L1,
        edit: |r| r.gate_marker_responses = false,
    },
    Mutant {
        id: "H03",
        description: "A verification succeeds before the record that adds the partition is committed.",
        scenario: "shards-elections",
        rules: &[Tv2],
        violates: L1,
        edit: |r| r.gate_verifications = false,
    },
    Mutant {
        id: "H04",
        description: "A verification is rejected because of a record that is not committed.",
        scenario: "shards-elections",
        rules: &[Tv1, Tv2],
        violates: S7,
        edit: |r| r.gate_rejections = false,
    },
    Mutant {
        id: "H05",
        description: "A shard handles the other's messages in any order.",
        scenario: "shards-network",
        rules: &[Tv1],
        violates: S4,
        edit: |r| r.ordered_streams = false,
    },
    Mutant {
        id: "H06",
        description: "A leader accepts a verification response that was meant for its predecessor.",
        scenario: "shards-pipeline",
        rules: &[Tv2],
        violates: L1,
        edit: |r| r.check_term = false,
    },
    Mutant {
        id: "H07",
        description: "A verification that waits for a marker's acknowledgement blocks the stream that carries it.",
        scenario: "shards-network",
        rules: &[Tv2],
        violates: L2,
        edit: |r| r.hold_verifications = false,
    },
    Mutant {
        id: "H08",
        description: "The coordinator verifies a partition that its metadata does not have yet.",
        scenario: "shards-topic-leaves",
        rules: &[Tv1, Tv2],
        violates: S2,
        edit: |r| r.verification_awaits_metadata = false,
    },
    Mutant {
        id: "H09",
        description: "A marker that times out is dropped, as if its topic were deleted.",
        scenario: "shards-elections",
        rules: &[Tv1, Tv2],
        violates: L1,
        edit: |r| r.resend_markers = false,
    },
    Mutant {
        id: "H10",
        description: "A partition keeps Kafka's verification guard, which a resent marker clears after its first copy has completed the transaction.",
        scenario: "shards-network",
        rules: &[Tv1],
        violates: S7,
        edit: |r| {
            r.protocol.produce.compare_guard = true;
            // Either rule alone is enough in these scenarios.
            r.ignore_late_responses = false;
        },
    },
    Mutant {
        id: "H11",
        description: "A shard that has started serves clients before it has the controller's metadata, and appends a record to a deleted topic.",
        scenario: "shards-restart",
        rules: &[Tv1, Tv2],
        violates: S1,
        edit: |r| r.hold_after_start = false,
    },
    Mutant {
        id: "H12",
        description: "A recovered coordinator serves requests before it has removed its transactional IDs.",
        scenario: "shards-recovery-zombie",
        rules: &[Tv2],
        violates: S8,
        edit: |r| r.hold_while_fencing = false,
    },
    Mutant {
        id: "H13",
        description: "A recovered coordinator waits for a marker that later transactions have made outdated.",
        scenario: "shards-recovery",
        rules: &[Tv2],
        violates: L2,
        edit: |r| r.skip_fenced_markers = false,
    },
    Mutant {
        id: "H14",
        description: "After a recovery, a partition keeps a transaction open that no coordinator knows.",
        scenario: "shards-recovery",
        rules: &[Tv1, Tv2],
        violates: L1,
        edit: |r| r.abort_orphans = false,
    },
    Mutant {
        id: "H15",
        description: "A later transaction's marker commits the records that were undecided in a backup.",
        scenario: "shards-recovery",
        rules: &[Tv2],
        violates: S2,
        edit: |r| r.check_restored_epoch = false,
    },
    Mutant {
        id: "H16",
        description: "A group coordinator that is recovered from a backup keeps an offset from before a truncation, and skips the records that now lie below it.",
        scenario: "shards-recovery-offsets",
        rules: &[Tv1, Tv2],
        violates: S6,
        edit: |r| r.repeat_truncations = false,
    },
    Mutant {
        id: "H17",
        description: "A committed offset survives a recovery that replaces its log with a longer one.",
        scenario: "shards-recovery-offsets",
        rules: &[Tv1, Tv2],
        violates: S6,
        edit: |r| r.compare_truncations = false,
    },
    Mutant {
        id: "H18",
        description: "A consumer that runs through a recovery commits its position in the lost records.",
        scenario: "shards-recovery-offsets",
        rules: &[Tv1, Tv2],
        violates: S6,
        edit: |r| r.remove_members = false,
    },
    Mutant {
        id: "H19",
        description: "A group skips a transaction that one recovery has aborted, and that the next one's backup has committed.",
        scenario: "shards-recovery-aborts",
        rules: &[Tv1, Tv2],
        violates: S6,
        edit: |r| r.reread_reverted_aborts = false,
    },
    Mutant {
        id: "H20",
        description: "A group skips a transaction that its coordinator's recovery has aborted, and that backups with its marker in flight then commit.",
        scenario: "shards-recovery-aborts",
        rules: &[Tv1, Tv2],
        violates: S6,
        edit: |r| r.reread_open_transactions = false,
    },
    Mutant {
        id: "H21",
        description: "A backup releases one shard before the other holds.",
        scenario: "shards-backup-offsets",
        rules: &[Tv1, Tv2],
        violates: S3,
        edit: |r| r.release_after_all_hold = false,
    },
    Mutant {
        id: "H22",
        description: "A backup keeps a position although its hold has expired, or has ended with an election.",
        scenario: "shards-backup",
        rules: &[Tv1, Tv2],
        violates: S3,
        edit: |r| r.discard_interrupted_backup = false,
    },
    Mutant {
        id: "H23",
        description: "The controller reuses a topic's name at once, and a shard that has missed the deletion appends a record to the old topic.",
        scenario: "shards-topic-recreated",
        rules: &[Tv1, Tv2],
        violates: S1,
        edit: |r| r.reuse_awaits_shards = false,
    },
    Mutant {
        id: "H24",
        description: "A shard acknowledges a topic's deletion before it is committed, and its next leader appends a record to that topic.",
        scenario: "shards-topic-recreated",
        rules: &[Tv1, Tv2],
        violates: S1,
        edit: |r| r.gate_metadata_responses = false,
    },
];
