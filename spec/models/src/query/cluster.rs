//! Conditions on the cluster model.

use super::observable::{Observable, has_verb};
use crate::cluster::{Action, Cluster, State};
use fencepost_spec::condition::{Fact, Test, Txn, events};
use fencepost_spec::coverage::Cell;
use fencepost_spec::view::{Field, Object, Value};
use stateright::Model;

impl Observable for Cluster {
    const WORDS: &[&str] = events::CLUSTER;

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        match fact {
            Fact::Happened("stale-request" | "rejected-proposal" | "absent-replica") => true,
            Fact::Happened("power-cut" | "kill") => false,
            _ => self.leader.observes(fact),
        }
    }

    fn transactions(&self) -> Vec<Txn> {
        self.leader.transactions()
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Violated(id) => {
                self.leader.violated(&state.leader) & id.bit() != 0
                    || self.leader.violated_terminally(&state.leader) & id.bit() != 0
                        && self.next_states(state).is_empty()
            }
            Fact::Skipped(..) | Fact::Received(..) => {
                self.leader.holds_in(fact, &self.loaded_leader(state))
            }
            _ => self.leader.holds_in(fact, &state.leader),
        }
    }

    fn observes_test(&self, test: &Test) -> bool {
        self.leader.observes_test(test)
    }

    fn read(&self, state: &State, object: Object, field: &Field) -> Value {
        self.leader.read(&state.leader, object, field)
    }

    fn happens(&self, fact: Fact, from: &State, action: &Action) -> bool {
        match action {
            Action::Leader(step) => self.leader.happens(fact, &from.leader, step),
            Action::Elect(..) => fact == Fact::Happened("election"),
            Action::Deposed(step) => {
                matches!(fact, Fact::Happened(word) if word == "stale-request" || word == step.verb().word)
            }
            Action::Reject(_) => fact == Fact::Happened("rejected-proposal"),
            Action::FallBehind => fact == Fact::Happened("absent-replica"),
            Action::Commit(_)
            | Action::Apply
            | Action::RenewLease
            | Action::CommitTerm
            | Action::Load => false,
        }
    }

    fn step_into(
        &self,
        from: &State,
        action: &Action,
        to: &mut State,
        _: &mut Option<Cell>,
    ) -> bool {
        self.take_into(from, action, to)
    }
}
