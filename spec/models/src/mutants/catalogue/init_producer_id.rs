//! Mutants of InitProducerId, fencing and epoch exhaustion.

use super::super::plan::killed;
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::rules::EpochRule;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M07: Mutant = Mutant {
    id: "M07",
    bug: "B07",
    description: "A fencing abort does not bump the epoch.",
    edit: |r| {
        r.init.fence_bumps_epoch = false;
        r.verification = false;
    },
    plans: &[
        killed(Tv1, "zombie", S5),
        killed(Tv2, "zombie", S5),
        killed(Tv1, "zombie-unverified", S5),
    ],
};

pub(super) const M19A: Mutant = Mutant {
    id: "M19a",
    bug: "B19",
    description: "A timeout or a new instance bumps the epoch twice: once to fence, and once to abort.",
    edit: |r| r.init.fence_single_bump = false,
    plans: &[killed(Tv2, "exhaustion", S8), killed(Tv2, "exhaustion", L2)],
};

pub(super) const M19B: Mutant = Mutant {
    id: "M19b",
    bug: "B19",
    description: "A fencing abort at the last epoch does not rotate the producer ID.",
    edit: |r| r.init.fence_rotates = false,
    plans: &[
        killed(Tv2, "exhaustion", L4),
        killed(Tv2, "exhaustion", S14),
    ],
};

pub(super) const M20: Mutant = Mutant {
    id: "M20",
    bug: "B20",
    description: "Each fencing attempt whose append fails bumps the cached epoch again.",
    edit: |r| {
        r.init.remember_failed_fence = false;
        r.init.failed_fence_keeps_epoch = false;
    },
    plans: &[
        killed(Tv1, "failed-fence", S9),
        killed(Tv2, "failed-fence", S9),
    ],
};

pub(super) const M66B: Mutant = Mutant {
    id: "M66b",
    bug: "B66",
    description: "InitProducerId at the last epoch does not rotate the producer ID.",
    edit: |r| r.init.init_rotates = false,
    plans: &[
        killed(Tv1, "exhaustion", S14),
        killed(Tv2, "exhaustion", S14),
    ],
};

pub(super) const M14D_B51: Mutant = Mutant {
    id: "M14d+B51",
    bug: "B51",
    description: "The coordinator responds before logging, and EndTxn accepts an epoch above the stored one.",
    edit: |r| {
        r.init.answer_after_durable = false;
        r.add.answer_after_durable = false;
        r.end_txn.epoch_rule = EpochRule::AtLeast;
    },
    plans: &[killed(Tv1, "election", S2), killed(Tv2, "election", S2)],
};

pub(super) const M14D: Mutant = Mutant {
    id: "M14d",
    bug: "B14",
    description: "InitProducerId responds before its record is durable.",
    edit: |r| r.init.answer_after_durable = false,
    plans: &[killed(Tv1, "election", S5), killed(Tv2, "election", S8)],
};
