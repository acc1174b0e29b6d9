//! Evaluates a condition on any model that can evaluate its atomic facts.

use super::condition::{Condition, Fact, Txn};
use super::term::{Atom, Term};
use crate::coverage::Cell;
use stateright::Model;

/// A model on which conditions can be evaluated.
pub trait Observable: Model<State: Clone> + Clone {
    /// Whether the model has everything that `fact` refers to. Only such facts are evaluated.
    fn observes(&self, fact: Fact) -> bool;

    /// The transactions that `it` ranges over.
    fn transactions(&self) -> Vec<Txn>;

    /// Evaluates a fact about a state.
    fn holds_in(&self, fact: Fact, state: &Self::State) -> bool;

    /// Whether the model has what `term` refers to. Only such terms are evaluated.
    fn observes_term(&self, _term: Term) -> bool {
        false
    }

    /// Evaluates a term; `None` where it is undefined, which makes a comparison false.
    fn value_in(&self, _term: Term, _state: &Self::State) -> Option<i32> {
        None
    }

    /// Evaluates a fact about a step, which took the decision-table cell `cell`.
    fn happens_in(
        fact: Fact,
        from: &Self::State,
        action: &Self::Action,
        cell: Option<Cell>,
    ) -> bool;

    /// [`happens_in`](Self::happens_in), for a model that needs itself to decide. Searches call this.
    fn happens(
        &self,
        fact: Fact,
        from: &Self::State,
        action: &Self::Action,
        cell: Option<Cell>,
    ) -> bool {
        Self::happens_in(fact, from, action, cell)
    }

    /// Overwrites `to` with the successor and sets `cell` if the step took one. False if the action is not enabled.
    fn step_into(
        &self,
        from: &Self::State,
        action: &Self::Action,
        to: &mut Self::State,
        cell: &mut Option<Cell>,
    ) -> bool;
}

/// A compiled condition, in which each temporal subcondition has a history bit.
#[derive(Clone, Debug)]
pub(super) enum Node {
    All(Vec<Self>),
    Any(Vec<Self>),
    Not(Box<Self>),
    /// The watch at this index has fired.
    Seen(u32),
    Is(Atom),
    /// It refers to terminal states, so it is false in any other.
    AtEnd(Box<Self>),
}

/// An event to record during a run.
#[derive(Clone, Debug)]
pub(super) enum Watch {
    /// A state in which this holds.
    State(Node),
    /// A step of this kind.
    Step(Fact),
}

impl Node {
    /// Compiles a condition. An operand of `and` or `or` that refers to a terminal state does not restrict the other operands.
    pub(super) fn compile(condition: &Condition<Atom>, watches: &mut Vec<Watch>) -> Self {
        let mut list =
            |parts: &[Condition<Atom>]| parts.iter().map(|it| Self::compile(it, watches)).collect();
        match condition {
            Condition::All(parts) => Self::All(list(parts)),
            Condition::Any(parts) => Self::Any(list(parts)),
            _ => {
                let mut end = false;
                let node = Self::of(condition, watches, &mut end);
                if end {
                    Self::AtEnd(Box::new(node))
                } else {
                    node
                }
            }
        }
    }

    /// Compiles an operand. Sets `end` if it refers to a terminal state.
    fn of(condition: &Condition<Atom>, watches: &mut Vec<Watch>, end: &mut bool) -> Self {
        match condition {
            Condition::Is(Atom::Fact(fact @ (Fact::Answered(..) | Fact::Happened(_)))) => {
                Self::seen(Watch::Step(*fact), watches)
            }
            Condition::Is(atom) => Self::Is(*atom),
            Condition::All(parts) => {
                Self::All(parts.iter().map(|it| Self::of(it, watches, end)).collect())
            }
            Condition::Any(parts) => {
                Self::Any(parts.iter().map(|it| Self::of(it, watches, end)).collect())
            }
            Condition::Not(part) => Self::Not(Box::new(Self::of(part, watches, end))),
            Condition::Ever(part) => {
                let part = Self::of(part, watches, end);
                Self::seen(Watch::State(part), watches)
            }
            // Always is compiled as "not ever not".
            Condition::Always(part) => {
                let part = Self::of(part, watches, end);
                let otherwise = Watch::State(Self::Not(Box::new(part)));
                Self::Not(Box::new(Self::seen(otherwise, watches)))
            }
            Condition::End(part) => {
                *end = true;
                Self::of(part, watches, end)
            }
        }
    }

    fn seen(watch: Watch, watches: &mut Vec<Watch>) -> Self {
        watches.push(watch);
        Self::Seen(watches.len() as u32 - 1)
    }

    /// Whether it holds in a state that is not terminal.
    pub(super) fn holds_before_end<M: Observable>(
        &self,
        world: &M,
        state: &M::State,
        seen: u64,
    ) -> bool {
        let holds = |part: &Self| part.holds_before_end(world, state, seen);
        match self {
            Self::All(parts) => parts.iter().all(holds),
            Self::Any(parts) => parts.iter().any(holds),
            Self::AtEnd(_) => false,
            Self::Not(_) | Self::Seen(_) | Self::Is(_) => self.holds(world, state, seen),
        }
    }

    /// Whether it holds if the state is terminal.
    pub(super) fn holds<M: Observable>(&self, world: &M, state: &M::State, seen: u64) -> bool {
        match self {
            Self::All(parts) => parts.iter().all(|it| it.holds(world, state, seen)),
            Self::Any(parts) => parts.iter().any(|it| it.holds(world, state, seen)),
            Self::Not(part) => !part.holds(world, state, seen),
            Self::AtEnd(part) => part.holds(world, state, seen),
            Self::Seen(bit) => seen >> bit & 1 == 1,
            Self::Is(Atom::Fact(fact)) => world.holds_in(*fact, state),
            Self::Is(Atom::Compare(left, order, right)) => {
                let values = world
                    .value_in(*left, state)
                    .zip(world.value_in(*right, state));
                values.is_some_and(|(left, right)| order.holds(left, right))
            }
        }
    }
}

impl Watch {
    /// Whether the watch fires in this state.
    pub(super) fn sees<M: Observable>(&self, world: &M, state: &M::State, seen: u64) -> bool {
        match self {
            Self::State(node) => node.holds(world, state, seen),
            Self::Step(_) => false,
        }
    }

    /// Whether the watch fires on this step, which took the decision-table cell `cell`.
    pub(super) fn notes<M: Observable>(
        &self,
        world: &M,
        from: &M::State,
        action: &M::Action,
        cell: Option<Cell>,
    ) -> bool {
        match self {
            Self::State(_) => false,
            Self::Step(fact) => world.happens(*fact, from, action, cell),
        }
    }
}
