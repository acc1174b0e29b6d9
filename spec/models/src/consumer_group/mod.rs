//! A KIP-848 consumer group whose members commit their offsets in transactions.
//!
//! Each member has a consumer and a producer with its own transactional ID, so only the member epoch can fence it. A
//! transaction processes one input record and ends in one step; the [protocol model](fencepost_spec::system) has the steps between.
//!
//! SOURCE: KIP-447, KIP-848, KIP-1251 and KIP-1319; `ConsumerGroup.validateOffsetCommit` of Kafka 4.4.0.

mod action;
mod catalogue;
mod coordinator;
mod mutants;
mod rules;
mod state;
mod step;

pub use action::{Action, Event};
pub use catalogue::{CATALOGUE, Entry, Scenario};
pub use coordinator::{Assignment, Coordinator, GroupError, Member, Partitions};
pub use mutants::{MUTANTS, Mutant};
pub use state::{Client, State, Transaction};

use fencepost_spec::scenario::RuleSet;
use fencepost_spec::types::TransactionVersion;
use rules::Rules;
use stateright::Model;

/// The most members of a group.
pub const MEMBERS: usize = 3;
/// The partitions of the subscribed topic.
pub const PARTITIONS: usize = 2;

/// A scenario of the group under a rule set, as a stateright [`Model`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ConsumerGroup {
    /// The bounds.
    pub scenario: Scenario,
    /// Producers send TxnOffsetCommit v4 under TV1, and v6 under TV2.
    pub version: TransactionVersion,
    rules: Rules,
}

impl ConsumerGroup {
    /// The model of a built-in scenario, optionally with an injected bug.
    pub fn new(entry: &Entry, rules: RuleSet, mutant: Option<&Mutant>) -> Self {
        let mut edited = Rules {
            lagging_member_must_hold: entry.is_fixed(),
            ..Rules::KAFKA
        };
        if let Some(mutant) = mutant {
            (mutant.edit)(&mut edited);
        }
        Self {
            scenario: entry.scenario,
            version: match rules {
                RuleSet::Tv1 | RuleSet::Upgrade => TransactionVersion::Tv1,
                RuleSet::Tv2 => TransactionVersion::Tv2,
            },
            rules: edited,
        }
    }

    /// The same with the commit check that `tv2-fixed` and Fencepost's coordinator add.
    #[doc(hidden)]
    pub fn fixed(mut self) -> Self {
        self.rules.lagging_member_must_hold = true;
        self
    }

    /// The initial state.
    pub fn initial(&self) -> State {
        State::new(&self.scenario)
    }
}

impl Model for ConsumerGroup {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![self.initial()]
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        self.candidates(actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.take(state, action)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_search::{Checks, Options, run_bfs};
    use fencepost_spec::properties::{Id, NAMES};

    fn violations(group: &ConsumerGroup) -> Vec<Id> {
        let violated = |_: &ConsumerGroup, state: &State| u64::from(state.violated());
        let checks = Checks::new(NAMES.iter().copied(), violated, |_, _| 0);
        let checks = checks.expect("there are fewer than 64 properties");
        let found = run_bfs(group, &checks, &Options::default());
        assert_eq!(found.incomplete, None);
        let names = found.violations.iter();
        names.filter_map(|it| Id::parse(&it.name)).collect()
    }

    #[test]
    fn kafkas_rules_violate_exactly_the_known_properties() {
        for entry in CATALOGUE {
            for (rules, known) in entry.runs {
                let group = ConsumerGroup::new(entry, *rules, None);
                assert_eq!(violations(&group), *known, "{}", entry.name);
            }
        }
    }

    #[test]
    fn checking_the_partitions_of_a_lagging_member_removes_every_violation() {
        for entry in CATALOGUE {
            let group = ConsumerGroup::new(entry, RuleSet::Tv2, None).fixed();
            assert_eq!(violations(&group), [], "{}", entry.name);
        }
    }
}
