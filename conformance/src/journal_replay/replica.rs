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
use super::settings::LogLayout;

/// Small, so that a snapshot has many chunks.
const CHUNK_BYTES: usize = 512;

pub(super) struct Replica {
    store: ReplicaStore,
    applier: Applier,
    layout: LogLayout,
    /// The number of groups that it has been given.
    groups: u64,
}

impl Replica {
    pub(super) fn new(layout: LogLayout) -> io::Result<Self> {
        let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(0));
        // Every path creates replicas, and each preallocates journal files.
        let options = Options {
            journal_file_bytes: 16 << 10,
            ..layout.options()
        };
        let store = convert(&disk, options, "replay", |_| Ok("unused".into()))
            .and_then(|()| Directory::open(disk, options)?.store(0, Config::new()));
        Self::following(store.map_err(io::Error::other)?, layout)
    }

    fn following(store: ReplicaStore, layout: LogLayout) -> io::Result<Self> {
        let (applier, _) = store.follow(engine_config(0).tracked)?;
        Ok(Self {
            store,
            applier,
            layout,
            groups: 0,
        })
    }

    /// The state from which a broker starts, as of the last checkpoint.
    pub(super) fn follower_state(&self) -> io::Result<FollowerState> {
        Ok(self.store.follow(engine_config(0).tracked)?.1)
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
            self.groups += 1;
            if self.layout.checkpoint_after == Some(self.groups) {
                self.checkpoint()?;
            }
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
        Self::following(self.store, self.layout)
    }

    pub(super) fn lead(&mut self, term: i32) -> io::Result<LeaderState> {
        if self.layout.checkpoints_before_load && self.groups > 0 {
            self.checkpoint()?;
        }
        self.store.lead(LeaderEpoch::new(term))
    }
}
