//! Conditions on the shards model. They see the leaders' state and steps, whether or not those are committed.

use super::condition::{Fact, Txn};
use super::observable::Observable;
use super::term::{MERGED, Term};
use crate::coverage::Cell;
use crate::shards::{Action, Event, Shards, State};
use stateright::Model;

impl Observable for Shards {
    fn observes(&self, fact: Fact) -> bool {
        match fact {
            // A request waits instead of getting a retriable error, and a commit delivers its responses at once.
            Fact::Answered(.., error) if error.is_retriable() => false,
            Fact::Happened(verb) if MERGED.contains(&verb) => false,
            _ => self.world.observes(fact),
        }
    }

    fn transactions(&self) -> Vec<Txn> {
        self.world.transactions()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Broken(id) => {
                self.violated(state) & id.bit() != 0
                    || self.violated_terminally(state) & id.bit() != 0
                        && self.next_states(state).is_empty()
            }
            _ => self.world.holds_in(fact, &state.world),
        }
    }

    fn observes_term(&self, term: Term) -> bool {
        self.world.observes_term(term)
    }

    fn value_in(&self, term: Term, state: &State) -> Option<i32> {
        self.world.value_in(term, &state.world)
    }

    fn happens_in(fact: Fact, _: &State, action: &Action, _: Option<Cell>) -> bool {
        match action {
            Action::Shard(_, Event::Elect | Event::ElectUpToDate) => {
                matches!(fact, Fact::Happened("election" | "elect"))
            }
            Action::DeleteTopic => {
                matches!(fact, Fact::Happened("topic-deletion" | "delete_topic"))
            }
            _ => false,
        }
    }

    fn happens(&self, fact: Fact, from: &State, action: &Action, cell: Option<Cell>) -> bool {
        let mut happens = Self::happens_in(fact, from, action, cell);
        self.take(from, action, &mut |before, step, cell| {
            happens |= self.world.happens(fact, before, step, cell)
        });
        happens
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
