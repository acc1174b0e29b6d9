//! The offsets model's scenarios, with their expected violations.

use super::mutants::Mutant;
use super::{Group, Rules, Scenario};
use fencepost_spec::properties::Id::{self, *};
use fencepost_spec::scenario::RuleSet::{self, *};
use fencepost_spec::types::TransactionVersion;

/// A scenario of the catalogue.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// Its name.
    pub name: &'static str,
    /// Its description.
    pub description: &'static str,
    /// The rule sets that it runs under, each with exactly its expected violations.
    pub runs: &'static [(RuleSet, &'static [Id])],
    /// The bounds.
    pub scenario: Scenario,
    /// Whether requests name topics by name alone, as before TxnOffsetCommit 6.
    pub by_name: bool,
}

impl Entry {
    /// The model under a rule set, optionally with a mutant.
    pub fn group(&self, rules: RuleSet, mutant: Option<&Mutant>) -> Group {
        let mut edited = Rules {
            topics_have_ids: !self.by_name,
            ..Rules::KAFKA
        };
        if let Some(mutant) = mutant {
            (mutant.edit)(&mut edited);
        }
        Group {
            scenario: self.scenario,
            rules: edited,
            version: match rules {
                Tv1 | Upgrade => TransactionVersion::Tv1,
                Tv2 => TransactionVersion::Tv2,
            },
        }
    }

    /// The known violations under an unmutated rule set.
    pub fn known_broken(&self, rules: RuleSet) -> &'static [Id] {
        let run = self.runs.iter().find(|(set, _)| *set == rules);
        run.map_or(&[], |(_, broken)| broken)
    }
}

/// The scenario of this name.
pub fn find(name: &str) -> Option<&'static Entry> {
    CATALOGUE.iter().find(|e| e.name.eq_ignore_ascii_case(name))
}

const ONE_TOPIC: Scenario = Scenario {
    topics: 1,
    inputs: 2,
    transactions: 4,
    plain_commits: 0,
    deletions: 0,
    refusals: 0,
};

/// Every scenario.
pub const CATALOGUE: &[Entry] = &[
    Entry {
        name: "group-inputs",
        description: "A member processes two inputs in several transactions, some of them aborted, some empty.",
        runs: &[(Tv1, &[]), (Tv2, &[])],
        scenario: ONE_TOPIC,
        by_name: false,
    },
    Entry {
        name: "group-plain-commit",
        description: "Another client sends OffsetCommit while a transactional offset is pending.",
        runs: &[(Tv1, &[]), (Tv2, &[])],
        scenario: Scenario {
            plain_commits: 2,
            ..ONE_TOPIC
        },
        by_name: false,
    },
    Entry {
        name: "group-deleted-topic",
        description: "An input topic is deleted and recreated while its transactional offsets are pending.",
        runs: &[(Tv1, &[]), (Tv2, &[])],
        scenario: Scenario {
            deletions: 2,
            ..ONE_TOPIC
        },
        by_name: false,
    },
    Entry {
        name: "group-deleted-topic-by-name",
        description: "TxnOffsetCommit names its topic without an ID, so an offset of a deleted topic is committed for the recreated one.",
        runs: &[(Tv1, &[S6]), (Tv2, &[S6])],
        scenario: Scenario {
            deletions: 1,
            ..ONE_TOPIC
        },
        by_name: true,
    },
    Entry {
        name: "group-refused-partition",
        description: "One TxnOffsetCommit carries offsets of two topics, and one is rejected.",
        runs: &[(Tv1, &[]), (Tv2, &[])],
        scenario: Scenario {
            topics: 2,
            refusals: 1,
            ..ONE_TOPIC
        },
        by_name: false,
    },
];
