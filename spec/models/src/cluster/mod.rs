//! The replicated journal: one Raft group, whose leader runs the [journal model](crate::journal).
//!
//! Raft is a contract here, not an algorithm. The leader commits a prefix of its records, and replicas apply a prefix of
//! the committed ones. An election keeps any prefix that contains the committed one. A deposed leader may still receive
//! requests, but cannot complete a quorum round. The number of nodes therefore does not matter.

mod action;
mod catalogue;
mod connections;
mod election;
mod mutants;
mod rules;
mod state;
mod step;

pub use action::{Action, Election};
pub use catalogue::{CATALOGUE, Entry, Scenario};
pub use mutants::{MUTANTS, Mutant};
pub use state::{Faults, State};

use crate::journal::{self, Node};
use fencepost_spec::message::Message;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system;
use fencepost_spec::types::TransactionVersion;
use rules::Rules;
use stateright::{Model, Property};
use std::borrow::Cow;

/// A scenario of the replicated journal under a rule set, as a stateright [`Model`].
#[derive(Clone, Debug)]
pub struct Cluster {
    /// What each leader runs. Its properties are the cluster's.
    pub leader: Node,
    /// The bounds.
    pub scenario: Scenario,
    rules: Rules,
}

impl Cluster {
    /// The model of a built-in scenario, optionally with an injected bug.
    pub fn new(entry: &Entry, rules: RuleSet, mutant: Option<&Mutant>) -> Self {
        let mut rules = Rules::correct(match rules {
            RuleSet::Tv1 | RuleSet::Upgrade => TransactionVersion::Tv1,
            RuleSet::Tv2 => TransactionVersion::Tv2,
        });
        if let Some(mutant) = mutant {
            (mutant.edit)(&mut rules);
        }
        let scenario = entry.scenario();
        let node = journal::Scenario::of(scenario.actors.clone());
        Self {
            leader: Node::new(node, rules.journal.clone()),
            scenario,
            rules,
        }
    }

    /// Whether a step is the cause of a known violation: one of the journal model, or the retry of an epoch bump at a new leader, which
    /// does not know the last epoch (KAFKA-20357).
    #[doc(hidden)]
    pub fn is_known_cause(&self, state: &State, action: &Action) -> bool {
        let Action::Leader(step) = action else {
            return false;
        };
        if let journal::Action::Step(system::Action::Deliver {
            message: Message::InitProducerId(request),
            ..
        }) = step
            && let (Some(id), Some(expected)) = (request.transactional_id, request.expected)
            && let Some(cached) =
                state.leader.world.coordinators[0].slots[usize::from(id.0)].metadata
        {
            return state.faults.elections < self.scenario.faults.elections
                && cached.last_producer_epoch.is_none()
                && cached.producer_epoch == expected.producer_epoch.next();
        }
        self.leader.is_known_cause(&state.leader, step)
    }

    /// The leader's state once it has loaded. Until then its partitions lack their indexes.
    pub(crate) fn loaded_leader<'a>(&self, state: &'a State) -> Cow<'a, journal::State> {
        let mut leader = Cow::Borrowed(&state.leader);
        if state.phase != state::Phase::Serving {
            self.leader.recover(leader.to_mut());
        }
        leader
    }
}

impl Model for Cluster {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::new(self.leader.initial(), self.scenario.faults)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.candidates(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.take_into(state, &action, &mut next).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        Vec::new()
    }
}
