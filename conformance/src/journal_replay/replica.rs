//! A cluster member's storage on a simulated disk.

use std::io;
use std::sync::Arc;

use fencepost::types::{LeaderEpoch, Timestamp};
use fencepost_broker::cluster::engine_config;
use fencepost_storage::replica::{
    Applier, Directory, EncodedGroup, FollowerState, LeaderState, ReplicaStore, convert,
};
use fencepost_storage::{Config, Disk, Entry, Options, SimDisk, Stored};

use super::broker::START;

/// Small, so that a snapshot has many chunks.
const CHUNK_BYTES: usize = 512;

pub(super) struct Replica {
    store: ReplicaStore,
    applier: Applier,
}

impl Replica {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self::with_state()?.0)
    }

    /// An empty replica, and the state from which its broker starts.
    pub(super) fn with_state() -> io::Result<(Self, FollowerState)> {
        let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(0));
        // Every path creates replicas, and each preallocates journal files.
        let options = Options {
            journal_file_bytes: 16 << 10,
            ..Options::default()
        };
        let store = convert(&disk, options, "replay", |_| Ok("unused".into()))
            .and_then(|()| Directory::open(disk, options)?.store(0, Config::new()));
        Self::following(store.map_err(io::Error::other)?)
    }

    fn following(store: ReplicaStore) -> io::Result<(Self, FollowerState)> {
        let (applier, state) = store.follow(engine_config(0).tracked)?;
        Ok((Self { store, applier }, state))
    }

    /// Applies what it lacks of the committed log. Returns the metadata in that, which the engine would pass to the broker.
    pub(super) fn apply(&mut self, log: &[EncodedGroup]) -> io::Result<Vec<Entry>> {
        let (tracked, mut metadata) = (engine_config(0).tracked, Vec::new());
        for group in log {
            let observe = |entry: &Entry| match entry {
                Entry::Batch { at, .. } if *at != tracked => {}
                Entry::Batch { .. } | Entry::Metadata(_) => metadata.push(entry.clone()),
            };
            self.applier
                .apply(group, observe)
                .map_err(io::Error::other)?;
        }
        Ok(metadata)
    }

    pub(super) fn checkpoint(&mut self) -> io::Result<()> {
        self.store.background().checkpoint(START.now).map(drop)
    }

    /// Compacts what it has applied. Returns what a leader may now read from segments.
    pub(super) fn compact(&mut self, now: Timestamp) -> io::Result<Stored> {
        self.applier.caught_up();
        let background = self.store.background();
        background.compact(now)?;
        background.checkpoint(now)
    }

    pub(super) fn install_snapshot(mut self, sender: &mut Self) -> io::Result<Self> {
        sender.checkpoint()?;
        let mut export = sender.store.export()?;
        self.store.begin_import()?;
        while self
            .store
            .import(export.next_chunk(CHUNK_BYTES)?)?
            .is_none()
        {}
        self.store.install()?;
        Ok(Self::following(self.store)?.0)
    }

    pub(super) fn lead(&mut self, term: i32) -> io::Result<LeaderState> {
        self.store.lead(LeaderEpoch::new(term))
    }
}
