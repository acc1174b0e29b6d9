//! Conditions on the replicas model. Facts about a partition or the transaction log refer to its leader.

use super::actors;
use super::condition::{Fact, Txn};
use super::diagnosis::MERGED;
use super::observable::{Observable, has_verb};
use super::term::Term;
use crate::replicas::{Action, Replicas, State};
use fencepost_spec::coverage::Cell;
use stateright::Model;

impl Observable for Replicas {
    #[rustfmt::skip]
    const WORDS: &[&str] = &["leave_isr", "fetch", "join_isr", "elect_unclean"];

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        match fact {
            Fact::Happened("absent-replica" | "unclean-election") => true,
            // Its scenarios delay a request instead of sending a retriable error, and deliver responses at once.
            Fact::Response(.., error) if error.is_retriable() => false,
            Fact::Happened(verb) if MERGED.contains(&verb) => false,
            _ => actors::observes(&self.system, fact),
        }
    }

    fn transactions(&self) -> Vec<Txn> {
        actors::transactions(&self.system)
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Violated(id) => {
                self.violated(state) & id.bit() != 0
                    || self.violated_terminally(state) & id.bit() != 0
                        && self.next_states(state).is_empty()
            }
            _ => actors::holds_in(&self.system, fact, &state.world),
        }
    }

    fn value_in(&self, term: Term, state: &State) -> Option<i32> {
        actors::value_in(term, &state.world)
    }

    fn happens(&self, fact: Fact, from: &State, action: &Action) -> bool {
        match action {
            Action::Step(step) => actors::happens(&self.system, fact, &from.world, step),
            Action::Replica(.., event) => {
                matches!(fact, Fact::Happened(word) if word == event.verb() || Some(word) == event.fault())
            }
        }
    }

    fn step_into(
        &self,
        from: &State,
        action: &Action,
        to: &mut State,
        cell: &mut Option<Cell>,
    ) -> bool {
        self.take_into(from, action, to, cell)
    }
}
