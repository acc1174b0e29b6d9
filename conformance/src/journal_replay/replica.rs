//! A cluster member's storage on a simulated disk.

use std::io;
use std::sync::Arc;

use fencepost::types::{LeaderEpoch, Timestamp};
use fencepost_broker::cluster::engine_config;
use fencepost_storage::replica::{
    Applier, Directory, EncodedGroup, LeaderState, ReplicaStore, convert,
};
use fencepost_storage::{Config, Disk, Options, SimDisk, Stored};

use super::broker::START;

/// Small, so that a snapshot has many chunks.
const CHUNK_BYTES: usize = 512;

pub(super) struct Replica {
    store: ReplicaStore,
    applier: Applier,
}

impl Replica {
    pub(super) fn new() -> io::Result<Self> {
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

    fn following(store: ReplicaStore) -> io::Result<Self> {
        let (applier, _) = store.follow(engine_config(0).tracked)?;
        Ok(Self { store, applier })
    }

    /// Applies what it lacks of the committed log.
    pub(super) fn apply(&mut self, log: &[EncodedGroup]) -> io::Result<()> {
        log.iter()
            .try_for_each(|it| self.applier.apply(it, |_| ()))
            .map_err(io::Error::other)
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
        Self::following(self.store)
    }

    pub(super) fn lead(&mut self, term: i32) -> io::Result<LeaderState> {
        self.store.lead(LeaderEpoch::new(term))
    }
}
