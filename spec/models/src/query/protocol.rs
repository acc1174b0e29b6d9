//! Conditions on the protocol model.

use super::observable::Observable;
use fencepost_spec::condition::{Fact, Test, Txn, events};
use fencepost_spec::coverage::Cell;
use fencepost_spec::observation::actors;
use fencepost_spec::system::Action;
use fencepost_spec::system::{State, System};
use fencepost_spec::view::{Field, Object, Value};

impl Observable for System {
    const WORDS: &[&str] = events::PROTOCOL;

    fn has_word(action: &Action, word: &str) -> bool {
        actors::has_word(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        fact.is_internal() || actors::observes(self, fact)
    }

    fn transactions(&self) -> Vec<Txn> {
        actors::transactions(self)
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Violated(id) => self.violates(state, id.bit()),
            _ => actors::holds_in(self, fact, state),
        }
    }

    fn observes_test(&self, test: &Test) -> bool {
        actors::has_objects(self, test)
    }

    fn read(&self, state: &State, object: Object, field: &Field) -> Value {
        System::read(self, &state.world, object, field)
    }

    fn is_event(&self, fact: Fact) -> bool {
        actors::is_event(self, fact)
    }

    fn happens(&self, fact: Fact, from: &State, action: &Action) -> bool {
        actors::happens(self, fact, from, action)
    }

    fn step_into(
        &self,
        from: &State,
        action: &Action,
        to: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        self.take_noting(from, action, to, cell)
    }
}
