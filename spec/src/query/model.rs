//! The model searched for a query: the underlying model, plus the history that the query needs in each state.

use super::condition::{Condition, Fact, Txn};
use super::observable::{Node, Observable, Watch};
use crate::world::{State, World};
use stateright::Model;

/// A state with the history of the path to it.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct QueryState<S = State> {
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
pub struct QueryModel<M = World> {
    world: M,
    condition: Node,
    watches: Vec<Watch>,
    end: bool,
}

impl<M: Observable> QueryModel<M> {
    /// Compiles the query for a model; `None` if it refers to something that the model lacks, or needs too many history
    /// bits.
    pub fn of(world: M, condition: &Condition) -> Option<Self> {
        if !condition
            .facts()
            .into_iter()
            .all(|fact| world.observes(fact))
        {
            return None;
        }
        let condition = condition.about_one(&world);
        let (mut watches, mut end) = (Vec::new(), false);
        let condition = Node::of(&condition, &mut watches, &mut end);
        (watches.len() <= 64).then_some(Self {
            world,
            condition,
            watches,
            end,
        })
    }

    /// The world.
    pub fn world(&self) -> &M {
        &self.world
    }

    /// Whether the condition holds in a non-terminal state.
    pub fn holds(&self, moment: &QueryState<M::State>) -> bool {
        !self.end
            && self
                .condition
                .holds(&self.world, &moment.state, moment.seen)
    }

    /// Whether the condition holds in a terminal state.
    pub fn holds_at_end(&self, moment: &QueryState<M::State>) -> bool {
        self.condition
            .holds(&self.world, &moment.state, moment.seen)
    }

    /// Overwrites `to` with the successor. Returns false if the action is not enabled.
    pub fn step(
        &self,
        from: &QueryState<M::State>,
        action: &M::Action,
        to: &mut QueryState<M::State>,
    ) -> bool {
        let mut cell = None;
        let taken = self
            .world
            .step_into(&from.state, action, &mut to.state, &mut cell);
        if taken {
            let notes = |watch: &Watch| watch.notes::<M>(&from.state, action, cell);
            to.seen = self.seen(from.seen, notes, &to.state);
        }
        taken
    }

    /// The history bits after a step to `state`. Each watch can read the bits of earlier watches.
    fn seen(&self, before: u64, notes: impl Fn(&Watch) -> bool, state: &M::State) -> u64 {
        let mut seen = before;
        for (bit, watch) in self.watches.iter().enumerate() {
            if notes(watch) || watch.sees(&self.world, state, seen) {
                seen |= 1 << bit;
            }
        }
        seen
    }
}

impl<M: Observable> Model for QueryModel<M> {
    type State = QueryState<M::State>;
    type Action = M::Action;

    fn init_states(&self) -> Vec<QueryState<M::State>> {
        let moment = |state| QueryState {
            seen: self.seen(0, |_| false, &state),
            state,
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
    /// Its facts.
    fn facts(&self) -> Vec<Fact> {
        match self {
            Self::All(parts) | Self::Any(parts) => parts.iter().flat_map(Self::facts).collect(),
            Self::Not(part) | Self::Ever(part) | Self::Always(part) | Self::End(part) => {
                part.facts()
            }
            Self::Is(fact) => vec![*fact],
        }
    }

    /// Instantiates `it`, if the condition uses it, with each transaction in turn.
    pub(super) fn about_one(&self, world: &impl Observable) -> Self {
        let speaks = |fact: &Fact| {
            matches!(
                fact,
                Fact::Told(Txn::It, _)
                    | Fact::Holds(_, _, Some(Txn::It))
                    | Fact::PassedBy(_, Txn::It)
                    | Fact::Returned(_, Txn::It)
            )
        };
        if !self.facts().iter().any(speaks) {
            return self.clone();
        }
        let all = world.transactions().into_iter();
        Self::Any(all.map(|txn| self.about(txn)).collect())
    }

    fn about(&self, txn: Txn) -> Self {
        let list = |parts: &[Self]| parts.iter().map(|it| it.about(txn)).collect();
        let one = |part: &Self| Box::new(part.about(txn));
        match self {
            Self::All(parts) => Self::All(list(parts)),
            Self::Any(parts) => Self::Any(list(parts)),
            Self::Not(part) => Self::Not(one(part)),
            Self::Ever(part) => Self::Ever(one(part)),
            Self::Always(part) => Self::Always(one(part)),
            Self::End(part) => Self::End(one(part)),
            Self::Is(fact) => Self::Is(match *fact {
                Fact::Told(Txn::It, fate) => Fact::Told(txn, fate),
                Fact::Holds(p, kind, Some(Txn::It)) => Fact::Holds(p, kind, Some(txn)),
                Fact::PassedBy(who, Txn::It) => Fact::PassedBy(who, txn),
                Fact::Returned(who, Txn::It) => Fact::Returned(who, txn),
                other => other,
            }),
        }
    }
}
