//! Mutants of the group coordinator: pending transactional offsets and the validation of their committer.

use super::super::plan::{equivalent, killed};
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M23A: Mutant = Mutant {
    id: "M23a",
    bug: "B23",
    description: "A marker is acknowledged before its offsets are applied.",
    edit: |r| r.group.ack_after_apply = false,
    plans: &[
        killed(Tv1, "offsets-late", S1),
        killed(Tv2, "offsets-late", S1),
    ],
};

pub(super) const M23B: Mutant = Mutant {
    id: "M23b",
    bug: "B23",
    description: "Pending offsets are keyed by producer ID and epoch instead of producer ID alone.",
    edit: |r| r.group.staged_by_producer_id = false,
    plans: &[
        equivalent(
            Tv1,
            "offsets-late",
            S1,
            "a marker is acknowledged only once its offsets are applied",
            |r| r.group.ack_after_apply = false,
        ),
        equivalent(
            Tv2,
            "offsets-late",
            S1,
            "a marker is acknowledged only once its offsets are applied",
            |r| r.group.ack_after_apply = false,
        ),
    ],
};

pub(super) const M24A: Mutant = Mutant {
    id: "M24a",
    bug: "B24",
    description: "TxnOffsetCommit is not verified with the transaction coordinator.",
    edit: |r| r.group.verify_staging = false,
    plans: &[
        killed(Tv1, "offsets-late", L3),
        killed(Tv2, "offsets-late", L3),
        killed(Tv1, "offsets-late", S2),
    ],
};

pub(super) const M24B: Mutant = Mutant {
    id: "M24b",
    bug: "B24",
    description: "TxnOffsetCommit is validated before verification instead of at append.",
    edit: |r| {
        r.group.staging_atomic = false;
    },
    plans: &[
        killed(Tv1, "offsets-late", L3),
        killed(Tv2, "offsets-late", L3),
        killed(Tv1, "offsets-late", S2),
        killed(Tv2, "offsets-late", S2),
    ],
};

pub(super) const M24C: Mutant = Mutant {
    id: "M24c",
    bug: "B24",
    description: "TxnOffsetCommit does not check the producer epoch.",
    edit: |r| r.group.staging_checks_epoch = false,
    plans: &[
        killed(Tv1, "offsets-late", S7),
        killed(Tv2, "offsets-late", S7),
        killed(Tv1, "zombie-unverified", S5),
        killed(Tv1, "timer-unverified", L3),
    ],
};

pub(super) const M25: Mutant = Mutant {
    id: "M25",
    bug: "B25",
    description: "OffsetFetch does not wait for pending offsets.",
    edit: |r| r.group.fetch_waits_for_staged = false,
    plans: &[
        killed(Tv1, "rebalance", S6),
        killed(Tv2, "rebalance", S6),
        killed(Tv2, "inputs", S17),
    ],
};

pub(super) const M26: Mutant = Mutant {
    id: "M26",
    bug: "B26",
    description: "TxnOffsetCommit does not check the generation.",
    edit: |r| r.group.check_generation = false,
    plans: &[killed(Tv1, "rebalance", S6), killed(Tv2, "rebalance", S6)],
};

pub(super) const M28: Mutant = Mutant {
    id: "M28",
    bug: "B28",
    description: "A rebalancing group acknowledges a marker but ignores it.",
    edit: |r| r.group.marker_in_any_state = false,
    plans: &[killed(Tv1, "rebalance", S1), killed(Tv2, "rebalance", S1)],
};

pub(super) const M68: Mutant = Mutant {
    id: "M68",
    bug: "B68",
    description: "A group's offsets expire while transactional offsets are pending.",
    edit: |r| r.group.staged_pin_group = false,
    plans: &[
        killed(Tv1, "offsets-only", S1),
        killed(Tv2, "offsets-only", S1),
    ],
};

pub(super) const M70B: Mutant = Mutant {
    id: "M70b",
    bug: "B70",
    description: "The group coordinator serves requests while loading.",
    edit: |r| r.group.serve_after_load = false,
    plans: &[
        killed(Tv1, "offsets-restart", S6),
        killed(Tv2, "offsets-restart", S6),
    ],
};

pub(super) const X14: Mutant = Mutant {
    id: "X14",
    bug: "-",
    description: "TxnOffsetCommit does not check the member ID.",
    edit: |r| r.group.check_member = false,
    plans: &[
        equivalent(
            Tv1,
            "member-expiry",
            S6,
            "reassigning the partition bumps the generation",
            |r| r.group.check_generation = false,
        ),
        equivalent(
            Tv2,
            "member-expiry",
            S6,
            "reassigning the partition bumps the generation",
            |r| r.group.check_generation = false,
        ),
    ],
};

pub(super) const X15: Mutant = Mutant {
    id: "X15",
    bug: "-",
    description: "TxnOffsetCommit does not check the group instance ID.",
    edit: |r| r.group.check_instance = false,
    plans: &[
        equivalent(
            Tv1,
            "static-member",
            S6,
            "a replaced static member loses its member ID",
            |r| r.group.check_member = false,
        ),
        equivalent(
            Tv2,
            "static-member",
            S6,
            "a replaced static member loses its member ID",
            |r| r.group.check_member = false,
        ),
    ],
};

pub(super) const X17: Mutant = Mutant {
    id: "X17",
    bug: "-",
    description: "A commit marker overwrites an offset that another transaction wrote later.",
    edit: |r| r.group.offsets_in_log_order = false,
    plans: &[
        killed(Tv1, "offsets-two-writers", S17),
        killed(Tv2, "offsets-two-writers", S17),
    ],
};
