//! Mutants of Fetch.

use super::super::plan::killed;
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M36A: Mutant = Mutant {
    id: "M36a",
    bug: "B36",
    description: "A fetch reads the high watermark twice.",
    edit: |r| r.fetch.single_bound = false,
    plans: &[killed(Tv1, "reader", S2), killed(Tv2, "reader", S2)],
};

pub(super) const M36B: Mutant = Mutant {
    id: "M36b",
    bug: "B36",
    description: "The last stable offset advances past records that are not yet applied to the producer state.",
    edit: |r| r.fetch.bound_by_applied = false,
    plans: &[
        killed(Tv1, "reader-fail-over", S2),
        killed(Tv2, "reader-fail-over", S2),
    ],
};

pub(super) const M36C: Mutant = Mutant {
    id: "M36c",
    bug: "B36",
    description: "The record at the last stable offset is readable.",
    edit: |r| r.fetch.bound_exclusive = false,
    plans: &[killed(Tv1, "reader", S2), killed(Tv2, "reader", S2)],
};

pub(super) const M36D: Mutant = Mutant {
    id: "M36d",
    bug: "B36",
    description: "read_committed is bounded by the high watermark.",
    edit: |r| r.fetch.bound_by_lso = false,
    plans: &[killed(Tv1, "reader", S2), killed(Tv2, "reader", S2)],
};

pub(super) const M36E: Mutant = Mutant {
    id: "M36e",
    bug: "B36",
    description: "A new leader serves fetches before it has recovered.",
    edit: |r| r.fetch.serve_after_recovery = false,
    plans: &[
        killed(Tv1, "reader-fail-over", S2),
        killed(Tv2, "reader-fail-over", S2),
    ],
};

pub(super) const M37A: Mutant = Mutant {
    id: "M37a",
    bug: "B37",
    description: "A delayed fetch omits the aborted transactions.",
    edit: |r| r.fetch.aborted_list_when_delayed = false,
    plans: &[killed(Tv1, "reader", S2), killed(Tv2, "reader", S2)],
};

pub(super) const M37B: Mutant = Mutant {
    id: "M37b",
    bug: "B37",
    description: "The aborted transactions cover only part of the fetched range.",
    edit: |r| r.fetch.aborted_list_full_range = false,
    plans: &[killed(Tv1, "reader", S2), killed(Tv2, "reader", S2)],
};

pub(super) const X10: Mutant = Mutant {
    id: "X10",
    bug: "B36",
    description: "A fetch is bounded by the log end offset instead of the high watermark.",
    edit: |r| r.fetch.bound_by_high_watermark = false,
    plans: &[
        killed(Tv1, "reader-fail-over", S10),
        killed(Tv2, "reader-fail-over", S10),
    ],
};

pub(super) const M37C: Mutant = Mutant {
    id: "M37c",
    bug: "B37",
    description: "The aborted transactions omit one that began before the fetch offset.",
    edit: |r| r.fetch.aborted_list_has_earlier = false,
    plans: &[
        killed(Tv1, "reader-interleaved", S2),
        killed(Tv2, "reader-interleaved", S2),
    ],
};
