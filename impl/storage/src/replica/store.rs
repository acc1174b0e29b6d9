//! A replica's checkpoint and segments, owned by the maintenance thread.

use std::collections::{HashSet, VecDeque};
use std::io;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::types::{LeaderEpoch, Offset, Timestamp};

use super::applier::Applier;
use crate::background::Scope;
use crate::checkpoint::{self, Checkpoint};
use crate::disk::replace_file;
use crate::journal::{Chunk, FileName, Location, Position, Start};
use crate::logs::{Logs, write};
use crate::settings::Defaults;
use crate::subdirectory::Subdirectory;
use crate::transfer::{self, Export, Import, Seed};
use crate::{
    Background, Disk, Journal, Lock, MetadataImage, OpenError, PartitionId, Reader, Recovered,
    segments,
};

const GENERATION: &str = "snapshot-";
/// What a generation's checkpoint is renamed to when its data is discarded.
const DISCARDED: &str = "discarded";
/// Records why another shard has stopped this member.
pub(super) const FENCED: &str = "fenced";

/// The state with which a new leader opens its node.
#[derive(Debug)]
pub struct LeaderState {
    /// Continues after the last committed entry.
    pub journal: Journal,
    /// Reads the logs.
    pub reader: Reader,
    /// The committed state.
    pub recovered: Recovered,
    /// Defers compaction while the coordinators load their logs.
    pub pin: Arc<()>,
}

/// The state from which a follower serves clients.
#[derive(Debug)]
pub struct FollowerState {
    /// Cluster and topic metadata.
    pub metadata: MetadataImage,
    /// The whole of the partition that followers track.
    pub batches: Vec<RecordBatch>,
    /// Reports sizes and file problems.
    pub reader: Reader,
}

#[derive(Debug)]
enum Staged {
    Receiving(Box<Import>),
    Complete(Box<Background>),
}

/// Whether the disk can hold a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotFit {
    /// Together with the current generation.
    Beside,
    /// Only after [`ReplicaStore::discard`].
    Instead,
    /// Even then, this many bytes are missing.
    Lacks(u64),
}

/// The current generation, and the next one while a snapshot arrives.
#[derive(Debug)]
pub struct ReplicaStore {
    disk: Arc<dyn Disk>,
    lock: Arc<Lock>,
    generation: u64,
    current: Background,
    /// `current` is empty, and stays so until a snapshot replaces it.
    is_discarded: bool,
    staged: Option<Staged>,
}

impl ReplicaStore {
    pub(super) fn open(
        disk: Arc<dyn Disk>,
        lock: Arc<Lock>,
        defaults: Defaults,
        generation: u64,
    ) -> Result<Self, OpenError> {
        let current = open_generation(&disk, generation, lock.clone(), defaults)?;
        let store = Self {
            is_discarded: is_discarded(&disk, generation)?,
            disk,
            lock,
            generation,
            current,
            staged: None,
        };
        // A transfer may continue.
        store
            .remove_generations_except(generation..=generation + 1)
            .map_err(|it| OpenError::io(store.disk.as_ref(), "", it))?;
        Ok(store)
    }

    /// For checkpoints, retention and compaction.
    pub fn background(&mut self) -> &mut Background {
        &mut self.current
    }

    /// Starts to apply entries to a generation that was just opened or installed.
    pub fn follow(&self, tracked: PartitionId) -> io::Result<(Applier, FollowerState)> {
        let reader = self.reader();
        let (_, end) = reader.stored(tracked);
        let mut batches = Vec::new();
        loop {
            let from = batches
                .last()
                .map_or(Offset::ZERO, RecordBatch::next_offset);
            match reader.read(tracked, from, end, 1 << 20)? {
                read if read.is_empty() => break,
                read => batches.extend(read),
            }
        }
        let metadata = self.current.metadata().clone();
        Ok((
            Applier::new(&self.current),
            FollowerState {
                metadata,
                batches,
                reader,
            },
        ))
    }

    /// The state after all entries applied so far.
    pub fn lead(&mut self, leader_epoch: LeaderEpoch) -> io::Result<LeaderState> {
        if self.is_discarded {
            return Err(io::Error::other(
                "this replica has discarded its data, and waits for a snapshot",
            ));
        }
        self.current.follow_all()?;
        let storage = &self.current;
        let metadata = storage.metadata().clone();
        Ok(LeaderState {
            journal: Journal::new(
                storage.journal.applied,
                metadata.clone(),
                storage.logs.ends(),
            ),
            reader: self.reader(),
            recovered: Recovered {
                leader_epoch,
                metadata,
                partitions: storage.partitions().map_err(io::Error::other)?,
                torn: None,
            },
            pin: storage.pin.clone(),
        })
    }

    /// Reads the current generation.
    pub fn reader(&self) -> Reader {
        Reader {
            logs: self.current.logs.clone(),
        }
    }

    /// Stores a text for [`super::Directory::fence`].
    #[doc(hidden)]
    pub fn fence(&self, text: &str) -> io::Result<()> {
        replace_file(self.disk.as_ref(), FENCED, text.as_bytes())
    }

    /// Starts to send the last checkpoint. Its files stay until the result is dropped.
    pub fn export(&mut self) -> io::Result<Export> {
        // After a checkpoint step, the logs end at different positions. A receiver that is recovered before it has caught up would
        // keep parts of transactions, and offsets beyond the end of a log.
        if !self.current.lagging.deferred.is_empty() {
            // There is no clock here, and producers must not expire.
            let now = Timestamp::from_millis(i64::MIN);
            // A full disk must not prevent a new replica. The next checkpoint reports the error.
            let _ = self.current.store_or_free_space(now, Scope::All);
        }
        self.current.export()
    }

    /// Starts to receive a snapshot without a manifest, discarding any unfinished one.
    pub fn begin_import(&mut self) -> io::Result<()> {
        self.staged = None;
        Subdirectory::create(&self.disk, &directory(self.generation + 1))?;
        self.staged = Some(Staged::Receiving(self.take_import()?));
        Ok(())
    }

    fn take_import(&mut self) -> io::Result<Box<Import>> {
        match self.staged.take() {
            Some(Staged::Receiving(import)) => Ok(import),
            Some(Staged::Complete(_)) | None => {
                Import::open(&self.disk, &directory(self.generation + 1)).map(Box::new)
            }
        }
    }

    /// Compares the size of the snapshot with the disk.
    pub fn fit(&mut self, manifest: Bytes) -> io::Result<SnapshotFit> {
        let manifest =
            Checkpoint::decode(self.disk.as_ref(), manifest).map_err(io::Error::other)?;
        let mut usable = self.disk.available()?;
        // A full disk has no space even for an empty directory.
        if !self.disk.list(&directory(self.generation + 1))?.is_empty() {
            let import = self.take_import()?;
            usable = usable.saturating_add(import.bytes());
            self.staged = Some(Staged::Receiving(import));
        }
        let own = self
            .seed(true)?
            .map_or(0, |seed| transfer::total_bytes(&seed.checkpoint));
        let needed =
            transfer::total_bytes(&manifest) + self.current.defaults.options.journal_file_bytes;
        Ok(match needed.saturating_sub(usable) {
            0 => SnapshotFit::Beside,
            missing if missing <= own => SnapshotFit::Instead,
            missing => SnapshotFit::Lacks(missing - own),
        })
    }

    /// Starts or continues to receive a snapshot. See [`Import::begin_round`].
    pub fn begin_round(&mut self, manifest: Bytes) -> io::Result<Bytes> {
        let seed = self.seed(true)?;
        self.begin_round_from(seed, manifest)
    }

    fn begin_round_from(&mut self, seed: Option<Seed>, manifest: Bytes) -> io::Result<Bytes> {
        let mut import = self.take_import()?;
        seed.into_iter().for_each(|seed| import.set_seed(seed));
        let inventory = import.begin_round(manifest)?;
        self.staged = Some(Staged::Receiving(import));
        Ok(inventory)
    }

    fn seed(&self, is_live: bool) -> io::Result<Option<Seed>> {
        if self.is_discarded {
            return Ok(None);
        }
        let checkpoint = Checkpoint::read_swapped(self.current.logs.disk.as_ref())?;
        Ok(Some(Seed {
            dir: directory(self.generation),
            checkpoint,
            is_live,
        }))
    }

    /// Writes the next chunk of an [`Export`]. After the last one, verifies the snapshot and returns its generation.
    pub fn import(&mut self, chunk: Bytes) -> io::Result<Option<u64>> {
        let Some(Staged::Receiving(mut import)) = self.staged.take() else {
            return Err(io::Error::other("no snapshot is being received"));
        };
        if !import.write(chunk)? {
            self.staged = Some(Staged::Receiving(import));
            return Ok(None);
        }
        let next = self.generation + 1;
        let opened = open_generation(
            &self.disk,
            next,
            self.lock.clone(),
            self.current.defaults.clone(),
        );
        self.staged = Some(Staged::Complete(Box::new(
            opened.map_err(io::Error::other)?,
        )));
        Ok(Some(next))
    }

    /// Switches to the received snapshot. The journal must durably name its generation first.
    pub fn install(&mut self) -> io::Result<()> {
        let Some(Staged::Complete(next)) = self.staged.take() else {
            return Err(io::Error::other("no snapshot has been received"));
        };
        self.replace(*next);
        self.generation += 1;
        self.is_discarded = false;
        Ok(())
    }

    /// Whether the data was discarded, and no snapshot has replaced it yet.
    #[doc(hidden)]
    pub fn is_discarded(&self) -> bool {
        self.is_discarded
    }

    /// Deletes the current generation to make room for a snapshot, which takes over the files that its manifest shares. Nothing may be
    /// applied until that is installed.
    #[doc(hidden)]
    pub fn discard(&mut self, manifest: Option<Bytes>) -> io::Result<()> {
        let seed = self.seed(false)?;
        let disk = &self.current.logs.disk;
        disk.rename(checkpoint::NAME, DISCARDED)?;
        disk.sync_dir("")?;
        self.is_discarded = true;
        if let Some(manifest) = manifest {
            // If the disk is too full even for this, those files are received instead.
            let _ = self.begin_round_from(seed, manifest);
        }
        let empty = open_generation(
            &self.disk,
            self.generation,
            self.lock.clone(),
            self.current.defaults.clone(),
        );
        self.replace(empty.map_err(io::Error::other)?);
        Ok(())
    }

    fn replace(&mut self, mut next: Background) {
        next.bounds = self.current.bounds;
        next.cleaner.key_bytes = self.current.cleaner.key_bytes;
        std::mem::swap(
            &mut next.cleaner.throttle,
            &mut self.current.cleaner.throttle,
        );
        self.current = next;
    }

    /// Frees the space of replaced generations and of any snapshot that was not installed.
    pub fn remove_other_generations(&mut self) -> io::Result<()> {
        self.staged = None;
        self.remove_generations_except(self.generation..=self.generation)
    }

    fn remove_generations_except(&self, kept: RangeInclusive<u64>) -> io::Result<()> {
        for name in self.disk.list("")? {
            let generation = name
                .strip_prefix(GENERATION)
                .and_then(|it| it.parse::<u64>().ok());
            if generation.is_some_and(|it| !kept.contains(&it)) {
                self.disk.remove_dir(&name)?;
            }
        }
        if self.generation > 0 {
            self.disk.remove(checkpoint::NAME)?;
            self.disk.remove(DISCARDED)?;
            self.current.logs.disk.remove(transfer::PROGRESS)?;
            segments::remove_others(self.disk.as_ref(), &[])?;
        }
        Ok(())
    }
}

fn directory(generation: u64) -> String {
    match generation {
        0 => String::new(),
        _ => format!("{GENERATION}{generation}"),
    }
}

pub(super) fn disk_of(root: &Arc<dyn Disk>, generation: u64) -> Arc<dyn Disk> {
    match generation {
        0 => root.clone(),
        _ => Subdirectory::open(root, &directory(generation)),
    }
}

pub(super) fn is_discarded(root: &Arc<dyn Disk>, generation: u64) -> Result<bool, OpenError> {
    let disk = disk_of(root, generation);
    let names = disk.list("");
    let names = names.map_err(|it| OpenError::io(disk.as_ref(), "", it))?;
    Ok(names.iter().any(|name| name == DISCARDED))
}

/// The state before the first entry.
fn empty_checkpoint() -> Checkpoint {
    let first = Position(1);
    let file = FileName { term: 0, first };
    Checkpoint {
        journal: Start {
            at: Location { file, offset: 0 },
            next: first,
            applied: Position(0),
        },
        metadata: MetadataImage::default(),
        partitions: Default::default(),
    }
}

fn open_generation(
    root: &Arc<dyn Disk>,
    generation: u64,
    lock: Arc<Lock>,
    defaults: Defaults,
) -> Result<Background, OpenError> {
    let disk = disk_of(root, generation);
    let failed = |error| OpenError::io(disk.as_ref(), "", error);
    // The checkpoint may have been renamed without making that durable.
    disk.sync_dir("").map_err(failed)?;
    let Checkpoint {
        journal,
        metadata,
        partitions,
    } = if is_discarded(root, generation)? {
        segments::remove_others(disk.as_ref(), &[]).map_err(failed)?;
        empty_checkpoint()
    } else {
        Checkpoint::read_existing(disk.as_ref())?
    };
    segments::claim_root(disk.as_ref(), &Default::default(), &HashSet::new())?;
    let logs = Arc::new(Logs::new(disk, lock, &defaults.options, partitions));
    *write(&logs.checkpointed) = journal.applied;
    let empty = Chunk::replayed(Some(journal), VecDeque::new(), journal.applied, journal.at);
    let mut storage = Background::new(logs, defaults, metadata, Some(journal), empty);
    storage.is_replica = true;
    storage.recover()?;
    Ok(storage)
}
