//! Conditions on the offsets model. `group committed offset` is that of topic 0.

use super::condition::{Fact, Txn};
use super::observable::{Observable, has_verb};
use super::term::Term;
use crate::offsets::{Action, Group, State, violated};
use fencepost_spec::coverage::Cell;
use fencepost_spec::properties::Id;
use stateright::Model;

impl Observable for Group {
    #[rustfmt::skip]
    const WORDS: &[&str] = &["offset_fetch", "txn_offset_commit", "end", "offset_commit", "delete_topic", "create_topic"];

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        matches!(
            fact,
            Fact::Violated(Id::S1 | Id::S6 | Id::S7)
                | Fact::Happened("plain-commit" | "refused-partition" | "topic-deletion")
                | Fact::Compare(Term::CommittedOffset, _, Term::Literal(_))
        )
    }

    fn transactions(&self) -> Vec<Txn> {
        Vec::new()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Violated(id) => violated(self, state) & id.bit() != 0,
            Fact::Compare(Term::CommittedOffset, order, Term::Literal(n)) => {
                let committed = state.offsets.committed[0].map_or(0, |it| it.offset);
                order.holds(committed.into(), n)
            }
            _ => false,
        }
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
