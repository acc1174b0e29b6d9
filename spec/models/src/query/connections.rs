//! Conditions on the connections model.

use super::observable::{Observable, has_verb};
use crate::connections::{Action, Connections, State};
use fencepost_spec::condition::{Fact, Txn, events};
use fencepost_spec::coverage::Cell;
use fencepost_spec::properties::Id;
use stateright::Model;

impl Observable for Connections {
    const WORDS: &[&str] = events::CONNECTIONS;

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        matches!(
            fact,
            Fact::Violated(Id::S1 | Id::S2 | Id::S6 | Id::S7)
                | Fact::Happened(
                    "resent-request"
                        | "given-up-produce"
                        | "election"
                        | "broker-restart"
                        | "producer-eviction"
                        | "rejected-request"
                )
        )
    }

    fn transactions(&self) -> Vec<Txn> {
        Vec::new()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        matches!(fact, Fact::Violated(id) if state.violated() & id.bit() != 0)
    }

    fn happens(&self, fact: Fact, _: &State, action: &Action) -> bool {
        matches!(fact, Fact::Happened(fault) if action.fault() == Some(fault))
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
