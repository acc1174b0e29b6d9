//! Kafka's replication, as far as transactions depend on it: the ISR, clean and unclean leader election, and a log cleaner
//! on every replica.
//!
//! The leader of data partition 0 and the transaction coordinator are those of the [protocol model](fencepost_spec::system). This
//! model adds the followers of that partition and of `__transaction_state`. A follower in the ISR has every record below
//! the high watermark. Any other fetches one record per step, from a log that the leader may have compacted meanwhile.
//!
//! `min.insync.replicas` only delays writes, so the ISR may shrink to the leader. A former leader stops serving at once;
//! the protocol model covers deposed coordinators.

mod action;
mod catalogue;
mod data_log;
mod faults;
mod mutants;
mod properties;
mod replica_set;
mod rules;
mod state;
mod step;
mod txn_log;

pub use action::{Action, Event, Topic};
pub use catalogue::{CATALOGUE, Entry, Scenario};
pub use faults::Faults;
pub use mutants::{MUTANTS, Mutant};
#[doc(hidden)]
pub use replica_set::Follower;
pub use state::State;
#[doc(hidden)]
pub use txn_log::TxnLog;

use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::System;
use fencepost_spec::types::TransactionVersion;
use rules::Rules;
use stateright::Model;

/// A scenario with replicated partitions under a rule set, as a stateright [`Model`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Replicas {
    /// The clients and the leaders.
    pub system: System,
    /// The bounds.
    pub scenario: Scenario,
    rules: Rules,
}

impl Replicas {
    /// The model of a built-in scenario, optionally with an injected bug.
    pub fn new(entry: &Entry, rules: RuleSet, mutant: Option<&Mutant>) -> Self {
        let mut rules = Rules::kafka(match rules {
            RuleSet::Tv1 | RuleSet::Upgrade => TransactionVersion::Tv1,
            RuleSet::Tv2 => TransactionVersion::Tv2,
        });
        rules.protocol.storage.compact_after_replicas = entry.is_fixed();
        if let Some(mutant) = mutant {
            (mutant.edit)(&mut rules);
        }
        let scenario = entry.scenario();
        Self {
            system: System::new(scenario.actors.clone(), rules.protocol.clone()),
            scenario,
            rules,
        }
    }

    /// Changes the protocol's rules, for the leaders and the followers alike.
    pub fn edit_rules(&mut self, edit: impl FnOnce(&mut ProtocolRules)) {
        edit(&mut self.rules.protocol);
        self.system = System::new(self.scenario.actors.clone(), self.rules.protocol.clone());
    }
}

impl Model for Replicas {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::new(&self.system, &self.scenario)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.candidates(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.take_into(state, &action, &mut next, &mut None)
            .then_some(next)
    }
}
