//! Conditions on the consumer group model. `group committed offset` is the sum over the partitions.

use super::condition::{Fact, Txn};
use super::observable::{Observable, has_verb};
use super::term::Term;
use crate::consumer_group::{Action, ConsumerGroup, Event, State};
use fencepost_spec::coverage::Cell;
use fencepost_spec::properties::Id;
use stateright::Model;

impl Observable for ConsumerGroup {
    #[rustfmt::skip]
    const WORDS: &[&str] = &["heartbeat", "revoke", "expire_member", "process", "txn_offset_commit", "end"];

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        matches!(
            fact,
            Fact::Violated(Id::S6 | Id::S7)
                | Fact::Happened("member-expiry" | "lost-heartbeat")
                | Fact::Compare(Term::CommittedOffset, _, Term::Literal(_))
        )
    }

    fn transactions(&self) -> Vec<Txn> {
        Vec::new()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Violated(id) => state.violated() & id.bit() != 0,
            Fact::Compare(Term::CommittedOffset, order, Term::Literal(n)) => {
                order.holds(state.committed.iter().sum::<u8>().into(), n)
            }
            _ => false,
        }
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
