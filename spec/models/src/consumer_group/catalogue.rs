//! The scenarios of the consumer group model, with their known violations.

use super::PARTITIONS;
use fencepost_spec::properties::Id::{self, S6};
use fencepost_spec::scenario::RuleSet::{self, Tv1, Tv2};

/// The bounds of a search. Members join in any order, and may abort any number of transactions.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Scenario {
    /// The number of members.
    pub members: u8,
    /// The number of records in each partition.
    pub inputs: [u8; PARTITIONS],
    /// Whether the rebalance listener waits for the open transaction to end, as Kafka Streams does.
    pub ends_before_revoking: bool,
    pub(super) expiries: u8,
    pub(super) lost_heartbeats: u8,
}

/// A named scenario.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// What happens in it, which is also the cause of its known violations.
    pub description: &'static str,
    /// The rule sets that it runs under, each with its known violations.
    pub runs: &'static [(RuleSet, &'static [Id])],
    pub(super) scenario: Scenario,
}

impl Entry {
    /// The scenario with this name, in either letter case.
    pub fn find(name: &str) -> Option<&'static Self> {
        CATALOGUE
            .iter()
            .find(|it| it.name.eq_ignore_ascii_case(name))
    }

    /// The scenario that stands for it under `tv2-fixed`.
    #[doc(hidden)]
    pub fn fixed(&'static self) -> &'static Self {
        Self::find(&format!("{}{FIXED}", self.name)).unwrap_or(self)
    }

    pub(super) fn is_fixed(&self) -> bool {
        self.name.ends_with(FIXED)
    }
}

/// Ends the name of a scenario that has the fix.
const FIXED: &str = "-fixed";

const TWO_MEMBERS: Scenario = Scenario {
    members: 2,
    inputs: [0, 2],
    ends_before_revoking: true,
    expiries: 1,
    lost_heartbeats: 1,
};

const THREE_MEMBERS: Scenario = Scenario {
    members: 3,
    inputs: [1, 0],
    ends_before_revoking: true,
    expiries: 0,
    lost_heartbeats: 0,
};

const HOLDS: &[(RuleSet, &[Id])] = &[(Tv1, &[]), (Tv2, &[])];

/// Every scenario.
pub const CATALOGUE: &[Entry] = &[
    Entry {
        name: "consumer-zombie",
        description: "A KIP-848 member's session expires during a transaction, and a heartbeat response is lost.",
        runs: HOLDS,
        scenario: TWO_MEMBERS,
    },
    Entry {
        name: "consumer-revocation",
        description: "A KIP-848 member revokes a partition during a transaction, and may get it back.",
        runs: HOLDS,
        scenario: Scenario {
            inputs: [0, 1],
            ends_before_revoking: false,
            ..TWO_MEMBERS
        },
    },
    Entry {
        name: "consumer-scale-out",
        description: "Three KIP-848 members join in any order, and each ends its transaction before it revokes a partition.",
        runs: HOLDS,
        scenario: THREE_MEMBERS,
    },
    Entry {
        name: "consumer-two-revocations",
        description: "A KIP-848 member keeps its epoch between two revocations, so its open transaction can commit a partition that has moved.",
        runs: &[(Tv1, &[S6]), (Tv2, &[S6])],
        scenario: Scenario {
            ends_before_revoking: false,
            ..THREE_MEMBERS
        },
    },
    Entry {
        name: "consumer-two-revocations-fixed",
        description: "A KIP-848 member revokes twice during a transaction, and may commit only partitions that it holds until it reaches the group epoch.",
        runs: &[(Tv2, &[])],
        scenario: Scenario {
            ends_before_revoking: false,
            ..THREE_MEMBERS
        },
    },
];
