//! Raft's state machine: it passes committed groups to storage, and moves the base of the log behind its checkpoints.
//!
//! The broker's own state machines are not here. They run ahead of the log, and only on the leader.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;

use fencepost_storage::replica::{Applier, EncodedGroup, ReplicaStore};
use fencepost_storage::{Entry as JournalEntry, Position};
use futures_util::{Stream, TryStreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, RaftSnapshotBuilder};

use crate::api::Event;
use crate::directory::corrupt;
use crate::host::Host;
use crate::log_store::LogStore;
use crate::runtime::sleep;
use crate::space::FreeSpace;
use crate::types::{Base, Entry, LogId, Snapshot, SnapshotMeta, StoredMembership, Types};

pub(crate) type Raft = openraft::Raft<Types, StateMachine>;

/// The state after one entry.
#[derive(Clone)]
struct Point {
    last: Option<LogId>,
    position: Position,
    membership: Rc<StoredMembership>,
}

impl From<Base> for Point {
    fn from(base: Base) -> Self {
        Self {
            last: base.last,
            position: base.position,
            membership: Rc::new(base.membership),
        }
    }
}

struct Applied {
    applier: Applier,
    current: Point,
    /// One for each applied entry after the base.
    history: VecDeque<Point>,
    /// Groups are skipped, because a snapshot will replace the data. See [`crate::discard`].
    is_discarded: bool,
}

#[derive(Clone)]
pub(crate) struct StateMachine {
    host: Rc<Host>,
    store: LogStore,
    applied: Rc<RefCell<Applied>>,
}

impl StateMachine {
    pub(crate) fn new(
        host: Rc<Host>,
        store: LogStore,
        applier: Applier,
        is_discarded: bool,
    ) -> Self {
        let applied = Rc::new(RefCell::new(Applied {
            applier,
            current: store.log().state().base.clone().into(),
            history: VecDeque::new(),
            is_discarded,
        }));
        Self {
            host,
            store,
            applied,
        }
    }

    pub(crate) fn caught_up(&self) {
        self.applied.borrow_mut().applier.caught_up();
    }

    pub(crate) fn corruption(&self) -> Option<String> {
        self.applied.borrow().applier.corruption()
    }

    pub(crate) fn free_space(&self) -> FreeSpace {
        let (applied, log) = (self.applied.borrow(), self.store.log());
        let unapplied = log.bytes_beyond(applied.applier.applied());
        FreeSpace::new(applied.applier.space(), unapplied, || log.preallocated())
    }

    pub(crate) fn is_discarded(&self) -> bool {
        self.applied.borrow().is_discarded
    }

    /// Skips all groups until a snapshot is installed.
    pub(crate) fn stop_applying(&self) {
        self.applied.borrow_mut().is_discarded = true;
    }

    /// Replaces the store's data, and shows the result to the broker.
    pub(crate) async fn reopen(
        &self,
        replace: impl FnOnce(&mut ReplicaStore) -> io::Result<()> + Send + 'static,
    ) -> io::Result<()> {
        let tracked = self.host.config.tracked;
        let reopened = self.host.with_store(move |store| {
            replace(store)?;
            store.follow(tracked)
        });
        let (applier, state) = reopened.await?;
        self.applied.borrow_mut().applier = applier;
        self.host.emit(Event::Installed(Box::new(state)));
        Ok(())
    }

    /// Moves the base past the entries before `needed_from` that a checkpoint holds.
    pub(crate) fn advance_base(&self, needed_from: u64) {
        let Applied {
            applier, history, ..
        } = &mut *self.applied.borrow_mut();
        let checkpointed = applier.checkpointed();
        let count = history.partition_point(|it| {
            it.position <= checkpointed && it.last.is_some_and(|id| id.index < needed_from)
        });
        if let Some(point) = history.drain(..count).next_back() {
            self.store.log().update(|state| {
                state.base.last = point.last;
                state.base.position = point.position;
                state.base.membership.clone_from(&point.membership);
            });
        }
    }

    fn apply_entry(&self, Entry { log_id, payload }: Entry) -> io::Result<()> {
        let Applied {
            applier,
            current,
            history,
            is_discarded,
        } = &mut *self.applied.borrow_mut();
        match payload {
            EntryPayload::Blank => {}
            EntryPayload::Membership(membership) => {
                current.membership = Rc::new(StoredMembership::new(Some(log_id), membership))
            }
            EntryPayload::Normal(group) if group.previous != current.position => {
                return Err(io::Error::other(format!(
                    "the journal ends at {}, but entry {log_id} holds {group}",
                    current.position.0
                )));
            }
            EntryPayload::Normal(group) => {
                if !*is_discarded {
                    self.apply_group(applier, &group)?;
                }
                current.position = group.last;
            }
        }
        current.last = Some(log_id);
        history.push_back(current.clone());
        Ok(())
    }

    fn apply_group(&self, applier: &mut Applier, group: &EncodedGroup) -> io::Result<()> {
        let mut tracked = Vec::new();
        let observe = |entry: &JournalEntry| match entry {
            JournalEntry::Batch { at, .. } if *at != self.host.config.tracked => {}
            JournalEntry::Batch { .. } | JournalEntry::Metadata(_) => tracked.push(entry.clone()),
        };
        applier.apply(group, observe).map_err(io::Error::other)?;
        if !tracked.is_empty() {
            self.host.emit(Event::Applied(tracked));
        }
        Ok(())
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotData = Base;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let current = &self.applied.borrow().current;
        Ok((current.last, StoredMembership::clone(&current.membership)))
    }

    async fn apply<S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin>(
        &mut self,
        mut entries: S,
    ) -> io::Result<()> {
        let mut bytes = 0;
        while let Some((Entry { log_id, .. }, responder)) = entries.try_next().await? {
            // Other members can commit an entry before this one has fsynced it. A checkpoint must not overtake the log, because a
            // recovery continues from there.
            if self.store.log().is_unwritten(log_id.index) {
                self.store.durable().await?;
            }
            // A leader limits its backlog by rejecting Produce, and must still commit deletions.
            while responder.is_none() && self.applied.borrow().applier.is_full() {
                // The wait would never end. If this node were then elected, it would hold the leadership and serve nothing.
                if let Some(directory) = self.applied.borrow().applier.unwritable_partition() {
                    self.host
                        .fail(corrupt(&format!("{directory} cannot be written")));
                }
                sleep(self.host.config.heartbeat()).await;
            }
            // The stream has no groups: see `LogStore::entries_stream`.
            let entry = self.store.log().read(log_id.index)?;
            let entry = entry.ok_or_else(|| {
                io::Error::other(format!("the log lacks the committed entry {log_id}"))
            })?;
            bytes += crate::types::entry_bytes(&entry);
            self.apply_entry(entry)?;
            if let Some(responder) = responder {
                responder.send(());
            } else if bytes > self.host.config.message_bytes {
                // A long replay must not delay heartbeats.
                bytes = 0;
                sleep(std::time::Duration::from_micros(100)).await;
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    /// The files are already staged as `base.generation`. The journal record commits them.
    async fn install_snapshot(&mut self, _: &SnapshotMeta, base: Base) -> io::Result<()> {
        self.applied.borrow_mut().history.clear();
        self.store.log().update(|state| state.base = base.clone());
        self.store.durable().await?;
        self.reopen(ReplicaStore::install).await?;
        tracing::info!(node = self.host.identity.id.node, "installed a snapshot");
        let applied = &mut *self.applied.borrow_mut();
        (applied.current, applied.is_discarded) = (base.into(), false);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let base = self.store.log().state().base.clone();
        Ok(base.last.is_some().then(|| base.into_snapshot()))
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    type SnapshotData = Base;

    /// Copies nothing: it reports the base, after which openraft purges the log up to there.
    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let base = self.store.log().state().base.clone();
        self.store.durable().await?;
        Ok(base.into_snapshot())
    }
}
