//! Conditions on the protocol model.

use super::actors;
use super::condition::{Fact, Txn, extended_events};
use super::observable::Observable;
use super::responses;
use super::term::Term;
use crate::protocol::action::Action;
use crate::protocol::base_action::BaseAction;
use crate::protocol::coverage::Cell;
use crate::system::{Id, State, System};

impl Observable for System {
    /// The released `ErrorCode` lacks these errors, so no response condition can name them.
    #[rustfmt::skip]
    const WORDS: &[&str] = &["resume", "CORRUPT_MESSAGE", "REQUEST_TIMED_OUT", "MESSAGE_TOO_LARGE", "KAFKA_STORAGE_ERROR", "UNKNOWN_TOPIC_ID"];

    fn has_word(action: &Action, word: &str) -> bool {
        let line = action.line();
        line.verb == word || line.field("fails") == Some(word)
    }

    fn observes(&self, fact: Fact) -> bool {
        extended_events().any(|event| fact == Fact::Happened(event)) || actors::observes(self, fact)
    }

    fn transactions(&self) -> Vec<Txn> {
        actors::transactions(self)
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Broken(id) => self.violates(state, id.bit()),
            _ => actors::holds_in(self, fact, &state.world),
        }
    }

    fn observes_term(&self, term: Term) -> bool {
        actors::observes_term(self, term)
    }

    fn value_in(&self, term: Term, state: &State) -> Option<i32> {
        actors::value_in(term, &state.world)
    }

    fn is_event(&self, fact: Fact) -> bool {
        actors::is_event(self, fact)
    }

    fn happens_in(fact: Fact, from: &State, action: &Action, cell: Option<Cell>) -> bool {
        matches!(action, Action::Varied(_, variation) if variation.fault().is_some_and(|fault| fact == Fact::Happened(fault.name())))
            || action
                .base()
                .is_some_and(|base| actors::happens_in(fact, &from.world, base, cell))
    }

    fn happens(&self, fact: Fact, from: &State, action: &Action, cell: Option<Cell>) -> bool {
        if let Fact::Happened(word) = fact
            && let Some(id) = Id::parse(word)
        {
            let next = self.take(from, action);
            return next.is_some_and(|next| self.violated(&next) & id.bit() != 0);
        }
        match (fact, action) {
            // Repeating the step costs as much as taking it, and producers never respond.
            (Fact::Answered(..), Action::Step(BaseAction::Deliver { message, .. }))
                if message.is_answer_to_producer() =>
            {
                false
            }
            (Fact::Answered(who, request, error), _) => {
                let pattern = (who, request, error);
                let sent = self.output(from, action).messages;
                sent.iter()
                    .any(|message| responses::matches(self, &from.world, message, pattern))
            }
            (_, Action::Step(step)) => actors::happens(self, fact, &from.world, step, cell),
            (_, _) => Self::happens_in(fact, from, action, cell),
        }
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
