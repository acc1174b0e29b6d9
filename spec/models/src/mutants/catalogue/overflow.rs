//! Mutants of PrevProducerId and NextProducerId.

use super::super::plan::killed;
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M19E: Mutant = Mutant {
    id: "M19e",
    bug: "-",
    description: "EndTxn ignores PrevProducerId, so it rejects a retry after an epoch overflow.",
    edit: |r| r.overflow.retry_by_prev_producer_id = false,
    plans: &[killed(Tv2, "rotation", S7)],
};

pub(super) const M19F: Mutant = Mutant {
    id: "M19f",
    bug: "B19b",
    description: "The transaction log omits PrevProducerId (PreviousProducerId) at an epoch overflow.",
    edit: |r| r.overflow.log_prev_producer_id = false,
    plans: &[killed(Tv2, "rotation-restart", S7)],
};

pub(super) const M19G: Mutant = Mutant {
    id: "M19g",
    bug: "-",
    description: "At an epoch overflow, NextProducerId replaces the producer ID before the markers are written.",
    edit: |r| r.overflow.defer_next_producer_id = false,
    plans: &[killed(Tv2, "rotation", S1), killed(Tv2, "rotation", L1)],
};

pub(super) const M19H: Mutant = Mutant {
    id: "M19h",
    bug: "B19b",
    description: "The transaction log omits NextProducerId at an epoch overflow.",
    edit: |r| r.overflow.log_next_producer_id = false,
    plans: &[killed(Tv2, "rotation-restart", S14)],
};
