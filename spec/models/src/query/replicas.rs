//! Conditions on the replicas model. Facts about a partition or the transaction log refer to its leader.

use super::observable::{Observable, has_verb, observes_actors};
use crate::replicas::{Action, Replicas, State};
use fencepost_spec::condition::{Fact, MERGED, Test, Txn, events};
use fencepost_spec::coverage::Cell;
use fencepost_spec::observation::actors;
use fencepost_spec::view::{Field, Object, Value};
use stateright::Model;

impl Observable for Replicas {
    const WORDS: &[&str] = events::REPLICAS;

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

    fn observes_test(&self, test: &Test) -> bool {
        observes_actors(&self.system, test)
    }

    fn read(&self, state: &State, object: Object, field: &Field) -> Value {
        self.system.read(&state.world, object, field)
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
