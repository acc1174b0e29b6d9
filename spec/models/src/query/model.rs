//! The model searched for a query: the underlying model, plus the history that the query needs in each state.

use super::compile::{Compiled, Watch};
use super::condition::{Condition, Fact, Txn};
use super::observable::Observable;
use fencepost_spec::properties::Id;
use fencepost_spec::properties::fair::{ON_CYCLES, is_settled};
use fencepost_spec::system;
use fencepost_spec::system::System;
use fencepost_spec::types::ProducerIndex;
use stateright::Model;

/// A state with the history of the path to it.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct QueryState<S> {
    /// The state.
    pub state: S,
    /// One bit for each event on the path that the query refers to.
    seen: u64,
}

impl<S: Clone> Clone for QueryState<S> {
    fn clone(&self) -> Self {
        Self {
            state: self.state.clone(),
            seen: self.seen,
        }
    }

    fn clone_from(&mut self, source: &Self) {
        self.state.clone_from(&source.state);
        self.seen = source.seen;
    }
}

/// A model combined with a query.
#[derive(Clone, Debug)]
pub struct QueryModel<M> {
    world: M,
    condition: Compiled,
}

impl<M: Observable> QueryModel<M> {
    /// Compiles the query for a model; `None` if it refers to something that the model lacks, or needs too many history
    /// bits.
    pub fn new(world: M, query: &Condition) -> Option<Self> {
        let is_observed = |atom| match atom {
            Fact::Happened(word) if M::WORDS.contains(&word) => true,
            fact => world.observes(fact),
        };
        if !query.facts().into_iter().all(is_observed) {
            return None;
        }
        let condition = query.about_one(&world);
        // `it` has no transaction to stand for.
        if condition == Condition::Any(Vec::new()) && *query != condition {
            return None;
        }
        let condition = Compiled::new(&world, &condition)?;
        Some(Self { world, condition })
    }

    /// The world.
    pub fn world(&self) -> &M {
        &self.world
    }

    /// Whether the condition holds in a non-terminal state.
    pub fn holds(&self, moment: &QueryState<M::State>) -> bool {
        let is = self.atoms(&moment.state);
        self.condition.before_end.holds(&is, moment.seen)
    }

    /// Whether the condition holds in a terminal state.
    pub fn holds_at_end(&self, moment: &QueryState<M::State>) -> bool {
        let is = self.atoms(&moment.state);
        self.condition.at_end.holds(&is, moment.seen)
    }

    /// The value of each atom in `state`.
    fn atoms(&self, state: &M::State) -> impl Fn(Fact) -> bool {
        move |fact| self.world.holds_in(fact, state)
    }

    /// Overwrites `to` with the successor. Returns false if the action is not enabled.
    pub fn step(
        &self,
        from: &QueryState<M::State>,
        action: &M::Action,
        to: &mut QueryState<M::State>,
    ) -> bool {
        let taken = self
            .world
            .step_into(&from.state, action, &mut to.state, &mut None);
        if taken {
            let happens = |fact| {
                matches!(fact, Fact::Happened(word) if M::WORDS.contains(&word) && M::has_word(action, word))
                    || self.world.happens(fact, &from.state, action)
            };
            to.seen = self.seen(from.seen, happens, &self.atoms(&to.state));
        }
        taken
    }

    /// The history bits after a step to the state in which the atoms have these values. Each watch can read the bits of earlier watches.
    fn seen(&self, before: u64, happens: impl Fn(Fact) -> bool, is: &impl Fn(Fact) -> bool) -> u64 {
        let mut seen = before;
        for (bit, watch) in self.condition.watches.iter().enumerate() {
            let fires = seen >> bit & 1 == 0
                && match watch {
                    Watch::State(node) => node.holds(is, seen),
                    Watch::Step(fact) => happens(*fact),
                };
            seen |= u64::from(fires) << bit;
        }
        seen
    }
}

impl QueryModel<System> {
    /// Whether the condition holds in a state of a cycle that the run never leaves. Liveness is evaluated as at the end of a run.
    #[doc(hidden)]
    pub fn holds_on_cycle(&self, moment: &QueryState<system::State>) -> bool {
        let in_state = self.atoms(&moment.state);
        let is = |atom| match atom {
            Fact::Violated(id) if ON_CYCLES.contains(&id) => {
                !is_settled(&self.world, &moment.state.world, id)
            }
            Fact::Violated(Id::S1) => {
                in_state(atom) || !is_settled(&self.world, &moment.state.world, Id::S1)
            }
            _ => in_state(atom),
        };
        let seen = self.seen(moment.seen, |_| false, &is);
        self.condition.at_end.holds(&is, seen)
    }
}

impl<M: Observable> Model for QueryModel<M> {
    type State = QueryState<M::State>;
    type Action = M::Action;

    fn init_states(&self) -> Vec<QueryState<M::State>> {
        let moment = |state| {
            let seen = self.seen(0, |_| false, &self.atoms(&state));
            QueryState { state, seen }
        };
        self.world.init_states().into_iter().map(moment).collect()
    }

    fn actions(&self, moment: &QueryState<M::State>, actions: &mut Vec<M::Action>) {
        self.world.actions(&moment.state, actions);
    }

    fn next_state(
        &self,
        moment: &QueryState<M::State>,
        action: M::Action,
    ) -> Option<QueryState<M::State>> {
        let mut next = moment.clone();
        self.step(moment, &action, &mut next).then_some(next)
    }
}

impl Condition {
    /// Instantiates `it`, if the condition uses it, with each transaction in turn.
    pub(super) fn about_one(&self, world: &impl Observable) -> Self {
        // Any transaction serves to find out whether something is substituted.
        if self.about(Txn::Of(ProducerIndex(0), 0)) == *self {
            return self.clone();
        }
        let all = world.transactions().into_iter();
        Self::Any(all.map(|txn| self.about(txn)).collect())
    }

    fn about(&self, txn: Txn) -> Self {
        self.map(&|fact| match fact {
            Fact::Outcome(Txn::It, fate) => Fact::Outcome(txn, fate),
            Fact::Holds(p, kind, Some(Txn::It)) => Fact::Holds(p, kind, Some(txn)),
            Fact::Skipped(who, Txn::It) => Fact::Skipped(who, txn),
            Fact::Received(who, Txn::It) => Fact::Received(who, txn),
            other => other,
        })
    }
}
