//! A checkpoint and its files as a sequence of chunks.
//!
//! A chunk holds parts, each a path and bytes to append to that file. The checkpoint is the last part. It is sent in format 2,
//! which lacks the checksums of the transaction indexes: the sender verifies those files, and the receiver computes them again.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::types::Offset;

use crate::checkpoint::{self, Checkpoint};
use crate::codec::{put_bytes, take_bytes, take_text};
use crate::disk::{Disk, DiskFile, read_file};
use crate::metadata::PartitionId;
use crate::segments::{self, Kind, Segment, StoredLog};

/// A batch's base offset and length.
const BATCH_PREFIX: usize = 12;

/// A file that remains to be sent.
#[derive(Debug)]
struct Source {
    path: String,
    /// `None` until the first part is sent. An open file is unaffected when a checkpoint replaces it.
    file: Option<Arc<dyn DiskFile>>,
    offset: u64,
    /// Where the part that belongs to the checkpoint ends.
    end: u64,
    is_log: bool,
    /// The offsets that the remaining batches of a segment may have.
    offsets: Range<Offset>,
}

/// The sending side.
#[derive(Debug)]
pub struct Export {
    disk: Arc<dyn Disk>,
    partitions: BTreeMap<PartitionId, Arc<StoredLog>>,
    /// The sources of the current partition.
    sources: Vec<Source>,
    checkpoint: Bytes,
    files_per_chunk: usize,
    _pin: Arc<()>,
    /// The counter of removals in spite of the pin, and its value at the start.
    forced_removals: (Arc<AtomicU64>, u64),
}

impl Export {
    pub(super) fn new(
        disk: Arc<dyn Disk>,
        pin: Arc<()>,
        forced_removals: Arc<AtomicU64>,
        files_per_chunk: usize,
    ) -> io::Result<Self> {
        let removals = forced_removals.load(Ordering::Relaxed);
        let checkpoint = Checkpoint::read_existing(disk.as_ref()).map_err(io::Error::other)?;
        Ok(Self {
            checkpoint: checkpoint.encode_without_checksums().into(),
            partitions: checkpoint.partitions,
            sources: Vec::new(),
            disk,
            files_per_chunk,
            _pin: pin,
            forced_removals: (forced_removals, removals),
        })
    }

    /// Whether some of its files have been removed, so that the transfer must start again.
    #[doc(hidden)]
    pub fn is_outdated(&self) -> bool {
        let (counter, at_start) = &self.forced_removals;
        counter.load(Ordering::Relaxed) != *at_start
    }

    /// Reads about `max_bytes`. Every batch is verified, so that corruption here never replaces another replica's data.
    pub fn next_chunk(&mut self, max_bytes: usize) -> io::Result<Bytes> {
        let mut chunk = Vec::new();
        for _ in 0..self.files_per_chunk {
            let Some(mut source) = self.next_source()? else {
                put_bytes(&mut chunk, checkpoint::NAME.as_bytes());
                put_bytes(&mut chunk, &self.checkpoint);
                break;
            };
            let bytes = source
                .read(self.disk.as_ref(), max_bytes)
                .map_err(|error| {
                    io::Error::new(
                        error.kind(),
                        format!("{}: {error}", self.disk.display(&source.path)),
                    )
                })?;
            put_bytes(&mut chunk, source.path.as_bytes());
            put_bytes(&mut chunk, &bytes);
            if source.offset < source.end {
                self.sources.push(source);
            }
            if chunk.len() >= max_bytes {
                break;
            }
        }
        Ok(chunk.into())
    }

    fn next_source(&mut self) -> io::Result<Option<Source>> {
        while self.sources.is_empty()
            && let Some((at, log)) = self.partitions.pop_first()
        {
            let dir = segments::dir(at);
            let mut files: BTreeMap<_, _> = log
                .names()
                .into_iter()
                .map(|it| (it, (u64::MAX, false)))
                .collect();
            for segment in &log.segments {
                files.extend(Kind::OF_SEGMENT.map(|kind| {
                    (
                        kind.name(segment.base),
                        (segment.bytes(kind), kind == Kind::Log),
                    )
                }));
            }
            // Recovery rebuilds the other files if they are missing.
            for segment in log.segments.iter().filter(|it| it.txn_index_bytes > 0) {
                let crc = txn_index_crc(self.disk.as_ref(), at, segment);
                if crc.is_none() || crc != segment.txn_index_crc {
                    files.remove(&Kind::TxnIndex.name(segment.base));
                }
            }
            let segments = log.segments.iter();
            let mut offsets =
                BTreeMap::from_iter(segments.map(|it| (Kind::Log.name(it.base), it.base..it.end)));
            let present = self.disk.list(&dir)?;
            files.retain(|name, (_, is_log)| *is_log || present.binary_search(name).is_ok());
            self.sources
                .extend(files.into_iter().map(|(name, (end, is_log))| Source {
                    offsets: offsets.remove(&name).unwrap_or(Offset::ZERO..Offset::ZERO),
                    path: format!("{dir}/{name}"),
                    file: None,
                    offset: 0,
                    end,
                    is_log,
                }));
        }
        Ok(self.sources.pop())
    }
}

impl Source {
    fn read(&mut self, disk: &dyn Disk, max_bytes: usize) -> io::Result<Bytes> {
        let file = self.file.take().map_or_else(|| disk.open(&self.path), Ok)?;
        if !self.is_log {
            self.end = self.end.min(file.len()?);
        }
        let remaining = self.end.saturating_sub(self.offset);
        let read = |length: usize| {
            let mut bytes = vec![0; remaining.min(length as u64) as usize];
            file.read_at(&mut bytes, self.offset)
                .map(|()| Bytes::from(bytes))
        };
        let mut bytes = read(max_bytes.max(BATCH_PREFIX))?;
        if self.is_log && remaining > 0 {
            if let Some(first) = batch_length(&bytes).filter(|it| *it > bytes.len()) {
                bytes = read(first)?;
            }
            bytes.truncate(intact_prefix(&bytes, &mut self.offsets));
            if bytes.is_empty() {
                return Err(io::Error::new(
                    io::ErrorKind::InvalidData,
                    format!(
                        "corrupt batch at byte {} of a segment that ends at offset {}",
                        self.offset,
                        self.offsets.end.get()
                    ),
                ));
            }
        }
        self.offset += bytes.len() as u64;
        self.file = Some(file);
        Ok(bytes)
    }
}

/// The checksum of a segment's transaction index as it is on the disk, if the file is readable and long enough.
fn txn_index_crc(disk: &dyn Disk, at: PartitionId, segment: &Segment) -> Option<u32> {
    let name = Kind::TxnIndex.name(segment.base);
    let bytes = read_file(disk, &format!("{}/{name}", segments::dir(at))).ok()?;
    bytes
        .get(..segment.txn_index_bytes as usize)
        .map(crc32c::crc32c)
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

/// The receiving side.
#[derive(Debug)]
pub(super) struct Import {
    disk: Arc<dyn Disk>,
    /// The path of the last part, and the length of that file.
    last: (String, u64),
}

impl Import {
    pub(super) fn new(disk: Arc<dyn Disk>) -> io::Result<Self> {
        disk.create_dir(segments::DIR)?;
        Ok(Self {
            disk,
            last: Default::default(),
        })
    }

    /// Returns whether the snapshot is complete and durable.
    pub(super) fn write(&mut self, mut chunk: Bytes) -> io::Result<bool> {
        while !chunk.is_empty() {
            let path = take_text(&mut chunk).map_err(io::Error::other)?;
            let mut bytes = take_bytes(&mut chunk).map_err(io::Error::other)?;
            if path == checkpoint::NAME {
                bytes = self.with_checksums(bytes)?;
            }
            let file = match path == self.last.0 {
                true => self.disk.open(&path)?,
                false => self.create(path)?,
            };
            file.write_at(&bytes, self.last.1)?;
            file.sync()?;
            self.last.1 += bytes.len() as u64;
        }
        let is_complete = self.last.0 == checkpoint::NAME;
        if is_complete {
            for at in segments::partitions(self.disk.as_ref())? {
                self.disk.sync_dir(&segments::dir(at))?;
            }
            self.disk.sync_dir(segments::DIR)?;
            self.disk.sync_dir("")?;
        }
        Ok(is_complete)
    }

    /// Adds the checksums of the received transaction indexes to the checkpoint.
    fn with_checksums(&self, checkpoint: Bytes) -> io::Result<Bytes> {
        let disk = self.disk.as_ref();
        let mut checkpoint = Checkpoint::decode(disk, checkpoint).map_err(io::Error::other)?;
        for (at, log) in &mut checkpoint.partitions {
            let segments = Arc::make_mut(log).segments.iter_mut();
            for segment in segments.filter(|it| it.txn_index_crc.is_none()) {
                segment.txn_index_crc = txn_index_crc(disk, *at, segment);
            }
        }
        Ok(checkpoint.encode().into())
    }

    fn create(&mut self, path: String) -> io::Result<Arc<dyn DiskFile>> {
        let is_plain = |name: &str| name.starts_with(|it: char| it.is_ascii_alphanumeric());
        match path.split('/').collect::<Vec<_>>()[..] {
            [checkpoint::NAME] => {}
            [segments::DIR, dir, name] if is_plain(dir) && is_plain(name) => {
                self.disk.create_dir(&format!("{}/{dir}", segments::DIR))?;
            }
            _ => {
                return Err(io::Error::other(format!(
                    "unexpected file {path:?} in a snapshot"
                )));
            }
        }
        self.last = (path, 0);
        self.disk.create(&self.last.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SimDisk;

    #[test]
    fn an_import_creates_no_file_outside_a_partitions_directory() {
        let mut import = Import::new(Arc::new(SimDisk::new(0))).unwrap();
        import.create("topics/a-0/0.log".to_owned()).unwrap();
        for path in [
            "member",
            "topics/../member",
            "topics/a-0/..",
            "topics//x",
            "/topics/a-0/x",
        ] {
            let error = import.create(path.to_owned()).expect_err(path);
            assert!(error.to_string().contains("unexpected file"), "{path}");
        }
    }
}
