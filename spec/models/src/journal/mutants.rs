//! Mutants of the journal: named edits of its rules, each checked in the scenarios of its plans.

use super::{FetchRule, ProducerIdRule, ResponseRule, Rules};
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::scenario::RuleSet::{self, *};

/// An edit of the correct rules.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its id.
    pub id: &'static str,
    /// The bug, in one sentence.
    pub description: &'static str,
    /// The edit.
    pub edit: fn(&mut Rules),
    /// The checks to run, with their expected results.
    pub plans: &'static [Plan],
}

/// One check of a mutant.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// The scenario.
    pub scenario: &'static str,
    /// The rule set.
    pub rules: RuleSet,
    /// The expected result.
    pub expect: Expect,
}

/// The expected result of a check.
#[derive(Clone, Copy, Debug)]
pub enum Expect {
    /// The mutant violates this property, which holds under the correct rules.
    Killed(Id),
    /// No new violation, because another guard masks the bug. Disabling that guard too violates a property.
    Equivalent {
        /// The guard that masks it.
        masked_by: &'static str,
        /// Disables that guard.
        guard_off: fn(&mut Rules),
        /// The property that the two edits violate together.
        pair_breaks: Id,
    },
}

const fn killed(scenario: &'static str, rules: RuleSet, id: Id) -> Plan {
    Plan {
        scenario,
        rules,
        expect: Expect::Killed(id),
    }
}

/// No violation while responses wait for the journal; `pair_breaks` is violated if they do not.
const fn masked(
    scenario: &'static str,
    rules: RuleSet,
    masked_by: &'static str,
    pair_breaks: Id,
) -> Plan {
    Plan {
        scenario,
        rules,
        expect: Expect::Equivalent {
            masked_by,
            guard_off: |r| r.answers = ResponseRule::Nothing,
            pair_breaks,
        },
    }
}

/// The mutant of this id.
pub fn find(id: &str) -> Option<&'static Mutant> {
    MUTANTS.iter().find(|m| m.id.eq_ignore_ascii_case(id))
}

const BLOCK_IS_BEFORE: &str =
    "the InitProducerId response waits for all earlier records, including the block";
const REGISTERED_BEFORE: &str =
    "the AddPartitionsToTxn response waits until the Ongoing record is durable";

/// Every mutant.
pub const MUTANTS: &[Mutant] = &[
    Mutant {
        id: "J01",
        description: "A response is sent before its journal records are durable.",
        edit: |r| r.answers = ResponseRule::Nothing,
        plans: &[
            killed("power-cut", Tv1, S1),
            killed("power-cut", Tv2, S1),
            killed("power-cut-zombie", Tv1, S8),
            killed("power-cut-zombie", Tv2, S8),
        ],
    },
    Mutant {
        id: "J02",
        description: "An error response is sent before the state that justifies it is durable.",
        edit: |r| r.refusals = ResponseRule::Nothing,
        plans: &[
            killed("power-cut-timer", Tv1, S7),
            killed("power-cut-timer", Tv2, S7),
        ],
    },
    Mutant {
        id: "J03",
        description: "A response waits only for its own request's records, so a retry that appends nothing is acknowledged too early.",
        edit: |r| {
            r.answers = ResponseRule::OwnRecord;
            r.produce = ResponseRule::OwnRecord;
        },
        plans: &[
            killed("power-cut-retry", Tv1, S1),
            killed("power-cut-retry", Tv2, S1),
        ],
    },
    Mutant {
        id: "J04",
        description: "A read_committed Fetch returns records whose marker is not durable.",
        edit: |r| r.fetches = FetchRule::Nothing,
        plans: &[
            killed("power-cut-reader", Tv1, S10),
            killed("power-cut-reader", Tv2, S10),
        ],
    },
    Mutant {
        id: "J05",
        description: "A Fetch waits for the records that it returns, but not for the later marker that made them stable.",
        edit: |r| r.fetches = FetchRule::LastReturned,
        plans: &[
            killed("power-cut-reader", Tv1, S10),
            killed("power-cut-reader", Tv2, S10),
        ],
    },
    Mutant {
        id: "J06",
        description: "Produce is acknowledged before fsync, so EndTxn can commit a transaction that has lost batches.",
        edit: |r| r.produce = ResponseRule::Nothing,
        plans: &[killed("power-cut", Tv1, S1), killed("power-cut", Tv2, S1)],
    },
    Mutant {
        id: "J07",
        description: "Produce is acknowledged before fsync and recovery aborts open transactions, but it misses one whose Ongoing record was lost.",
        edit: |r| {
            r.produce = ResponseRule::Nothing;
            r.start_aborts_open = true;
        },
        plans: &[
            masked("power-cut-timer", Tv1, REGISTERED_BEFORE, S1),
            killed("power-cut-timer", Tv2, S1),
        ],
    },
    Mutant {
        id: "J08",
        description: "Recovery does not resend the markers of prepared transactions.",
        edit: |r| r.protocol.log.resume_prepared = false,
        plans: &[
            killed("power-cut", Tv1, L2),
            killed("power-cut", Tv2, L2),
            killed("power-cut-offsets", Tv1, L3),
            killed("power-cut-offsets", Tv2, L3),
        ],
    },
    Mutant {
        id: "J09",
        description: "Producer IDs are issued before their block is in the journal.",
        edit: |r| r.producer_ids = ProducerIdRule::Unrecorded,
        plans: &[
            killed("power-cut-producer-ids", Tv1, S8),
            killed("power-cut-producer-ids", Tv2, S8),
        ],
    },
    Mutant {
        id: "J10",
        description: "Producer IDs are issued before their block is durable.",
        edit: |r| r.producer_ids = ProducerIdRule::Recorded,
        plans: &[
            masked("power-cut-producer-ids", Tv1, BLOCK_IS_BEFORE, S8),
            masked("power-cut-producer-ids", Tv2, BLOCK_IS_BEFORE, S8),
            killed("fsync-never-producer-ids", Tv1, S8),
            killed("fsync-never-producer-ids", Tv2, S8),
        ],
    },
    Mutant {
        id: "J11",
        description: "Recovery after a kill does not fsync the journal, and treats records in the page cache as durable.",
        edit: |r| r.flush_before_recovery = false,
        plans: &[killed("kill", Tv1, S1), killed("kill", Tv2, S1)],
    },
];
