//! The next-state relation.

use super::Cluster;
use super::action::{Action, Election};
use super::state::{Phase, State};
use crate::journal::{self, Record};
use fencepost_spec::system;
use fencepost_spec::types::Offset;

impl Cluster {
    /// The actions that may be enabled, in a fixed order. Clients wait while no leader serves: their steps commute with Raft's.
    pub(super) fn candidates(&self, state: &State, actions: &mut Vec<Action>) {
        let (journal, rules) = (&state.leader.journal, &self.rules);
        let is_applied = journal.trusted == 0 || !rules.load_after_apply;
        match state.phase {
            Phase::Serving => {
                self.requests(state, actions);
                self.proposals(state, actions);
            }
            Phase::Elected if rules.load_after_term_commit => actions.push(Action::CommitTerm),
            Phase::Elected => actions.extend([Action::CommitTerm, Action::Load]),
            Phase::TermCommitted => actions.extend(is_applied.then_some(Action::Load)),
        }
        if journal.trusted > 0 {
            actions.push(Action::Apply);
        }
        if state.faults.elections > 0 {
            self.elections(state, actions);
        }
    }

    fn requests(&self, state: &State, actions: &mut Vec<Action>) {
        let mut steps = Vec::new();
        self.leader.candidates(&state.leader, &mut steps);
        let reaches_deposed = state.deposed.is_some() && state.faults.stale_requests > 0;
        for step in steps {
            match step {
                journal::Action::Flush(_) => continue,
                // The cleaner sees applied records only.
                journal::Action::Step(system::Action::Compact(_))
                    if state.leader.journal.end() > 0 =>
                {
                    continue;
                }
                journal::Action::Step(delivery @ system::Action::Deliver { message, .. })
                    if reaches_deposed && message.is_from_producer() =>
                {
                    actions.push(Action::Deposed(delivery));
                }
                _ => {}
            }
            actions.push(Action::Leader(step));
        }
    }

    fn proposals(&self, state: &State, actions: &mut Vec<Action>) {
        let journal = &state.leader.journal;
        let uncommitted = journal.end() - journal.trusted;
        if state.rejected > 0 && self.rules.retry_rejected_proposals {
            actions.push(Action::RenewLease);
        } else {
            actions.extend((state.rejected + 1..=uncommitted).map(Action::Commit));
        }
        if state.faults.rejected_proposals > 0 && state.rejected == 0 && journal.trusted == 0 {
            actions.extend((1..=uncommitted).map(Action::Reject));
        }
        if state.faults.absences > 0 && state.faults.elections > 0 && journal.end() == 0 {
            actions.push(Action::FallBehind);
        }
    }

    fn elections(&self, state: &State, actions: &mut Vec<Action>) {
        let journal = &state.leader.journal;
        let fewest = if self.rules.election_keeps_committed {
            journal.trusted
        } else {
            0
        };
        let most = if state.rejected > 0 { 0 } else { journal.end() };
        let is_serving = state.phase == Phase::Serving;
        let kinds = [
            (Election::Crash, true),
            (Election::Partition, is_serving),
            (Election::Rejoin, state.deposed.is_some()),
        ];
        for (election, _) in kinds.into_iter().filter(|(_, is_possible)| *is_possible) {
            actions.extend((fewest..=most).map(|retained| Action::Elect(election, retained)));
        }
    }

    /// Overwrites `next` with the successor by one of the state's actions. Returns whether the action was enabled.
    pub fn take_into(&self, state: &State, action: &Action, next: &mut State) -> bool {
        next.clone_from(state);
        let journal = &mut next.leader.journal;
        let mut is_enabled = true;
        match *action {
            Action::Leader(step) => {
                is_enabled = self.leader.apply(&state.leader, &step, &mut next.leader)
            }
            Action::Deposed(step) => is_enabled = self.deliver_to_deposed(next, step).is_some(),
            Action::Commit(records) => {
                journal.trusted += records;
                skip_rejected(next);
            }
            Action::Apply => journal.flush(1),
            Action::Reject(records) => {
                next.faults.rejected_proposals -= 1;
                next.rejected = records;
            }
            Action::RenewLease => {
                next.rejected = 0;
                if !self.rules.load_once_per_term {
                    let slots = next.leader.world.coordinators[0].slots.iter_mut();
                    slots
                        .zip(&journal.transactions)
                        .for_each(|(slot, applied)| slot.metadata = *applied);
                }
            }
            Action::Elect(election, retained) => self.elect(next, election, retained),
            Action::CommitTerm => {
                journal.trusted = journal.end();
                next.phase = Phase::TermCommitted;
            }
            Action::Load => self.load(next),
            Action::FallBehind => {
                next.faults.absences -= 1;
                next.absent = Some(next.leader.world.partitions[0].log.to_vec());
            }
        }
        if is_enabled {
            self.normalise(next);
        }
        is_enabled
    }

    /// Releases responses, and drops the distinctions that no remaining fault can expose.
    fn normalise(&self, state: &mut State) {
        let journal = &mut state.leader.journal;
        if state.faults.elections == 0 && state.phase == Phase::Serving {
            journal.flush(journal.end());
        } else if !self.scenario.lagging_apply {
            journal.flush(journal.trusted);
        }
        if state.faults.stale_requests == 0 && !state.rejoined {
            state.deposed = None;
        }
        state.leader.release();
        state.seal();
    }
}

/// A commit after a rejected proposal that was never retried: its records stay in the leader's memory only.
fn skip_rejected(state: &mut State) {
    let journal::State { world, journal, .. } = &mut state.leader;
    let applied = (journal.transactions.clone(), journal.membership);
    for _ in 0..std::mem::take(&mut state.rejected) {
        if let record @ Record::Partition(partition) = journal.unflushed[0] {
            let unapplied = journal.unflushed.iter().filter(|it| **it == record).count();
            let end = world.partitions[usize::from(partition.0)].log_end;
            state
                .holes
                .push((partition, Offset(end.0 - unapplied as u8)));
        }
        journal.flush(1);
    }
    (journal.transactions, journal.membership) = applied;
}
