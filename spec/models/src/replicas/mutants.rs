//! Bugs in replication and compaction that the model must detect.

use super::rules::Rules;
use fencepost_spec::properties::Id::{self, *};

/// A bug injected into the rules of the replicas.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its ID.
    pub id: &'static str,
    /// The bug, in one sentence.
    pub description: &'static str,
    /// The scenario that kills it, under both TV1 and TV2.
    pub scenario: &'static str,
    /// A property that it violates there.
    pub violates: Id,
    pub(super) edit: fn(&mut Rules),
}

/// Every mutant.
pub const MUTANTS: &[Mutant] = &[
    Mutant {
        id: "I01",
        description: "The high watermark advances without waiting for the ISR.",
        scenario: "replicas-election",
        violates: S1,
        edit: |r| r.high_watermark_waits_for_isr = false,
    },
    Mutant {
        id: "I02",
        description: "A follower joins the ISR before it has reached the high watermark.",
        scenario: "replicas-election",
        violates: S1,
        edit: |r| r.join_at_high_watermark = false,
    },
    Mutant {
        id: "I03",
        description: "A former leader keeps the records that its successor lacks.",
        scenario: "replicas-truncation",
        violates: L1,
        edit: |r| r.followers_truncate = false,
    },
    Mutant {
        id: "I04",
        description: "A follower does not index aborted transactions.",
        scenario: "replicas-election",
        violates: S2,
        edit: |r| r.followers_index_aborts = false,
    },
    Mutant {
        id: "I05",
        description: "The cleaner lets a record of an open transaction overwrite a committed one.",
        scenario: "replicas-compaction-fixed",
        violates: S1,
        edit: |r| r.clean_below_last_stable_offset = false,
    },
    Mutant {
        id: "I06",
        description: "The cleaner retains a marker only until the ISR has it.",
        scenario: "replicas-compaction-fixed",
        violates: S2,
        edit: |r| r.cleaner_waits_outside_isr = false,
    },
    Mutant {
        id: "I07",
        description: "Only the leader's cleaner retains a marker until every replica has it.",
        scenario: "replicas-compaction-fixed",
        violates: S2,
        edit: |r| r.follower_cleaners_wait = false,
    },
    Mutant {
        id: "I08",
        description: "The cleaner waits for every replica to have a marker, but not a tombstone.",
        scenario: "replicas-tombstone-fixed",
        violates: S5,
        edit: |r| r.tombstones_wait = false,
    },
];
