//! The cluster model and the broker, side by side on one path.
//!
//! Like the model, this treats Raft as a contract: the model's steps decide what is committed and which node leads. The nodes,
//! the replicated commit gate, the replicas' storage, the log cleaner and snapshots are production code.

use fencepost_spec::system;
use fencepost_spec::system::Actors;
use std::io;
use std::time::Duration;

use fencepost_spec::types::PartitionIndex;
use fencepost_spec_models::cluster::{Action, Election, State};
use fencepost_spec_models::journal::{self, Node};
use fencepost_storage::replica::{EncodedGroup, LeaderState};
use fencepost_storage::{Group, Position};

use super::broker::{Broker, START, text};
use super::compare;
use super::path::{Path, Replayer, Step, config};
use super::replica::Replica;
use super::settings::LogLayout;

/// From the first election of a failover until a leader has loaded its state.
struct FailOver {
    /// The old leader keeps running.
    is_partition: bool,
    /// The deposed leader is elected again.
    is_rejoin: bool,
    /// The last entry that the elections have retained.
    retained: Position,
    /// Whether a new leader has committed the entries up to there.
    is_committed: bool,
}

pub(super) struct ClusterPath<'a> {
    model: &'a Node,
    path: Path<'a>,
    layout: LogLayout,
    seed: u64,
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
    pub(super) fn new(model: &'a Node, seed: u64) -> Result<Self, String> {
        let layout = LogLayout::of(seed);
        let mut leader = Replica::new(layout).map_err(text)?;
        let state = leader.lead(1).map_err(text)?;
        let broker = Broker::lead(state, config(model, layout, seed), START)?;
        Ok(Self {
            path: Path::new(model, broker)?,
            model,
            layout,
            seed,
            log: Vec::new(),
            term: 1,
            leader,
            deposed: None,
            absent: None,
            fail_over: None,
        })
    }

    /// Commits what precedes the model's next uncommitted record, and completes a quorum round if there is none.
    fn replicate(&mut self) -> Result<(), String> {
        while self.path.commit_unmodelled()? {}
        self.path.broker.log.confirm();
        let committed = self.path.broker.log.take_committed();
        self.append(committed);
        Ok(())
    }

    fn append(&mut self, groups: Vec<Group>) {
        let encode = |group| EncodedGroup::split(group, usize::MAX);
        self.log.extend(groups.into_iter().flat_map(encode));
    }

    /// The new leader has this many of the uncommitted records.
    fn elect(&mut self, election: Election, records: u8) {
        self.term += 1;
        let retained = self.path.position(records);
        let fail_over = self.fail_over.get_or_insert(FailOver {
            is_partition: election == Election::Partition,
            is_rejoin: false,
            retained,
            is_committed: false,
        });
        fail_over.is_rejoin = election == Election::Rejoin;
        if !fail_over.is_committed {
            fail_over.retained = retained;
        }
    }

    fn fall_behind(&mut self) -> io::Result<()> {
        let replica = self.absent.insert(Replica::new(self.layout)?);
        replica.apply(&self.log)?;
        replica.checkpoint()
    }

    /// One pass of the leader's cleaner, after `delete.retention.ms`.
    fn compact(&mut self, partition: PartitionIndex, model: &Actors) -> Result<(), String> {
        let broker = &mut self.path.broker;
        broker.pass(Duration::from_millis(10));
        self.leader.apply(&self.log).map_err(text)?;
        let stored = self.leader.compact(broker.clock.now).map_err(text)?;
        broker.node.stored(stored.below);
        compare::compacted(broker, &model.partitions[usize::from(partition.0)])
    }

    /// The next leader's replica, with the whole log.
    fn successor(&mut self, is_rejoin: bool) -> io::Result<(LeaderState, Replica)> {
        let mut replica = if let Some(absent) = self.absent.take() {
            self.leader.apply(&self.log)?;
            absent.install_snapshot(&mut self.leader)?
        } else {
            let rejoined = self.deposed.take_if(|_| is_rejoin);
            let mut replica =
                rejoined.map_or_else(|| Replica::new(self.layout), |(_, it)| Ok(it))?;
            replica.apply(&self.log)?;
            replica
        };
        Ok((replica.lead(self.term)?, replica))
    }

    fn load(&mut self, step: Step<'_, journal::State>) -> Result<(), String> {
        let fail_over = self.fail_over.take().ok_or("no election precedes this")?;
        let inherited = self.path.broker.log.take_uncommitted(fail_over.retained);
        self.append(inherited);
        let (state, replica) = self.successor(fail_over.is_rejoin).map_err(text)?;
        self.seed += 1;
        let config = config(self.model, self.layout, self.seed);
        let broker = Broker::lead(state, config, self.path.broker.clock)?;
        let old = (
            self.path.replace(broker, step)?,
            std::mem::replace(&mut self.leader, replica),
        );
        if fail_over.is_partition {
            self.deposed = Some(old);
        }
        Ok(())
    }
}

/// The leader's state as the journal model sees it, with commit in place of fsync.
fn as_journal(state: &State) -> journal::State {
    let mut state = state.leader.clone();
    let journal = &mut state.journal;
    let committed = std::mem::take(&mut journal.trusted);
    journal.unflushed.drain(..usize::from(committed));
    for waiting in &mut journal.waiting {
        waiting.after -= committed;
    }
    state
}

impl Replayer for ClusterPath<'_> {
    type State = State;
    type Action = Action;

    fn is_crash(action: &Action) -> bool {
        matches!(action, Action::Elect(..))
    }

    fn take(&mut self, action: Action, step: Step<'_, State>) -> Result<(), String> {
        let committed = step.before.leader.journal.trusted;
        let (before, after) = (as_journal(step.before), as_journal(step.after));
        let step = Step::new(&before, &after, step.is_new);
        if self.fail_over.is_none() {
            self.replicate()?;
        }
        match action {
            Action::Leader(action) => {
                if let journal::Action::Step(system::Action::Compact(partition)) = action {
                    self.compact(partition, &after.world)?;
                }
                self.path.take(action, step)
            }
            Action::Commit(records) => self.path.take(journal::Action::Flush(records), step),
            Action::Deposed(system::Action::Deliver { message, .. }) => {
                let (deposed, _) = self.deposed.as_mut().ok_or("no leader was deposed")?;
                self.path.send_to_deposed(deposed, &message, &after)
            }
            Action::Elect(election, retained) => {
                self.elect(election, retained - committed);
                Ok(())
            }
            Action::CommitTerm => {
                let fail_over = self.fail_over.as_mut();
                fail_over.ok_or("no election precedes this")?.is_committed = true;
                Ok(())
            }
            Action::Load => self.load(step),
            Action::FallBehind => self.fall_behind().map_err(text),
            // These happen inside Raft. The broker only sees that a commit or a load is delayed.
            Action::Apply | Action::Reject(_) | Action::RenewLease => Ok(()),
            other => Err(format!("{other} cannot be replayed")),
        }
    }
}
