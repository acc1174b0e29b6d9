//! The files of a checkpoint, and which of them it shares with an earlier one.

use std::io;

use bytes::{Buf, BufMut, Bytes};
use fencepost::types::Offset;

use crate::checkpoint::Checkpoint;
use crate::codec::{FormatError, finish};
use crate::disk::{Disk, read_file};
use crate::metadata::PartitionId;
use crate::segments::{self, EPOCHS, Kind, PARTITION_METADATA, Segment, StoredLog};

/// In place of a path, it makes the receiver delete its copy of the partition directory that the part names.
pub(super) const DIVERGED: &str = "diverged";
pub(crate) const FINGERPRINT_BYTES: u64 = 4096;

#[derive(Clone, Debug)]
pub(super) enum Content {
    /// Only the length that the segment states is valid.
    Segment(Kind, Segment),
    /// This and the following files are copied whole.
    Producers(Offset),
    Epochs,
    TopicId,
}

#[derive(Clone, Debug)]
pub(crate) struct File {
    pub(super) at: PartitionId,
    pub(super) content: Content,
    /// The log start offset. No consumer can read the batches below it.
    pub(super) log_start: Offset,
}

/// Both sides list the files in this order, so an inventory needs no names.
pub(crate) fn files(manifest: &Checkpoint) -> impl Iterator<Item = File> {
    manifest.partitions.iter().flat_map(|(&at, log)| {
        let mut snapshots = Vec::from_iter(log.segments.iter().map(|segment| segment.base));
        snapshots.extend(log.snapshot);
        snapshots.dedup();
        let of_segment = |segment: &Segment| {
            Kind::OF_SEGMENT.map(|kind| Content::Segment(kind, segment.clone()))
        };
        (log.segments.iter().flat_map(of_segment))
            .chain(snapshots.into_iter().map(Content::Producers))
            .chain([Content::Epochs, Content::TopicId])
            .map(move |content| File {
                at,
                content,
                log_start: log.start,
            })
    })
}

/// The size of the segments and their indexes.
pub(crate) fn total_bytes(manifest: &Checkpoint) -> u64 {
    files(manifest).filter_map(|file| file.length()).sum()
}

impl File {
    pub(crate) fn path(&self) -> String {
        let name = match &self.content {
            Content::Segment(kind, segment) => kind.name(segment.base),
            Content::Producers(offset) => Kind::Snapshot.name(*offset),
            Content::Epochs => EPOCHS.to_owned(),
            Content::TopicId => PARTITION_METADATA.to_owned(),
        };
        format!("{}/{name}", segments::dir(self.at))
    }

    pub(crate) fn is_log(&self) -> bool {
        matches!(self.content, Content::Segment(Kind::Log, _))
    }

    /// `None` for a file that is copied whole.
    pub(crate) fn length(&self) -> Option<u64> {
        match &self.content {
            Content::Segment(kind, segment) => Some(segment.bytes(*kind)),
            Content::Producers(_) | Content::Epochs | Content::TopicId => None,
        }
    }

    /// Whether a broker that runs on `manifest` may still write to it.
    pub(super) fn is_active(&self, manifest: &Checkpoint) -> bool {
        match &self.content {
            Content::Segment(_, segment) => {
                manifest.partitions[&self.at].segments.last() == Some(segment)
            }
            Content::Producers(_) | Content::TopicId => false,
            Content::Epochs => true,
        }
    }

    /// Whether this file of `old` is the file of the same name in `new`, or a prefix of it.
    pub(crate) fn continues(&self, old: &Checkpoint, new: &Checkpoint) -> bool {
        let (old, Some(new)) = (&old.partitions[&self.at], new.partitions.get(&self.at)) else {
            return false;
        };
        let segment_continues = |kind: Kind, before: &Segment| {
            segment_at(new, before.base).is_some_and(|after| {
                // Indexes depend on the configs at each checkpoint, so those of a segment that has grown are copied again.
                let has_grown = kind == Kind::Log
                    && before.log_bytes <= after.log_bytes
                    && old.compacted_to.max(new.compacted_to) <= before.base;
                (before == after || has_grown) && agree_below(old, new, before.end)
            })
        };
        match &self.content {
            Content::Segment(kind, before) => segment_continues(*kind, before),
            Content::Producers(offset) => {
                // Only the fingerprint of the preceding log shows that both snapshots describe the same records.
                let preceding = old.segments[..old
                    .segments
                    .partition_point(|segment| segment.base < *offset)]
                    .last();
                (new.snapshot == Some(*offset) || segment_at(new, *offset).is_some())
                    && agree_below(old, new, *offset)
                    && preceding.is_some_and(|segment| {
                        segment.log_bytes > 0 && segment_continues(Kind::Log, segment)
                    })
            }
            Content::Epochs => old.epochs == new.epochs,
            Content::TopicId => true,
        }
    }

    /// The checksum of the last bytes before `length`, or 0 for a file that is derived from a log. It tells apart two logs that
    /// have reused a leader epoch, as a broker does that is started on an old copy of its directory.
    pub(crate) fn fingerprint(&self, disk: &dyn Disk, length: u64) -> io::Result<u32> {
        if !self.is_log() {
            return Ok(0);
        }
        let count = length.min(FINGERPRINT_BYTES);
        let bytes = disk
            .open(&self.path())?
            .read_vec(count as usize, length - count)?;
        Ok(crc32c::crc32c(&bytes))
    }
}

fn segment_at(log: &StoredLog, base: Offset) -> Option<&Segment> {
    let index = log
        .segments
        .binary_search_by_key(&base, |segment| segment.base);
    index.ok().map(|index| &log.segments[index])
}

/// KIP-101: two logs have the same records as far as they have the same leader epochs.
pub(crate) fn agree_below(old: &StoredLog, new: &StoredLog, end: Offset) -> bool {
    let [old, new] =
        [old, new].map(|log| &log.epochs[..log.epochs.partition_point(|(_, start)| *start < end)]);
    old == new
}

/// The checksum of a segment's transaction index as it is on the disk, if the file is readable and long enough.
pub(super) fn txn_index_crc(disk: &dyn Disk, at: PartitionId, segment: &Segment) -> Option<u32> {
    let name = Kind::TxnIndex.name(segment.base);
    let bytes = read_file(disk, &format!("{}/{name}", segments::dir(at))).ok()?;
    bytes
        .get(..segment.txn_index_bytes as usize)
        .map(crc32c::crc32c)
}

/// The prefix of a file that the receiver has.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Prefix {
    pub(crate) length: u64,
    pub(crate) fingerprint: u32,
}

/// Appends one file's entry to an inventory.
pub(crate) fn put_prefix(out: &mut Vec<u8>, prefix: Option<Prefix>) {
    out.put_u8(prefix.is_some().into());
    if let Some(prefix) = prefix {
        out.put_u64(prefix.length);
        out.put_u32(prefix.fingerprint);
    }
}

pub(super) fn read_inventory(
    manifest: &Checkpoint,
    mut from: Bytes,
) -> Result<Vec<(File, Option<Prefix>)>, FormatError> {
    let mut inventory = Vec::new();
    for file in files(manifest) {
        let prefix = match from.try_get_u8()? {
            0 => None,
            _ => Some(Prefix {
                length: from.try_get_u64()?,
                fingerprint: from.try_get_u32()?,
            }),
        };
        inventory.push((file, prefix));
    }
    finish(&from).map(|()| inventory)
}
