//! Why Kafka's own rules violate a property in a scenario, in one sentence, with the upstream issue if there is one.
//! `docs/results/kafka-violations.md` has the details.

use super::RuleSet;

/// The explanation of a scenario's expected violations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownBreak {
    /// The scenario's name.
    pub scenario: &'static str,
    /// The rule set, if the explanation differs between rule sets.
    pub rules: Option<RuleSet>,
    /// What goes wrong.
    pub says: &'static str,
    /// The upstream issue or proposal, as in `KAFKA-17754`.
    pub reported: Option<&'static str>,
}

const fn found(scenario: &'static str, says: &'static str) -> KnownBreak {
    KnownBreak {
        scenario,
        rules: None,
        says,
        reported: None,
    }
}

const fn reported(scenario: &'static str, says: &'static str, issue: &'static str) -> KnownBreak {
    KnownBreak {
        scenario,
        rules: None,
        says,
        reported: Some(issue),
    }
}

/// Every scenario with a violation under the unmutated rules, most severe first.
pub const KNOWN_BREAKS: &[KnownBreak] = &[
    reported(
        "leaderless",
        "a marker is dropped while its partition has no leader",
        "KAFKA-20734",
    ),
    found(
        "compaction-replica",
        "the cleaner removes a marker that an offline replica has not fetched",
    ),
    reported(
        "operator",
        "an operator aborts on one partition a transaction that the coordinator commits",
        "KIP-664",
    ),
    found(
        "idempotent",
        "the producer resends a batch under a new epoch while its first copy can still be written",
    ),
    found(
        "two-phase",
        "the marker of a taken-over transaction clears the next batch's verification guard (KIP-939, beyond Kafka 4.4.0)",
    ),
    KnownBreak {
        rules: Some(RuleSet::Tv2),
        ..found(
            "bump-retry",
            "a deposed coordinator fences the next transaction's EndTxn",
        )
    },
    KnownBreak {
        rules: Some(RuleSet::Tv1),
        ..reported(
            "bump-retry",
            "a retried epoch bump is fenced after a failover",
            "KAFKA-20357",
        )
    },
    found(
        "stale-coordinator",
        "a deposed coordinator responds from its stale cache",
    ),
    reported(
        "upgrade-retry",
        "a retried epoch bump is fenced after a failover",
        "KAFKA-20357",
    ),
    reported(
        "retry",
        "a late EndTxn ends the next transaction",
        "KAFKA-17754",
    ),
    reported(
        "retry-eager",
        "a late EndTxn ends the next transaction",
        "KAFKA-17754",
    ),
    reported(
        "timer",
        "a late EndTxn ends the next transaction",
        "KAFKA-17754",
    ),
    found("markers", "a late marker ends the next transaction"),
    reported(
        "rotation",
        "a late EndTxn ends the next transaction",
        "KAFKA-17754",
    ),
    found(
        "offsets",
        "a late TxnOffsetCommit joins the next transaction",
    ),
    reported(
        "hanging",
        "without verification a late batch opens a hanging transaction",
        "KAFKA-12671",
    ),
    found(
        "inputs-read-on",
        "the application does not rewind to the committed offset after an abort",
    ),
    found(
        "late-bump",
        "an older instance's delayed epoch bump fences the newest",
    ),
    found(
        "election-two-transactions",
        "an older instance's delayed epoch bump fences the newest",
    ),
    found(
        "sender-race",
        "the producer's EndTxn overtakes the first batch of its transaction",
    ),
    found(
        "pipeline",
        "a late duplicate makes the next first batch out of order",
    ),
    found(
        "any-client",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "any-client-last-epoch",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "any-client-kept",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "any-client-election",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "crowd",
        "another client with the same transactional ID ends or joins its transactions",
    ),
    found(
        "crowd-wide",
        "another client with the same transactional ID ends or joins its transactions",
    ),
];

impl KnownBreak {
    /// The explanation for this scenario and rule set.
    pub fn of(scenario: &str, rules: RuleSet) -> Option<&'static Self> {
        let is_it = |known: &&Self| {
            known.scenario == scenario && known.rules.is_none_or(|only| only == rules)
        };
        KNOWN_BREAKS.iter().find(is_it)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::CATALOGUE;

    #[test]
    fn every_run_with_a_known_violation_has_exactly_one_explanation() {
        let is_of = |known: &KnownBreak, name: &str, rules: RuleSet| {
            known.scenario == name && known.rules.is_none_or(|only| only == rules)
        };
        let mut used = vec![false; KNOWN_BREAKS.len()];
        for entry in CATALOGUE {
            let broken = entry.runs.iter().filter(|(_, broken)| !broken.is_empty());
            for (rules, _) in broken {
                let of_it: Vec<_> = (0..KNOWN_BREAKS.len())
                    .filter(|row| is_of(&KNOWN_BREAKS[*row], entry.name, *rules))
                    .collect();
                assert_eq!(of_it.len(), 1, "{} {}", entry.name, rules.name());
                used[of_it[0]] = true;
            }
        }
        assert!(used.iter().all(|used| *used), "{used:?}");
    }
}
