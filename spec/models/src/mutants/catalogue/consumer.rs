//! Mutants of the consumer.

use super::super::plan::killed;
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M93A: Mutant = Mutant {
    id: "M93a",
    bug: "B93",
    description: "The consumer ignores the aborted transactions of a response.",
    edit: |r| r.consumer.filters_aborted = false,
    plans: &[
        killed(Tv1, "reader-once", S2),
        killed(Tv2, "reader-once", S2),
    ],
};

pub(super) const M93B: Mutant = Mutant {
    id: "M93b",
    bug: "B94",
    description: "The consumer takes a commit marker for the end of its producer's next aborted transaction.",
    edit: |r| r.consumer.commit_marker_ends_no_abort = false,
    plans: &[
        killed(Tv1, "reader-seek", S2),
        killed(Tv2, "reader-seek", S2),
    ],
};

pub(super) const M93C: Mutant = Mutant {
    id: "M93c",
    bug: "B95",
    description: "The consumer takes the abort marker of an empty transaction for the end of its producer's next aborted one.",
    edit: |r| r.consumer.unlisted_marker_ends_no_abort = false,
    plans: &[
        killed(Tv1, "reader-empty-abort", S2),
        killed(Tv2, "reader-empty-abort", S2),
    ],
};

pub(super) const M93D: Mutant = Mutant {
    id: "M93d",
    bug: "B96",
    description: "The consumer throws an exception at the abort marker of an empty transaction.",
    edit: |r| r.consumer.accepts_unlisted_marker = false,
    plans: &[
        killed(Tv1, "reader-empty-abort", L5),
        killed(Tv2, "reader-empty-abort", L5),
    ],
};

pub(super) const M92: Mutant = Mutant {
    id: "M92",
    bug: "B92",
    description: "The consumer's position does not pass a response that has nothing to deliver.",
    edit: |r| r.consumer.position_passes_filtered = false,
    plans: &[
        killed(Tv1, "reader-once", L5),
        killed(Tv2, "reader-once", L5),
    ],
};

pub(super) const M86: Mutant = Mutant {
    id: "M86",
    bug: "B86",
    description: "The consumer keeps its fetch in progress when it rewinds to the committed offset.",
    edit: |r| r.consumer.seek_discards_fetch = false,
    plans: &[killed(Tv1, "poll", S6), killed(Tv2, "poll", S6)],
};

pub(super) const X16: Mutant = Mutant {
    id: "X16",
    bug: "-",
    description: "The consumer keeps its aborted transactions after a seek.",
    edit: |r| r.consumer.rebuilds_filter = false,
    plans: &[
        killed(Tv1, "reader-seek", S1),
        killed(Tv2, "reader-seek", S1),
    ],
};
