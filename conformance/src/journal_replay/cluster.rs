//! The cluster model and the broker, side by side on one path.
//!
//! Like the model, this treats Raft as a contract: the model's steps decide what is committed and which node leads. The nodes,
//! the replicated commit gate, the replicas' storage and snapshots are production code.

use std::io;

use fencepost_spec::cluster::{Action, Cluster, Election, State};
use fencepost_spec::journal::{self, Record};
use fencepost_spec::world;
use fencepost_storage::Group;
use fencepost_storage::replica::{EncodedGroup, LeaderState};
use stateright::Model;

use super::broker::{Broker, text};
use super::path::Path;
use super::replica::Replica;
use super::walk::Walk;

/// From the first election of a fail-over until a leader has loaded its state.
#[derive(Default)]
struct FailOver {
    /// The old leader keeps running.
    is_partition: bool,
    /// The deposed leader is elected again.
    is_rejoin: bool,
    /// How many of the model's uncommitted records the elections have dropped.
    lost: u8,
}

pub(super) struct ClusterPath<'a> {
    model: &'a Cluster,
    state: State,
    path: Path<'a>,
    /// The committed log.
    log: Vec<EncodedGroup>,
    term: i32,
    leader: Replica,
    deposed: Option<(Broker, Replica)>,
    /// The replica that needs a snapshot.
    absent: Option<Replica>,
    fail_over: Option<FailOver>,
}

impl<'a> ClusterPath<'a> {
    pub(super) fn new(model: &'a Cluster, seed: u64) -> Result<Self, String> {
        let mut leader = Replica::new().map_err(text)?;
        Ok(Self {
            path: Path::new(&model.leader, seed, Some(leader.lead(1).map_err(text)?))?,
            state: model.init_states().remove(0),
            model,
            log: Vec::new(),
            term: 1,
            leader,
            deposed: None,
            absent: None,
            fail_over: None,
        })
    }

    /// The leader's state as the journal model sees it, with commit in place of fsync.
    fn as_journal(&self) -> journal::State {
        let mut state = self.state.leader.clone();
        let committed = std::mem::take(&mut state.journal.trusted);
        state.journal.unflushed.drain(..usize::from(committed));
        state
    }

    fn append(&mut self, groups: Vec<Group>) {
        self.log.extend(
            groups
                .into_iter()
                .flat_map(|it| EncodedGroup::split(it, usize::MAX)),
        );
    }

    fn fall_behind(&mut self) -> io::Result<()> {
        let replica = self.absent.insert(Replica::new()?);
        replica.apply(&self.log)?;
        replica.checkpoint()
    }

    /// The next leader's replica, with the whole log.
    fn successor(&mut self, is_rejoin: bool) -> io::Result<(LeaderState, Replica)> {
        let mut replica = if let Some(absent) = self.absent.take() {
            self.leader.apply(&self.log)?;
            absent.install_snapshot(&mut self.leader)?
        } else {
            let rejoined = self.deposed.take_if(|_| is_rejoin);
            let mut replica = rejoined.map_or_else(Replica::new, |(_, it)| Ok(it))?;
            replica.apply(&self.log)?;
            replica
        };
        Ok((replica.lead(self.term)?, replica))
    }

    fn load(&mut self) -> Result<(), String> {
        let fail_over = self.fail_over.take().ok_or("no election precedes this")?;
        let inherited = self.path.take_uncommitted(fail_over.lost);
        self.append(inherited);
        let (state, replica) = self.successor(fail_over.is_rejoin).map_err(text)?;
        let old = (
            self.path.fail_over(state, self.as_journal())?,
            std::mem::replace(&mut self.leader, replica),
        );
        if fail_over.is_partition {
            self.deposed = Some(old);
        }
        Ok(())
    }
}

impl Walk for ClusterPath<'_> {
    type State = State;
    type Action = Action;

    fn is_crash(action: &Action) -> bool {
        matches!(action, Action::Elect(..))
    }

    fn state(&self) -> &State {
        &self.state
    }

    fn enabled(&self) -> Vec<Action> {
        let journal = &self.state.leader.journal;
        let uncommitted = &journal.unflushed[journal.trusted.into()..];
        // The broker's quorum round takes everything that was appended before it.
        let commit = Action::Commit(uncommitted.len() as u8);
        let is_possible = |action: &Action| match *action {
            // The broker has recorded this block earlier.
            _ if uncommitted.contains(&Record::ProducerIds) => {
                [commit, Action::RenewLease].contains(action)
            }
            Action::Commit(_) => *action == commit,
            Action::Elect(_, retained) => self.path.is_boundary(retained - journal.trusted),
            // The cleaner chooses its own steps.
            Action::Leader(journal::Action::Step(world::Action::Compact(_))) => false,
            _ => true,
        };
        let steps = self.model.next_steps(&self.state).into_iter();
        steps
            .map(|(action, _)| action)
            .filter(is_possible)
            .collect()
    }

    fn take(&mut self, action: Action) -> Result<(), String> {
        let next = self
            .model
            .next_state(&self.state, action)
            .ok_or("the action is not enabled")?;
        let before = std::mem::replace(&mut self.state, next);
        let committed = self.path.take_committed();
        self.append(committed);
        let next = self.as_journal();
        match action {
            Action::Leader(step) => self.path.take_replicated(step, next),
            Action::Commit(records) => self
                .path
                .take_replicated(journal::Action::Flush(records), next),
            Action::Deposed(world::Action::Deliver { message, .. }) => {
                let (deposed, _) = self.deposed.as_mut().ok_or("no leader was deposed")?;
                self.path.send_to_deposed(deposed, &message, next)
            }
            Action::Elect(election, retained) => {
                self.term += 1;
                let fail_over = self.fail_over.get_or_insert_default();
                fail_over.is_partition |= election == Election::Partition;
                fail_over.is_rejoin = election == Election::Rejoin;
                fail_over.lost += before.leader.journal.unflushed.len() as u8 - retained;
                Ok(())
            }
            Action::Load => self.load(),
            Action::FallBehind => self.fall_behind().map_err(text),
            // These happen inside Raft. The broker only sees that a commit or a load is delayed.
            Action::Apply | Action::Reject(_) | Action::RenewLease | Action::CommitTerm => Ok(()),
            other => Err(format!("{other} cannot be replayed")),
        }
    }
}
