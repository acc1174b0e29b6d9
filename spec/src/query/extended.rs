//! Conditions on the protocol model with its extended faults.

use super::condition::{Fact, Txn, extended_events};
use super::observable::Observable;
use super::responses;
use super::term::Term;
use crate::extended::{Action, ExtendedWorld, Id, State};
use crate::protocol::coverage::Cell;
use crate::system::{Action as Base, World};

impl Observable for ExtendedWorld {
    /// The released `ErrorCode` lacks these errors, so no response condition can name them.
    #[rustfmt::skip]
    const WORDS: &[&str] = &["resume", "CORRUPT_MESSAGE", "REQUEST_TIMED_OUT", "MESSAGE_TOO_LARGE", "KAFKA_STORAGE_ERROR", "UNKNOWN_TOPIC_ID"];

    fn has_word(action: &Action, word: &str) -> bool {
        let line = action.line();
        line.verb == word || line.field("fails") == Some(word)
    }

    fn observes(&self, fact: Fact) -> bool {
        extended_events().any(|event| fact == Fact::Happened(event)) || self.world.observes(fact)
    }

    fn transactions(&self) -> Vec<Txn> {
        self.world.transactions()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Broken(id) => self.violates(state, id.bit()),
            _ => self.world.holds_in(fact, &state.world),
        }
    }

    fn observes_term(&self, term: Term) -> bool {
        self.world.observes_term(term)
    }

    fn value_in(&self, term: Term, state: &State) -> Option<i32> {
        self.world.value_in(term, &state.world)
    }

    fn is_event(&self, fact: Fact) -> bool {
        self.world.is_event(fact)
    }

    fn happens_in(fact: Fact, from: &State, action: &Action, cell: Option<Cell>) -> bool {
        action
            .fault()
            .is_some_and(|fault| fact == Fact::Happened(fault.name()))
            || action
                .base()
                .is_some_and(|base| World::happens_in(fact, &from.world, base, cell))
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
            (Fact::Answered(..), Action::Step(Base::Deliver { message, .. }))
                if message.is_answer_to_producer() =>
            {
                false
            }
            (Fact::Answered(who, request, error), _) => {
                let pattern = (who, request, error);
                let sent = self.output(from, action).messages;
                sent.iter()
                    .any(|message| responses::matches(&self.world, &from.world, message, pattern))
            }
            (_, Action::Step(step)) => self.world.happens(fact, &from.world, step, cell),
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
