//! The checkpoint: the state up to a journal position, so that recovery need not replay the journal from its start.
//!
//! Integers are big-endian, and a list is a `u32` count followed by its items.
//!
//! ```text
//! magic       4 bytes   "FPC1"
//! checksum    u32       CRC-32C of the rest of the file
//! journal     i32, 4 × u64   where replay resumes: the file's term and first position, the byte offset in it, the position
//!                            there, and the last applied position
//! metadata    list of length-prefixed metadata records
//! partitions  list of:
//!   id          16 bytes, i32   topic ID and partition
//!   offsets     4 × i64         log start, log end, producer snapshot or -1, end of the compacted section
//!   epochs      list of (i32 leader epoch, i64 start offset)
//!   segments    list of 89 bytes: base and end offset, the lengths of the four files, unindexed bytes, first and maximum
//!               timestamp, the latter's offset, indexed timestamp (8 bytes each), and whether a swap is pending (u8)
//! checksums   since format 3, and absent from snapshots: for each segment above that has a transaction index, whether its
//!             checksum is known (u8), and its CRC-32C (u32)
//! ```
//!
//! One metadata record is the config of a topic that does not exist, so releases that do not know it ignore it. It has the
//! [`AppendTimes`] of each log, under the name of the log's directory.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes};
use fencepost::partition::AppendTimes;
use fencepost::types::{LeaderEpoch, Offset};
use uuid::Uuid;

use crate::codec::{
    FormatError, finish, put_bytes, put_length, take_bytes, take_count, take_offset,
};
use crate::disk::{Disk, read_file};
use crate::error::OpenError;
use crate::journal::{self, FileName, Location, Position, Start};
use crate::metadata::{
    Config, Metadata, MetadataImage, PartitionId, put_partition, take_partition,
};
use crate::recent::RecentBatches;
use crate::segments::{self, Segment, StoredLog};

pub(crate) const NAME: &str = "checkpoint";
const UNFINISHED: &str = "checkpoint.tmp";
const MAGIC: u32 = 0x4650_4331;
/// Magic and checksum.
const HEADER_LEN: usize = 8;
/// The minimum encoded sizes of a segment and of a leader epoch entry, in bytes.
const SEGMENT_LEN: usize = 89;
const EPOCH_LEN: usize = 12;
/// The topic ID of the record that has the append times. No topic has the nil ID.
const APPEND_TIMES: Uuid = Uuid::nil();

/// The state up to one journal position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Checkpoint {
    /// Where journal replay resumes.
    pub(crate) journal: Start,
    pub(crate) metadata: MetadataImage,
    pub(crate) partitions: BTreeMap<PartitionId, Arc<StoredLog>>,
}

impl Checkpoint {
    /// Reads the checkpoint. Returns `None` if none was ever written.
    pub(crate) fn read(disk: &dyn Disk) -> Result<Option<Self>, OpenError> {
        let list = |dir| disk.list(dir).map_err(|it| OpenError::io(disk, dir, it));
        if !list("")?.iter().any(|name| name == NAME) {
            let journal = list(journal::DIR)?;
            let is_whole = match journal.iter().filter_map(|it| FileName::parse(it)).min() {
                Some(oldest) => oldest.first == Position(1),
                // The first journal file is created before any log.
                None => segments::partitions(disk)
                    .map_err(|it| OpenError::io(disk, segments::DIR, it))?
                    .is_empty(),
            };
            let path = disk.display(NAME);
            return match is_whole {
                true => Ok(None),
                false => Err(OpenError::MissingCheckpoint { path }),
            };
        }
        Self::read_existing(disk).map(Some)
    }

    pub(crate) fn read_existing(disk: &dyn Disk) -> Result<Self, OpenError> {
        let bytes = read_file(disk, NAME).map_err(|it| OpenError::io(disk, NAME, it))?;
        Self::decode(disk, bytes)
    }

    /// Reads the checkpoint of a running broker, which has completed the swaps that it lists.
    pub(crate) fn read_swapped(disk: &dyn Disk) -> io::Result<Self> {
        let mut checkpoint = Self::read_existing(disk).map_err(io::Error::other)?;
        for log in checkpoint.partitions.values_mut() {
            Arc::make_mut(log)
                .segments
                .iter_mut()
                .for_each(|segment| segment.is_swapping = false);
        }
        Ok(checkpoint)
    }

    /// `disk` only locates the file in errors.
    pub(crate) fn decode(disk: &dyn Disk, mut bytes: Bytes) -> Result<Self, OpenError> {
        let is_whole = bytes.len() >= HEADER_LEN
            && bytes.get_u32() == MAGIC
            && bytes.get_u32() == crc32c::crc32c(&bytes);
        if !is_whole {
            let path = disk.display(NAME);
            return Err(OpenError::DamagedWhole { path });
        }
        let checkpoint = Self::take(&mut bytes);
        let why = |error: FormatError| OpenError::unreadable(disk, NAME, 0, error.to_string());
        checkpoint.map_err(why)
    }

    /// Writes the checkpoint to a temporary file. All data that it references must already be durable.
    pub(crate) fn write(&self, disk: &dyn Disk) -> io::Result<()> {
        let bytes = self.encode();
        let file = disk.create(UNFINISHED)?;
        file.write_at(&bytes, 0)?;
        file.sync()
    }

    /// Renames the file written by [`Self::write`] over the previous checkpoint.
    pub(crate) fn take_name(disk: &dyn Disk) -> io::Result<()> {
        disk.rename(UNFINISHED, NAME)?;
        disk.sync_dir("")
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        framed(|out| {
            self.put(out);
            let segments = self.partitions.values().flat_map(|it| &it.segments);
            for segment in segments.filter(|it| it.txn_index_bytes > 0) {
                out.put_u8(u8::from(segment.txn_index_crc.is_some()));
                out.put_u32(segment.txn_index_crc.unwrap_or(0));
            }
        })
    }

    /// The encoding of format 2, which every member of a cluster can read.
    pub(crate) fn encode_without_checksums(&self) -> Vec<u8> {
        framed(|out| self.put(out))
    }

    fn put(&self, out: &mut Vec<u8>) {
        let Start { at, next, applied } = self.journal;
        out.put_i32(at.file.term);
        for number in [at.file.first.0, at.offset, next.0, applied.0] {
            out.put_u64(number);
        }
        let records: Vec<Metadata> = self.metadata.records().chain(self.append_times()).collect();
        put_length(out, records.len());
        for record in &records {
            let mut bytes = Vec::new();
            record.put(&mut bytes);
            put_bytes(out, &bytes);
        }
        put_length(out, self.partitions.len());
        for (at, log) in &self.partitions {
            put_partition(out, *at);
            put_log(out, log);
        }
    }

    fn append_times(&self) -> Option<Metadata> {
        let config: Config = self
            .partitions
            .iter()
            .filter(|(_, log)| log.append_times != AppendTimes::default())
            .map(|(at, log)| (segments::dir(*at), log.append_times.to_string()))
            .collect();
        (!config.is_empty()).then_some(Metadata::TopicConfigured {
            id: APPEND_TIMES,
            config,
        })
    }

    fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        let term = from.try_get_i32()?;
        let first = Position(from.try_get_u64()?);
        let journal = Start {
            at: Location {
                file: FileName { term, first },
                offset: from.try_get_u64()?,
            },
            next: Position(from.try_get_u64()?),
            applied: Position(from.try_get_u64()?),
        };
        let mut metadata = MetadataImage::default();
        let mut append_times = Config::new();
        for _ in 0..take_count(from, 4)? {
            match Metadata::take(take_bytes(from)?)? {
                Metadata::TopicConfigured {
                    id: APPEND_TIMES,
                    config,
                } => append_times = config,
                record => metadata.apply(&record),
            }
        }
        let mut partitions = BTreeMap::new();
        for _ in 0..take_count(from, 20)? {
            let at = take_partition(from)?;
            let mut log = take_log(from)?;
            if let Some(text) = append_times.get(&segments::dir(at)) {
                log.append_times =
                    AppendTimes::parse(text).ok_or(FormatError::Field("append times"))?;
            }
            partitions.insert(at, log);
        }
        let has_checksums = from.has_remaining();
        for segment in partitions.values_mut().flat_map(|it| &mut it.segments) {
            if segment.txn_index_bytes == 0 {
                segment.txn_index_crc = Some(0);
            } else if has_checksums {
                segment.txn_index_crc = (from.try_get_u8()? != 0).then_some(from.try_get_u32()?);
            }
        }
        finish(from)?;
        Ok(Self {
            journal,
            metadata,
            partitions: partitions
                .into_iter()
                .map(|(at, log)| (at, Arc::new(log)))
                .collect(),
        })
    }
}

/// Prefixes what `put` writes with the magic and the checksum.
fn framed(put: impl FnOnce(&mut Vec<u8>)) -> Vec<u8> {
    let mut bytes = vec![0; HEADER_LEN];
    put(&mut bytes);
    let crc = crc32c::crc32c(&bytes[HEADER_LEN..]);
    bytes[..4].copy_from_slice(&MAGIC.to_be_bytes());
    bytes[4..HEADER_LEN].copy_from_slice(&crc.to_be_bytes());
    bytes
}

fn put_log(out: &mut Vec<u8>, log: &StoredLog) {
    out.put_i64(log.start.get());
    out.put_i64(log.end.get());
    out.put_i64(Offset::to_wire(log.snapshot));
    out.put_i64(log.compacted_to.get());
    put_length(out, log.epochs.len());
    for (epoch, start) in &log.epochs {
        out.put_i32(epoch.get());
        out.put_i64(start.get());
    }
    put_length(out, log.segments.len());
    for segment in &log.segments {
        out.put_i64(segment.base.get());
        out.put_i64(segment.end.get());
        out.put_u64(segment.log_bytes);
        out.put_u64(segment.offset_index_bytes);
        out.put_u64(segment.time_index_bytes);
        out.put_u64(segment.txn_index_bytes);
        out.put_u64(segment.unindexed_bytes);
        out.put_i64(segment.first_timestamp);
        out.put_i64(segment.max_timestamp);
        out.put_i64(segment.max_timestamp_offset.get());
        out.put_i64(segment.indexed_timestamp);
        out.put_u8(u8::from(segment.is_swapping));
    }
}

fn take_log(from: &mut Bytes) -> Result<StoredLog, FormatError> {
    let mut log = StoredLog {
        start: take_offset(from)?,
        end: take_offset(from)?,
        snapshot: Offset::from_wire(from.try_get_i64()?),
        compacted_to: take_offset(from)?,
        ..StoredLog::default()
    };
    for _ in 0..take_count(from, EPOCH_LEN)? {
        let epoch = LeaderEpoch::from_wire(from.try_get_i32()?);
        let epoch = epoch.ok_or(FormatError::Field("leader epoch"))?;
        log.epochs.push((epoch, take_offset(from)?));
    }
    let segments = take_count(from, SEGMENT_LEN)?;
    // Most logs have one segment, and a first push would allocate four.
    log.segments.reserve_exact(segments);
    for _ in 0..segments {
        log.segments.push(Segment {
            base: take_offset(from)?,
            end: take_offset(from)?,
            log_bytes: from.try_get_u64()?,
            offset_index_bytes: from.try_get_u64()?,
            time_index_bytes: from.try_get_u64()?,
            txn_index_bytes: from.try_get_u64()?,
            txn_index_crc: None,
            unindexed_bytes: from.try_get_u64()?,
            first_timestamp: from.try_get_i64()?,
            max_timestamp: from.try_get_i64()?,
            max_timestamp_offset: take_offset(from)?,
            indexed_timestamp: from.try_get_i64()?,
            is_swapping: from.try_get_u8()? != 0,
            created: None,
            recent: RecentBatches::default(),
        });
    }
    Ok(log)
}
