//! Conditions on the offsets model. `group committed offset` is that of topic 0.

use super::observable::{Observable, has_verb, is_of_committed_offset};
use crate::offsets::{Action, Group, State, violated};
use fencepost_spec::condition::{Fact, Test, Txn, events};
use fencepost_spec::coverage::Cell;
use fencepost_spec::properties::Id;
use fencepost_spec::view::{Field, Object, Value};
use stateright::Model;

impl Observable for Group {
    const WORDS: &[&str] = events::OFFSETS;

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        matches!(
            fact,
            Fact::Violated(Id::S1 | Id::S6 | Id::S7)
                | Fact::Happened("plain-commit" | "refused-partition" | "topic-deletion")
        )
    }

    fn transactions(&self) -> Vec<Txn> {
        Vec::new()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        matches!(fact, Fact::Violated(id) if violated(self, state) & id.bit() != 0)
    }

    fn observes_test(&self, test: &Test) -> bool {
        is_of_committed_offset(test)
    }

    fn read(&self, state: &State, _: Object, _: &Field) -> Value {
        Value::Number(state.offsets.committed[0].map_or(0, |it| it.offset).into())
    }

    fn happens(&self, fact: Fact, _: &State, action: &Action) -> bool {
        match action {
            Action::CommitPlainly(..) => fact == Fact::Happened("plain-commit"),
            Action::StageWithout(_) => fact == Fact::Happened("refused-partition"),
            Action::Delete(_) => fact == Fact::Happened("topic-deletion"),
            Action::Read | Action::Stage | Action::End(_) | Action::Create(_) => false,
        }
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
