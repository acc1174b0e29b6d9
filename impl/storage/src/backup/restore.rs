//! Verifies one shard of a generation, and makes a data directory from it.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use super::format1;
use super::index::{Index, Stored};
use super::object::{Object, corrupt, length_of, publish, scan};
use super::state::ShardState;
use super::view::{PieceReader, View};
use crate::checkpoint::{self, Checkpoint};
use crate::disk::copy_file;
use crate::dry_run::DryRun;
use crate::issued::Issued;
use crate::journal::{self, FileName, Location, Start};
use crate::replica::{Contents, CorruptSegment, verification};
use crate::segments::{self, is_unusable};
use crate::transfer::{BULK_THRESHOLD, files, verify};
use crate::{Disk, Options, directory};

/// The files of a shard. Changes to them stay in memory.
#[derive(Debug)]
pub struct ShardCopy(Arc<dyn Disk>);

impl ShardCopy {
    /// Compares every piece with its checksum. Also returns an error for each that is missing or corrupt.
    pub fn open(
        disk: &Arc<dyn Disk>,
        state: &ShardState,
        index: &Object,
    ) -> io::Result<(Self, Vec<io::Error>)> {
        let mut index = Index::read(disk.as_ref(), index)?;
        let mut bad_pieces = BTreeMap::new();
        let mut errors = Vec::new();
        for (file, stored) in &mut index.0 {
            let Stored::Pieces(pieces) = stored else {
                continue;
            };
            let mut usable = pieces.len();
            for (number, piece) in pieces.iter_mut().enumerate() {
                let object = piece.object(file);
                match object.verify(disk.as_ref()) {
                    Ok(()) => continue,
                    Err(error) if is_unusable(&error) => errors.push(error),
                    Err(error) => return Err(error),
                }
                let found = length_of(disk.as_ref(), &object.path)?.unwrap_or(0);
                if found < piece.length {
                    piece.length = found;
                    usable = usable.min(number + 1);
                }
                bad_pieces.entry(file.clone()).or_insert(object.path);
            }
            pieces.truncate(usable);
        }
        // The batches of a log have their own checksums, and the other files can be rebuilt from them.
        for file in bad_pieces.keys().filter(|file| !file.ends_with(".log")) {
            index.0.remove(file);
        }
        index.0.insert(
            checkpoint::NAME.to_owned(),
            Stored::Inline(state.0.encode().into()),
        );
        let view = View {
            reader: Arc::new(PieceReader::new(disk)),
            index,
            bad_pieces,
        };
        Ok((Self(Arc::new(DryRun::new(Arc::new(view)))), errors))
    }

    pub fn of_format1(root: &Arc<dyn Disk>, shard: u16, generation: u64) -> Self {
        Self(Arc::new(DryRun::new(format1::open(
            root, shard, generation,
        ))))
    }

    fn checkpoint(&self) -> io::Result<Checkpoint> {
        Checkpoint::read_existing(self.0.as_ref()).map_err(io::Error::other)
    }

    /// Reads its metadata, and checks the lengths of its segments.
    pub fn contents(&self) -> io::Result<Contents> {
        Contents::new(self.0.as_ref(), self.checkpoint()?)
    }

    /// Reads every batch, and whatever else a start needs.
    pub fn corrupt_segments(&self, contents: &Contents) -> io::Result<Vec<CorruptSegment>> {
        let topics = contents.metadata.topics.keys().copied().collect();
        verification::corrupt_segments(self.0.clone(), &Options::default(), &topics)
            .map_err(io::Error::other)
    }

    /// Gives up the unreadable records. Returns the topic of each such segment too.
    pub fn drop_corrupt_records(&self) -> io::Result<Vec<(String, CorruptSegment)>> {
        verification::drop_corrupt_records(self.0.as_ref(), Options::default())
    }

    /// Makes the empty directory `to` that of a single broker, which has stopped in `term` with these files.
    pub fn unpack(&self, to: &Arc<dyn Disk>, term: i32) -> io::Result<()> {
        let (_lock, _) = directory::claim(to.as_ref()).map_err(io::Error::other)?;
        let mut checkpoint = self.checkpoint()?;
        let applied = checkpoint.journal.applied;
        let file = FileName {
            term,
            first: applied.next(),
        };
        checkpoint.journal = Start {
            at: Location { file, offset: 0 },
            next: applied.next(),
            applied,
        };
        copy(self.0.as_ref(), to.as_ref(), &checkpoint)?;
        to.create(&file.path())?.sync()?;
        to.sync_dir(journal::DIR)?;
        Issued::default().begin(term).write(to.as_ref())
    }
}

/// Copies a checkpoint's files durably, and reads them back.
fn copy(from: &dyn Disk, to: &dyn Disk, checkpoint: &Checkpoint) -> io::Result<()> {
    to.create_dir(segments::DIR)?;
    let bulk = to
        .bulk_sync(segments::DIR)
        .filter(|_| files(checkpoint).count() >= BULK_THRESHOLD);
    let dirs = || checkpoint.partitions.keys().map(|at| segments::dir(*at));
    dirs().try_for_each(|dir| to.create_dir(&dir))?;
    let mut lengths = Vec::new();
    for file in files(checkpoint) {
        let path = file.path();
        let found = length_of(from, &path)?;
        // A start rebuilds the other files from the logs.
        if !file.is_log() && (found.is_none() || found < file.length()) {
            lengths.push(None);
            continue;
        }
        let length = file.length().or(found).unwrap_or(0);
        let copy = to.create(&path)?;
        copy_file(from.open(&path)?.as_ref(), copy.as_ref(), length)?;
        if bulk.is_none() {
            copy.sync()?;
        }
        lengths.push(Some(length));
    }
    match bulk {
        Some(bulk) => bulk.sync()?,
        None => dirs().try_for_each(|dir| to.sync_dir(&dir))?,
    }
    to.sync_dir(segments::DIR)?;
    for (file, length) in files(checkpoint).zip(lengths) {
        let Some(length) = length else { continue };
        let path = file.path();
        if !file.is_log() {
            let checksum = scan(from, &path, length, |_| {})?;
            Object {
                path,
                length,
                checksum,
            }
            .verify(to)?;
        } else if let Err(error) = verify(to, &file) {
            if is_unusable(&error) {
                return Err(corrupt(to, &path, "it does not hold what was written"));
            }
            return Err(error);
        }
    }
    publish(to, checkpoint::NAME, &checkpoint.encode())
}
