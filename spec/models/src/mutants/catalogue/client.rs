//! Mutants of the client.

use super::super::plan::killed;
use super::Mutant;
use fencepost_spec::properties::Id::*;
use fencepost_spec::scenario::RuleSet::*;

pub(super) const M22: Mutant = Mutant {
    id: "M22",
    bug: "B22",
    description: "The producer reinitializes after INVALID_PRODUCER_ID_MAPPING.",
    edit: |r| r.client.mapping_error_is_fatal = false,
    plans: &[killed(Tv1, "expired-id", S5), killed(Tv2, "expired-id", S5)],
};

pub(super) const M41A: Mutant = Mutant {
    id: "M41a",
    bug: "B41",
    description: "The producer renumbers in-flight batches that may have been written.",
    edit: |r| {
        r.client.drain_before_bump = false;
        r.client.error_latch = false;
    },
    plans: &[
        killed(Tv1, "idempotent-expiry", S6),
        killed(Tv2, "idempotent-expiry", S6),
    ],
};

pub(super) const M41B: Mutant = Mutant {
    id: "M41b",
    bug: "B41",
    description: "The producer bumps its epoch but resets the sequence of only one partition.",
    edit: |r| r.client.bump_resets_all_partitions = false,
    plans: &[killed(Tv1, "idempotent", S7), killed(Tv2, "idempotent", S7)],
};

pub(super) const M41C: Mutant = Mutant {
    id: "M41c",
    bug: "B41",
    description: "The producer keeps its epoch after a batch expires.",
    edit: |r| r.client.bump_after_give_up = false,
    plans: &[killed(Tv1, "late", S2)],
};

pub(super) const M42: Mutant = Mutant {
    id: "M42",
    bug: "B42",
    description: "The producer resets its sequence without bumping the epoch.",
    edit: |r| r.client.keeps_sequence = false,
    plans: &[killed(Tv1, "idempotent", S1), killed(Tv2, "idempotent", S1)],
};

pub(super) const M44: Mutant = Mutant {
    id: "M44",
    bug: "B44",
    description: "The producer commits although a send has failed.",
    edit: |r| r.client.error_latch = false,
    plans: &[killed(Tv1, "late", S1), killed(Tv2, "late", S1)],
};

pub(super) const M45A: Mutant = Mutant {
    id: "M45a",
    bug: "B45",
    description: "EndTxn does not wait for acknowledgements.",
    edit: |r| r.client.end_waits_for_acks = false,
    plans: &[
        killed(Tv1, "pipeline", S1),
        killed(Tv2, "pipeline", S1),
        killed(Tv1, "deleted-topic", L1),
    ],
};

pub(super) const M45B: Mutant = Mutant {
    id: "M45b",
    bug: "B45",
    description: "EndTxn is skipped while AddPartitionsToTxn is in flight.",
    edit: |r| r.client.end_waits_for_registration = false,
    plans: &[killed(Tv1, "smoke", S1)],
};

pub(super) const M45C: Mutant = Mutant {
    id: "M45c",
    bug: "-",
    description: "EndTxn overtakes the first batch of its transaction, as it can in kafka-clients 4.4.0.",
    edit: |r| r.client.end_waits_for_registration = false,
    plans: &[killed(Tv2, "smoke", S7)],
};

pub(super) const M46: Mutant = Mutant {
    id: "M46",
    bug: "B46",
    description: "A rejected EndTxn is reported as success.",
    edit: |r| r.client.reports_end_error = false,
    plans: &[killed(Tv1, "zombie", S1), killed(Tv2, "zombie", S1)],
};

pub(super) const M47: Mutant = Mutant {
    id: "M47",
    bug: "B47",
    description: "A non-transactional batch is accepted inside a transaction.",
    edit: |r| {
        r.client.batches_are_transactional = false;
        r.produce.refuse_plain_in_txn = false;
    },
    plans: &[killed(Tv1, "pipeline", S2), killed(Tv2, "pipeline", S2)],
};

pub(super) const M50: Mutant = Mutant {
    id: "M50",
    bug: "B50",
    description: "The producer switches to TV2 without an epoch bump.",
    edit: |r| r.client.bump_at_upgrade = false,
    plans: &[killed(Upgrade, "upgrade", S4)],
};
