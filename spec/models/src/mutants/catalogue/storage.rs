//! Mutants of partition storage: snapshots, expiry and compaction.

use super::super::plan::{equivalent, killed};
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M32B: Mutant = Mutant {
    id: "M32b",
    bug: "B32",
    description: "A partition expires a producer whose old markers may still arrive.",
    edit: |r| r.storage.evict_only_when_quiet = false,
    plans: &[
        killed(Tv1, "eviction", S4),
        equivalent(
            Tv2,
            "eviction",
            S4,
            "a marker must carry a higher epoch than the records of its transaction",
            |r| {
                r.strict_marker_epoch = false;
                r.produce.check_coordinator_epoch = false;
            },
        ),
    ],
};

pub(super) const M35A: Mutant = Mutant {
    id: "M35a",
    bug: "B35",
    description: "A producer snapshot omits open transactions.",
    edit: |r| r.storage.snapshot_open_txns = false,
    plans: &[killed(Tv1, "storage", S9), killed(Tv2, "storage", S9)],
};

pub(super) const M35B: Mutant = Mutant {
    id: "M35b",
    bug: "B35",
    description: "A producer snapshot includes state from beyond its offset.",
    edit: |r| r.storage.snapshot_at_its_offset = false,
    plans: &[killed(Tv1, "storage", S9), killed(Tv2, "storage", S9)],
};

pub(super) const M39A: Mutant = Mutant {
    id: "M39a",
    bug: "B39",
    description: "Compaction drops a marker before its data.",
    edit: |r| r.storage.compact_data_first = false,
    plans: &[
        killed(Tv1, "compaction", S11),
        killed(Tv2, "compaction", S11),
    ],
};
