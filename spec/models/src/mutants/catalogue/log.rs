//! Mutants of the coordinator's log, loading, clock and timer.

use super::super::plan::killed;
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M08: Mutant = Mutant {
    id: "M08",
    bug: "B08",
    description: "A timeout aborts without bumping the epoch.",
    edit: |r| r.log.timer_bumps_epoch = false,
    plans: &[
        killed(Tv1, "late", S1),
        killed(Tv2, "timer", L2),
        killed(Tv1, "late", S3),
        killed(Tv2, "timer", S3),
        killed(Tv1, "timer-unverified", L1),
    ],
};

pub(super) const M13A: Mutant = Mutant {
    id: "M13a",
    bug: "B13",
    description: "A failed append leaves the transition pending.",
    edit: |r| r.log.failure_clears_pending = false,
    plans: &[
        killed(Tv1, "failed-append", L2),
        killed(Tv2, "failed-append", L2),
    ],
};

pub(super) const M13B: Mutant = Mutant {
    id: "M13b",
    bug: "B13",
    description: "The pending transition is cleared while the completion append is retried.",
    edit: |r| r.log.completion_stays_pending = false,
    plans: &[
        killed(Tv1, "failed-append", S9),
        killed(Tv2, "failed-append", S9),
        killed(Tv1, "failed-append", S15),
        killed(Tv2, "failed-append", S15),
    ],
};

pub(super) const M57: Mutant = Mutant {
    id: "M57",
    bug: "B57",
    description: "A re-elected coordinator keeps its old cache.",
    edit: |r| r.log.load_replaces_cache = false,
    plans: &[
        killed(Tv1, "re-election", S9),
        killed(Tv2, "re-election", S9),
    ],
};

pub(super) const M60: Mutant = Mutant {
    id: "M60",
    bug: "B60",
    description: "A transition stalls if the clock steps back.",
    edit: |r| r.log.tolerate_clock_back = false,
    plans: &[
        killed(Tv1, "clock", L2),
        killed(Tv2, "clock", L2),
        killed(Tv1, "clock", S15),
        killed(Tv2, "clock", S15),
    ],
};

pub(super) const M70: Mutant = Mutant {
    id: "M70",
    bug: "B70",
    description: "The transaction coordinator serves requests while loading.",
    edit: |r| r.log.serve_only_after_load = false,
    plans: &[
        killed(Tv1, "re-election", S9),
        killed(Tv2, "re-election", S9),
    ],
};

pub(super) const M85: Mutant = Mutant {
    id: "M85",
    bug: "B85",
    description: "A new coordinator does not resume transactions in PrepareCommit or PrepareAbort.",
    edit: |r| r.log.resume_prepared = false,
    plans: &[
        killed(Tv1, "election", L2),
        killed(Tv2, "election", L2),
        killed(Tv1, "offsets-election", S1),
    ],
};

pub(super) const X13: Mutant = Mutant {
    id: "X13",
    bug: "-",
    description: "Two-phase transactions time out.",
    edit: |r| r.log.timer_skips_2pc = false,
    plans: &[
        killed(Tv2, "two-phase", S13),
        killed(Tv2, "two-phase-rotation", S16),
    ],
};

pub(super) const M08_M05: Mutant = Mutant {
    id: "M08+M05",
    bug: "B08",
    description: "A timeout aborts without bumping the epoch, and a marker at the epoch of the open transaction is accepted.",
    edit: |r| {
        r.log.timer_bumps_epoch = false;
        r.strict_marker_epoch = false;
    },
    plans: &[killed(Tv2, "late", S1)],
};
