//! Conditions on the protocol model.

use super::actors;
use super::condition::{Fact, Txn};
use super::observable::Observable;
use super::term::Term;
use fencepost_spec::coverage::Cell;
use fencepost_spec::system::Action;
use fencepost_spec::system::{State, System};

impl Observable for System {
    /// The errors are those that `unexpected-error` injects.
    #[rustfmt::skip]
    const WORDS: &[&str] = &["resume", "CORRUPT_MESSAGE", "REQUEST_TIMED_OUT", "MESSAGE_TOO_LARGE", "KAFKA_STORAGE_ERROR", "UNKNOWN_TOPIC_ID"];

    fn has_word(action: &Action, word: &str) -> bool {
        let line = action.line();
        line.verb == word || line.field("fails") == Some(word)
    }

    fn observes(&self, fact: Fact) -> bool {
        actors::is_internal(fact) || actors::observes(self, fact)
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

    fn value_in(&self, term: Term, state: &State) -> Option<i32> {
        actors::value_in(term, &state.world)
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
