//! The data directory of a cluster member.
//!
//! The journal is Raft's log, a [`RecordLog`] under `raft/`. Only committed entries reach the checkpoint and the segments,
//! through an [`Applier`]. Applying is idempotent, so Raft only needs a lower bound of what the checkpoint holds.
//!
//! A checkpoint with its segments is a *generation*. Generation 0 lies where a single node keeps it. A snapshot is staged as
//! generation N in `snapshot-N/`, and takes effect with the journal record that names it. If both do not fit on the
//! disk, the old generation is discarded first: its checkpoint is renamed to `discarded`, and its segments are deleted.

mod applier;
mod contents;
mod store;
pub(crate) mod verification;

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use fencepost::types::Timestamp;
use uuid::Uuid;

use crate::checkpoint::Checkpoint;
use crate::directory::{self, UNFINISHED_MEMBER};
use crate::disk::{read_file, replace_file};
use crate::dry_run::DryRun;
use crate::format::{self, Format};
use crate::settings::Defaults;
use crate::subdirectory::Subdirectory;
use crate::{Config, Disk, FormatError, Lock, OpenError, Options, Position, Storage, journal};

pub use crate::journal::{Address, RecordLog};
pub use crate::transfer::{Export, Import, PendingExport};
pub use applier::{Applier, EncodedGroup, Space};
pub use contents::Contents;
pub use store::{FollowerState, LeaderState, ReplicaStore, SnapshotFit};
pub use verification::{COORDINATOR_LOGS, CorruptSegment};

const RAFT: &str = "raft";

/// The file whose presence makes a directory a replica.
pub const MEMBER: &str = directory::MEMBER;

/// A file that every data directory has.
pub const FORMAT: &str = format::NAME;

/// Whether the directory belongs to a cluster.
pub fn is_replica(disk: &dyn Disk) -> Result<bool, OpenError> {
    directory::is_replica(disk)
}

/// Whether a single node has used the directory. An interrupted [`convert`] of an empty directory does not count.
pub fn holds_single_node(path: &Path) -> bool {
    let has = |name| path.join(name).exists();
    has(format::NAME) && !has(MEMBER) && !has(UNFINISHED_MEMBER)
}

/// As [`Directory::drop_corrupt_records`], for the directory of a single node.
pub fn drop_corrupt_records(disk: &dyn Disk) -> io::Result<Vec<(String, CorruptSegment)>> {
    let (_lock, _) = directory::claim(disk).map_err(io::Error::other)?;
    verification::drop_corrupt_records(disk, Options::default())
}

/// The data that a standalone node left in its directory.
#[derive(Clone, Copy, Debug)]
pub struct Inherited {
    /// Its last journal position; zero if it never ran.
    pub position: Position,
    /// A term above all its epochs.
    pub term: i32,
}

/// Turns an empty or single-node directory into a replica whose journal starts with the record from `first_record`. The last
/// step is a rename; after an interruption the directory is still a single node's.
pub fn convert(
    disk: &Arc<dyn Disk>,
    options: Options,
    identity: &str,
    first_record: impl FnOnce(Inherited) -> io::Result<Bytes>,
) -> Result<(), OpenError> {
    let failed = |error| OpenError::io(disk.as_ref(), "", error);
    if !directory::is_broker_owned(disk.as_ref())? {
        let marked = disk
            .create(UNFINISHED_MEMBER)
            .and_then(|_| disk.sync_dir(""));
        marked.map_err(failed)?;
    }
    let (mut storage, recovered) = Storage::open(disk.clone(), options)?;
    let position = storage.journal.last();
    let record = first_record(Inherited {
        position,
        term: recovered.leader_epoch.get(),
    })
    .map_err(failed)?;
    // The broker's settings are not known here, so nothing may expire.
    storage
        .background
        .checkpoint(Timestamp::from_millis(i64::MIN))
        .map_err(failed)?;
    if Checkpoint::read_existing(disk.as_ref())?.journal.applied != position {
        return Err(failed(io::Error::other(
            "some partitions cannot be written; start the broker for details",
        )));
    }
    let salt = Format::read_up_to(disk.as_ref(), u32::MAX)?.salt;
    let write = || {
        let raft = Subdirectory::create(disk, RAFT)?;
        RecordLog::create(raft, options, salt)?
            .append(&[record])?
            .ok_or(io::ErrorKind::StorageFull)?;
        replace_file(disk.as_ref(), MEMBER, identity.as_bytes())
    };
    write().map_err(failed)
}

/// A locked replica directory.
#[derive(Debug)]
pub struct Directory {
    disk: Arc<dyn Disk>,
    lock: Arc<Lock>,
    salt: u64,
    options: Options,
    /// The text that was given to [`convert`].
    pub identity: String,
}

impl Directory {
    /// Locks the directory.
    pub fn open(disk: Arc<dyn Disk>, options: Options) -> Result<Self, OpenError> {
        let failed = |path, error| OpenError::io(disk.as_ref(), path, error);
        let identity = read_file(disk.as_ref(), MEMBER).map_err(|it| failed(MEMBER, it))?;
        let (lock, format) = directory::claim(disk.as_ref())?;
        // Left by the single node that this directory was.
        disk.remove_dir(journal::DIR)
            .and_then(|()| crate::reserve::give(disk.as_ref()))
            .map_err(|it| failed(journal::DIR, it))?;
        Ok(Self {
            identity: String::from_utf8_lossy(&identity).into_owned(),
            lock: Arc::new(lock),
            salt: format.salt,
            options,
            disk,
        })
    }

    /// As [`Self::open`], but neither this call nor any later one changes a file.
    #[doc(hidden)]
    pub fn open_dry_run(disk: Arc<dyn Disk>, options: Options) -> Result<Self, OpenError> {
        Self::open(Arc::new(DryRun::new(disk)), options)
    }

    /// Replaces the text that was given to [`convert`].
    #[doc(hidden)]
    pub fn set_identity(&self, identity: &str) -> io::Result<()> {
        replace_file(self.disk.as_ref(), MEMBER, identity.as_bytes())
    }

    /// The text that was last given to [`ReplicaStore::fence`].
    #[doc(hidden)]
    pub fn fence(&self) -> io::Result<Option<String>> {
        match read_file(self.disk.as_ref(), store::FENCED) {
            Ok(text) => Ok(Some(String::from_utf8_lossy(&text).into_owned())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The contents as of a generation's checkpoint.
    #[doc(hidden)]
    pub fn contents(&self, generation: u64) -> Result<Contents, OpenError> {
        let disk = store::disk_of(&self.disk, generation);
        let checkpoint = Checkpoint::read_existing(disk.as_ref())?;
        Contents::new(disk.as_ref(), checkpoint)
            .map_err(|error| OpenError::io(disk.as_ref(), crate::segments::DIR, error))
    }

    /// The journal position of a generation's checkpoint.
    #[doc(hidden)]
    pub fn checkpointed(&self, generation: u64) -> Result<Position, OpenError> {
        let disk = store::disk_of(&self.disk, generation);
        Ok(Checkpoint::read_existing(disk.as_ref())?.journal.applied)
    }

    /// Verifies the logs of these topics in a generation's checkpoint.
    #[doc(hidden)]
    pub fn corrupt_segments(
        &self,
        generation: u64,
        topics: &BTreeSet<Uuid>,
    ) -> Result<Vec<CorruptSegment>, OpenError> {
        let disk = store::disk_of(&self.disk, generation);
        verification::corrupt_segments(disk, &self.options, topics)
    }

    /// Gives up the unreadable records. Returns the topic of each such segment too.
    #[doc(hidden)]
    pub fn drop_corrupt_records(
        &self,
        generation: u64,
    ) -> io::Result<Vec<(String, CorruptSegment)>> {
        let disk = store::disk_of(&self.disk, generation);
        verification::drop_corrupt_records(disk.as_ref(), self.options)
    }

    fn defaults(&self, config: Config) -> Defaults {
        Defaults {
            options: self.options,
            config,
            producer_check_ms: 600_000,
        }
    }

    /// Fsyncs every file and directory. A copy that was just made may exist only in the page cache.
    #[doc(hidden)]
    pub fn sync_all(&self) -> io::Result<()> {
        sync_tree(self.disk.as_ref(), "")
    }

    /// Opens the journal, passing each of its records to `visit`.
    pub fn journal(
        &self,
        visit: impl FnMut(Address, Bytes) -> Result<(), FormatError>,
    ) -> Result<RecordLog, OpenError> {
        RecordLog::open(
            Subdirectory::open(&self.disk, RAFT),
            self.options,
            self.salt,
            visit,
        )
    }

    /// As [`ReplicaStore::is_discarded`].
    #[doc(hidden)]
    pub fn is_discarded(&self, generation: u64) -> Result<bool, OpenError> {
        store::is_discarded(&self.disk, generation)
    }

    /// Opens a generation and removes all others. The store keeps the lock.
    pub fn store(self, generation: u64, topic_defaults: Config) -> Result<ReplicaStore, OpenError> {
        let defaults = self.defaults(topic_defaults);
        ReplicaStore::open(self.disk, self.lock, defaults, generation)
    }
}

fn sync_tree(disk: &dyn Disk, dir: &str) -> io::Result<()> {
    for name in disk
        .list(dir)?
        .into_iter()
        .filter(|name| !directory::is_ignorable(name))
    {
        let path = format!("{dir}/{name}");
        let path = path.trim_start_matches('/');
        let synced = match disk.open(path) {
            Err(error) if error.kind() == io::ErrorKind::IsADirectory => sync_tree(disk, path),
            file => file.and_then(|file| file.sync()),
        };
        match synced {
            // It is not the broker's, as `lost+found` is not.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::PermissionDenied | io::ErrorKind::NotFound
                ) => {}
            result => result?,
        }
    }
    disk.sync_dir(dir)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SimDisk;

    #[test]
    fn an_interrupted_conversion_marks_only_a_directory_that_was_empty() {
        for was_empty in [true, false] {
            let disk: Arc<dyn Disk> = Arc::new(SimDisk::new(0));
            if !was_empty {
                Storage::open(disk.clone(), Options::default()).unwrap();
            }
            let interrupt = |_| Err(io::Error::other("interrupted"));
            convert(&disk, Options::default(), "", interrupt).unwrap_err();
            assert_eq!(disk.open(UNFINISHED_MEMBER).is_ok(), was_empty);
        }
    }
}
