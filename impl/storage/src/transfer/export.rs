//! The sending side of a transfer.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::types::Offset;

use super::manifest::{self, Content, DIVERGED, File, txn_index_crc};
use crate::checkpoint::{self, Checkpoint};
use crate::codec::put_bytes;
use crate::disk::{Disk, DiskFile};
use crate::findings::Findings;
use crate::journal::Position;
use crate::metadata::PartitionId;
use crate::segments::{self, Kind, LogFiles, Segment};
use crate::sync_failure::SyncFailure;

/// A batch's base offset and length.
const BATCH_PREFIX: usize = 12;
/// A receiver that sends an inventory does not fsync each file, so its chunks hold this many times more.
const MORE_FILES: usize = 16;

/// A file that remains to be sent.
#[derive(Debug)]
struct Source {
    file: File,
    /// An index that is partly sent. An open file is unaffected when a checkpoint replaces it.
    opened: Option<Arc<dyn DiskFile>>,
    offset: u64,
    /// Where the part that belongs to the checkpoint ends, as far as that is known.
    end: u64,
    /// The offset after the last batch that was sent.
    next_batch: Offset,
}

/// One round. While it exists, its files stay and nothing is compacted.
#[derive(Debug)]
pub struct Export {
    disk: Arc<dyn Disk>,
    manifest: Arc<Checkpoint>,
    /// The last is sent first.
    sources: Vec<Source>,
    diverged: BTreeSet<PartitionId>,
    remaining_bytes: u64,
    /// The first file that could not be read.
    failure: Option<io::Error>,
    files_per_chunk: usize,
    /// The counter of removals in spite of exports, and its value at the start.
    forced_removals: (Arc<AtomicU64>, u64),
}

impl Export {
    pub(crate) fn new(
        disk: Arc<dyn Disk>,
        manifest: Arc<Checkpoint>,
        forced_removals: Arc<AtomicU64>,
        files_per_chunk: usize,
    ) -> Self {
        let removals = forced_removals.load(Ordering::Relaxed);
        let sources = manifest::files(&manifest)
            .map(|file| Source::new(file, 0))
            .collect();
        let mut export = Self {
            disk,
            manifest,
            sources: Vec::new(),
            diverged: BTreeSet::new(),
            remaining_bytes: 0,
            failure: None,
            files_per_chunk,
            forced_removals: (forced_removals, removals),
        };
        export.set_sources(sources);
        export
    }

    /// Logs go first, because the next round may outdate the other files. Retention may delete the oldest before their turn.
    fn set_sources(&mut self, mut sources: Vec<Source>) {
        sources.sort_by_key(|source| source.file.is_log());
        self.remaining_bytes = sources.iter().map(Source::remaining).sum();
        self.sources = sources;
    }

    /// The input of [`super::Import::begin_round`].
    pub fn manifest(&self) -> Bytes {
        self.manifest.encode().into()
    }

    pub(crate) fn checkpoint(&self) -> &Arc<Checkpoint> {
        &self.manifest
    }

    pub(crate) fn position(&self) -> Position {
        self.manifest.journal.applied
    }

    /// The size of all segments and their indexes.
    pub fn total_bytes(&self) -> u64 {
        manifest::total_bytes(&self.manifest)
    }

    /// The part of [`Self::total_bytes`] that remains to be sent.
    pub fn remaining_bytes(&self) -> u64 {
        self.remaining_bytes
    }

    /// Omits what the receiver has. Call it before the first chunk.
    pub fn skip(&mut self, inventory: Bytes) -> io::Result<()> {
        let inventory =
            manifest::read_inventory(&self.manifest, inventory).map_err(io::Error::other)?;
        let diverged = inventory.iter().filter(|(file, prefix)| {
            prefix.is_some_and(|prefix| {
                let own = file.fingerprint(self.disk.as_ref(), prefix.length);
                // A copy from an intact sender must not be deleted because this one is corrupt.
                let with_deleted = || File {
                    log_start: Offset::ZERO,
                    ..file.clone()
                };
                own.is_ok_and(|own| own != prefix.fingerprint)
                    && verify(self.disk.as_ref(), &with_deleted()).is_ok()
            })
        });
        self.diverged = diverged.map(|(file, _)| file.at).collect();
        let sources = inventory.into_iter().filter_map(|(file, prefix)| {
            match prefix.filter(|_| !self.diverged.contains(&file.at)) {
                None => Some(Source::new(file, 0)),
                Some(prefix) => {
                    (Some(prefix.length) < file.length()).then(|| Source::new(file, prefix.length))
                }
            }
        });
        self.set_sources(sources.collect());
        self.files_per_chunk = self.files_per_chunk.saturating_mul(MORE_FILES);
        Ok(())
    }

    /// Whether some of its files have been removed, so that a new round must begin.
    pub fn is_outdated(&self) -> bool {
        let (counter, at_start) = &self.forced_removals;
        counter.load(Ordering::Relaxed) != *at_start
    }

    /// Reads about `max_bytes`. Every batch that has not been deleted is verified, so that corruption here never replaces another replica's data. An
    /// unreadable file fails only the last chunk, so the next sender needs to supply nothing else.
    pub fn next_chunk(&mut self, max_bytes: usize) -> io::Result<Bytes> {
        let mut chunk = Vec::new();
        for at in std::mem::take(&mut self.diverged) {
            put_part(&mut chunk, DIVERGED, segments::dir(at).as_bytes());
        }
        for _ in 0..self.files_per_chunk {
            let Some(mut source) = self.sources.pop() else {
                match &self.failure {
                    // Every release reads this format. It lacks the checksums that `Source::read` has verified.
                    None => put_part(
                        &mut chunk,
                        checkpoint::NAME,
                        &self.manifest.encode_without_checksums(),
                    ),
                    Some(error) if chunk.is_empty() => {
                        return Err(io::Error::new(error.kind(), error.to_string()));
                    }
                    Some(_) => {}
                }
                break;
            };
            let path = source.file.path();
            self.remaining_bytes -= source.remaining();
            match source.read(self.disk.as_ref(), max_bytes) {
                Ok(bytes) => put_part(&mut chunk, &path, &bytes),
                // The receiver rebuilds the other files from the logs.
                Err(error) if !source.file.is_log() && segments::is_unusable(&error) => continue,
                Err(error) => {
                    let message = format!("{}: {error}", self.disk.display(&path));
                    self.failure
                        .get_or_insert(io::Error::new(error.kind(), message));
                    continue;
                }
            }
            if source.offset < source.end {
                self.remaining_bytes += source.remaining();
                self.sources.push(source);
            }
            if chunk.len() >= max_bytes {
                break;
            }
        }
        Ok(chunk.into())
    }
}

/// Fails unless the file has its full length, and passes the checks of a sender.
pub(crate) fn verify(disk: &dyn Disk, file: &File) -> io::Result<()> {
    let mut source = Source::new(file.clone(), 0);
    if source.remaining() == 0 {
        return Ok(());
    }
    let opened = source.open(disk)?;
    while source.remaining() > 0 {
        source.opened = Some(opened.clone());
        source.read(disk, 1 << 20)?;
    }
    Ok(())
}

fn put_part(chunk: &mut Vec<u8>, path: &str, bytes: &[u8]) {
    put_bytes(chunk, path.as_bytes());
    put_bytes(chunk, bytes);
}

impl Source {
    fn new(file: File, offset: u64) -> Self {
        Self {
            end: file.length().unwrap_or(0),
            file,
            opened: None,
            offset,
            next_batch: Offset::ZERO,
        }
    }

    fn remaining(&self) -> u64 {
        self.end.saturating_sub(self.offset)
    }

    fn open(&self, disk: &dyn Disk) -> io::Result<Arc<dyn DiskFile>> {
        if let Content::Segment(Kind::TxnIndex, segment) = &self.file.content
            && segment.txn_index_bytes > 0
            && txn_index_crc(disk, self.file.at, segment)
                .is_none_or(|crc| Some(crc) != segment.txn_index_crc)
        {
            return Err(io::ErrorKind::InvalidData.into());
        }
        disk.open(&self.file.path())
    }

    fn read(&mut self, disk: &dyn Disk, max_bytes: usize) -> io::Result<Bytes> {
        let file = self.opened.take().map_or_else(|| self.open(disk), Ok)?;
        let Content::Segment(kind, segment) = &self.file.content else {
            return file.read_vec(file.len()? as usize, 0).map(Bytes::from);
        };
        let read = |length: usize| {
            let length = self.remaining().min(length as u64) as usize;
            file.read_vec(length, self.offset).map(Bytes::from)
        };
        let mut bytes = read(max_bytes.max(BATCH_PREFIX))?;
        if *kind == Kind::Log && self.remaining() > 0 {
            if let Some(first) = batch_length(&bytes).filter(|it| *it > bytes.len()) {
                bytes = read(first)?;
            }
            let mut offsets = self.next_batch.max(segment.base)..segment.end;
            bytes.truncate(intact_prefix(&bytes, &mut offsets));
            if bytes.is_empty() {
                // The indexes hold positions, so deleted bytes are sent as they are.
                bytes = read(self.deleted_corruption(disk, segment)?)?;
            }
            self.next_batch = offsets.start;
        }
        self.offset += bytes.len() as u64;
        // Nothing replaces a log during a round. If it stayed open, a stalled receiver would keep its space in use.
        if *kind != Kind::Log {
            self.opened = Some(file);
        }
        Ok(bytes)
    }

    /// The length of the corruption that comes next. Fails unless all its records are below the log start offset.
    fn deleted_corruption(&self, disk: &dyn Disk, segment: &Segment) -> io::Result<usize> {
        if segment.base < self.file.log_start {
            let (failure, findings) = (SyncFailure::default(), Findings::default());
            let files = LogFiles::new(disk, &failure, &findings, self.file.at, 0);
            let (end, next_offset) = files.behind(segment, self.offset);
            if next_offset <= self.file.log_start {
                return Ok((end - self.offset) as usize);
            }
        }
        let message = format!(
            "corrupt batch at byte {} of a segment that ends at offset {}",
            self.offset,
            segment.end.get()
        );
        Err(io::Error::new(io::ErrorKind::InvalidData, message))
    }
}

fn batch_length(bytes: &[u8]) -> Option<usize> {
    let length = bytes.get(..BATCH_PREFIX)?.last_chunk()?;
    Some(BATCH_PREFIX + u32::from_be_bytes(*length) as usize)
}

/// The length of the leading batches that are complete, have a valid checksum and follow each other within `offsets`, which
/// then starts after them.
fn intact_prefix(bytes: &Bytes, offsets: &mut Range<Offset>) -> usize {
    let mut end = 0;
    while let Some(next) = batch_length(&bytes[end..]).map(|it| end + it)
        && next <= bytes.len()
        && let Ok(batch) = RecordBatch::parse(bytes.slice(end..next))
        && offsets.start <= batch.base_offset()
        && batch.next_offset() <= offsets.end
    {
        (end, offsets.start) = (next, batch.next_offset());
    }
    end
}
