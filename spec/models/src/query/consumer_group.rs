//! Conditions on the consumer group model. `group committed offset` is the sum over the partitions.

use super::observable::{Observable, has_verb, is_of_committed_offset};
use crate::consumer_group::{Action, ConsumerGroup, Event, State};
use fencepost_spec::condition::{Fact, Test, Txn, events};
use fencepost_spec::coverage::Cell;
use fencepost_spec::properties::Id;
use fencepost_spec::view::{Field, Object, Value};
use stateright::Model;

impl Observable for ConsumerGroup {
    const WORDS: &[&str] = events::CONSUMER_GROUP;

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        matches!(
            fact,
            Fact::Violated(Id::S6 | Id::S7) | Fact::Happened("member-expiry" | "lost-heartbeat")
        )
    }

    fn transactions(&self) -> Vec<Txn> {
        Vec::new()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        matches!(fact, Fact::Violated(id) if state.violated() & id.bit() != 0)
    }

    fn observes_test(&self, test: &Test) -> bool {
        is_of_committed_offset(test)
    }

    fn read(&self, state: &State, _: Object, _: &Field) -> Value {
        Value::Number(state.committed.iter().sum::<u8>().into())
    }

    fn happens(&self, fact: Fact, _: &State, action: &Action) -> bool {
        matches!(
            (fact, action.event),
            (Fact::Happened("member-expiry"), Event::Expire)
                | (Fact::Happened("lost-heartbeat"), Event::LoseHeartbeat)
        )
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
