//! Mutants of the offsets model: named edits of its rules, each with the property that it violates.

use super::Rules;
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
    /// The scenario that kills it.
    pub scenario: &'static str,
    /// The rule set.
    pub rules: RuleSet,
    /// The property that it violates there.
    pub breaks: Id,
}

/// Every mutant.
pub const MUTANTS: &[Mutant] = &[
    Mutant {
        id: "O01",
        description: "The member does not rewind after an abort, so it skips an input record.",
        edit: |r| r.reads_again = false,
        scenario: "group-inputs",
        rules: Tv2,
        breaks: S6,
    },
    Mutant {
        id: "O02",
        description: "The producer sends EndTxn for an empty transaction and gets a fatal error.",
        edit: |r| r.empty_ends_at_client = false,
        scenario: "group-inputs",
        rules: Tv2,
        breaks: S7,
    },
    Mutant {
        id: "O03",
        description: "A commit marker overwrites a later OffsetCommit with the earlier transactional offset.",
        edit: |r| r.later_record_wins = false,
        scenario: "group-plain-commit",
        rules: Tv2,
        breaks: S1,
    },
    Mutant {
        id: "O04",
        description: "Pending offsets survive the deletion of their topic and apply to the recreated one.",
        edit: |r| r.tombstone_takes_staged = false,
        scenario: "group-deleted-topic",
        rules: Tv2,
        breaks: S6,
    },
    Mutant {
        id: "O05",
        description: "The client checks only the first partition of the TxnOffsetCommit response, so an input record is processed twice.",
        edit: |r| r.each_refusal_counts = false,
        scenario: "group-refused-partition",
        rules: Tv2,
        breaks: S6,
    },
];

/// The mutant of this id.
pub fn find(id: &str) -> Option<&'static Mutant> {
    MUTANTS.iter().find(|m| m.id.eq_ignore_ascii_case(id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::offsets::{self, Group, State, catalogue};
    use fencepost_search::{Checks, Options, Outcome, run_bfs};
    use fencepost_spec::properties::NAMES;

    fn search(group: &Group) -> Outcome<State, offsets::Action> {
        let violated = |group: &Group, state: &State| u64::from(offsets::violated(group, state));
        let checks = Checks::new(NAMES.iter().copied(), violated, |_, _| 0);
        run_bfs(
            group,
            &checks.expect("there are fewer than 64 properties"),
            &Options::default(),
        )
    }

    #[test]
    fn unmutated_rules_violate_exactly_the_expected_properties() {
        for entry in catalogue::CATALOGUE {
            for (rules, expected) in entry.runs {
                let found = search(&entry.group(*rules, None));
                let broken: Vec<_> = found.violations.iter().map(|hit| &*hit.name).collect();
                let expected: Vec<_> = expected.iter().map(|id| id.name()).collect();
                assert_eq!(broken, expected, "{} {}", entry.name, rules.name());
                assert_eq!(found.incomplete, None);
            }
        }
    }

    #[test]
    fn every_mutant_is_killed() {
        for mutant in MUTANTS {
            let entry = catalogue::find(mutant.scenario).expect("a scenario of the catalogue");
            let found = search(&entry.group(mutant.rules, Some(mutant)));
            let known = entry.known_broken(mutant.rules).contains(&mutant.breaks);
            let killed = found.violation(mutant.breaks.name()).is_some() && !known;
            assert!(killed, "{}: {:?}", mutant.id, found.violations);
        }
    }
}
