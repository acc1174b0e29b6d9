//! Conditions on the shards model. Consumers and responses reveal only what is committed; other facts refer to the leaders.

use super::observable::{Observable, has_verb, observes_actors};
use crate::shards::{Action, Event, Shards, State};
use fencepost_spec::condition::{Fact, MERGED, Test, Txn, events};
use fencepost_spec::coverage::Cell;
use fencepost_spec::observation::{actors, consumers, responses};
use fencepost_spec::system;
use fencepost_spec::view::{Field, Object, Value};
use stateright::Model;

impl Observable for Shards {
    const WORDS: &[&str] = events::SHARDS;

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        match fact {
            // A request waits instead of getting a retriable error, and a commit delivers its responses at once.
            Fact::Response(.., error) if error.is_retriable() => false,
            Fact::Happened(verb) if MERGED.contains(&verb) => false,
            Fact::Happened("lost-message" | "early-timeout") => true,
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
            Fact::Skipped(None, _) | Fact::Received(None, _) => self
                .committed_data(state)
                .any(|it| consumers::in_partition(&self.system, it, it.log_end, fact)),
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
        let mut happens = match action {
            Action::Shard(_, Event::Elect | Event::ElectUpToDate) => {
                matches!(fact, Fact::Happened("election" | "elect"))
            }
            Action::DeleteTopic => {
                matches!(fact, Fact::Happened("topic-deletion" | "delete_topic"))
            }
            _ => false,
        };
        let next = self.take(from, action, &mut |before, step, _| {
            happens |= match (fact, step) {
                // A response counts when it is delivered: an election discards one that still waits for a commit.
                (Fact::Response(who, request, error), system::Action::Deliver { message, .. }) => {
                    responses::matches(&self.system, before, message, (who, request, error))
                }
                (Fact::Response(..), _) => false,
                _ => actors::happens(&self.system, fact, before, step),
            }
        });
        let Fact::Happened(fault) = fact else {
            return happens;
        };
        let budget = |state: &State| state.faults.iter().find(|(name, _)| *name == fault);
        happens || next.is_some_and(|next| budget(&next) != budget(from))
    }

    fn step_into(
        &self,
        from: &State,
        action: &Action,
        to: &mut State,
        _: &mut Option<Cell>,
    ) -> bool {
        self.next_state(from, *action)
            .map(|next| *to = next)
            .is_some()
    }
}
