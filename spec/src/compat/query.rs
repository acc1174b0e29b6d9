//! Conditions on a [`World`].

use super::world::World;
use crate::protocol::coverage::Cell;
use crate::query::{Condition, Fact, KeyStep, Observable, Term, Txn, actors, turns_in};
use crate::system::{Actors, BaseAction};

/// The last step that makes each part of a condition true, in order. Parts that held throughout are omitted.
pub fn turns(world: &World, condition: &Condition, actions: &[BaseAction]) -> Vec<KeyStep> {
    turns_in(world, condition, actions)
}

impl Observable for World {
    fn observes(&self, fact: Fact) -> bool {
        actors::observes(&self.into(), fact)
    }

    fn transactions(&self) -> Vec<Txn> {
        actors::transactions(&self.into())
    }

    fn holds_in(&self, fact: Fact, state: &Actors) -> bool {
        actors::holds_in(&self.into(), fact, state)
    }

    fn observes_term(&self, term: Term) -> bool {
        actors::observes_term(&self.into(), term)
    }

    fn value_in(&self, term: Term, state: &Actors) -> Option<i32> {
        actors::value_in(term, state)
    }

    fn is_event(&self, fact: Fact) -> bool {
        actors::is_event(&self.into(), fact)
    }

    fn happens_in(fact: Fact, from: &Actors, action: &BaseAction, cell: Option<Cell>) -> bool {
        actors::happens_in(fact, from, action, cell)
    }

    fn happens(&self, fact: Fact, from: &Actors, action: &BaseAction, cell: Option<Cell>) -> bool {
        actors::happens(&self.into(), fact, from, action, cell)
    }

    fn step_into(
        &self,
        from: &Actors,
        action: &BaseAction,
        to: &mut Actors,
        cell: &mut Option<Cell>,
    ) -> bool {
        self.take_into(from, action, to, |taken| *cell = Some(taken))
    }
}
