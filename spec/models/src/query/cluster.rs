//! Conditions on the cluster model.

use super::condition::{Fact, Txn};
use super::observable::{Observable, has_verb};
use super::term::Term;
use crate::cluster::{Action, Cluster, State};
use fencepost_spec::coverage::Cell;
use stateright::Model;

impl Observable for Cluster {
    #[rustfmt::skip]
    const WORDS: &[&str] = &["fetch", "reserve_producer_ids", "commit_records", "apply_committed", "reject_proposal", "renew_lease", "elect_leader", "commit_term", "load_state", "fall_behind"];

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

    fn value_in(&self, term: Term, state: &State) -> Option<i32> {
        self.leader.value_in(term, &state.leader)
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
