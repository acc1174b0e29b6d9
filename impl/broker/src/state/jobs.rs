//! Work that must not run on the node's thread: segment reads and decompression.
//!
//! The node revalidates each result, because the log may have moved or been deleted in the meantime.

use std::io;
use std::time::Instant;

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::partition::StoredRange;
use fencepost::types::Timestamp;
use fencepost_cluster::Wire;
use fencepost_storage::{FileRange, PartitionId, ReadAhead, Reader, RecentRange};
use kafka_protocol::ResponseError;

use super::backups::Round;
use super::checks::{Checks, Request, Unchecked};
use super::connections::ConnectionId;
use super::offset_search::{FoundOffset, Search};
use crate::protocol::backup::Step;

/// Fewer bytes do not repay a `sendfile` call.
pub(crate) const MIN_SENDFILE_BYTES: usize = 32 << 10;

/// Work for another thread.
#[derive(Debug)]
pub struct Job(pub(crate) Task);

#[derive(Debug)]
pub(crate) enum Task {
    /// Reads batches for the fetch with this number.
    Read(u64, Vec<SegmentRange>, Reader),
    /// Finds an offset for the operation with this token.
    Search(u64, Box<Search>),
    /// Validates the records of a Produce request.
    Check(ConnectionId, Box<Unchecked>, Checks, Timestamp),
    /// Serves a backup's request for the operation with this token.
    Backup(u64, Round, Step),
}

/// The result of a [`Job`], which the node receives as `Event::Done`.
#[derive(Debug)]
pub struct JobDone(pub(crate) TaskResult);

#[derive(Debug)]
pub(crate) enum TaskResult {
    Read(u64, Vec<SegmentRead>),
    Found(u64, Box<Search>, Result<FoundOffset, ResponseError>),
    Checked(ConnectionId, Request),
    Encoded(u64, Bytes),
}

/// A range of a log, identified by topic ID because the name may be reused before it is read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SegmentRange {
    pub(crate) id: PartitionId,
    pub(crate) range: StoredRange,
    /// Whether the consumer's socket can take batches that were not read.
    pub(crate) can_send_files: bool,
}

/// The batches of a [`SegmentRange`].
#[derive(Debug)]
pub(crate) struct SegmentRead {
    pub(crate) source: SegmentRange,
    pub(crate) batches: io::Result<Vec<RecordBatch>>,
    pub(crate) file: Option<FileRange>,
    /// Batches that are left in their file, instead of `batches`.
    pub(crate) recent: Option<RecentRange>,
}

impl SegmentRead {
    fn of(source: SegmentRange, reader: &Reader) -> Self {
        let (from, below) = (source.range.from(), source.range.below());
        let max_bytes = source.range.max_bytes();
        let mut read = Self {
            source,
            batches: Ok(Vec::new()),
            file: None,
            recent: None,
        };
        if source.can_send_files
            && let Some(recent) =
                reader.select_recent(source.id, from, below, max_bytes, Instant::now())
        {
            if recent.bytes() >= MIN_SENDFILE_BYTES {
                read.recent = Some(recent);
                return read;
            }
            // An ordinary read would put the file's other recent batches in doubt.
            if let Ok(batches) = recent.read() {
                read.batches = Ok(batches);
                return read;
            }
        }
        match reader.read_verified(source.id, from, below, max_bytes) {
            Ok(found) => (read.batches, read.file) = (Ok(found.batches), found.range),
            Err(error) => read.batches = Err(error),
        }
        read
    }

    fn bytes(&self) -> usize {
        let batches = self.batches.iter().flatten();
        let read: usize = batches.map(|it| it.bytes().len()).sum();
        read + self.recent.as_ref().map_or(0, RecentRange::bytes)
    }
}

impl Job {
    /// Whether the job may block on the disk.
    #[must_use]
    pub fn takes_disk(&self) -> bool {
        match self.0 {
            Task::Read(..) | Task::Search(..) | Task::Backup(..) => true,
            Task::Check(..) => false,
        }
    }

    /// As [`Self::run`], and plans the reads of a lagging consumer's next fetch, for the caller to run after it has passed on the result.
    #[doc(hidden)]
    #[must_use]
    pub fn run_and_plan(self) -> (JobDone, Vec<ReadAhead>) {
        let Task::Read(fetch, ranges, reader) = &self.0 else {
            return (self.run(), Vec::new());
        };
        let reads = read(ranges, reader);
        let ahead = reads.iter().filter_map(|it| plan_next(it, reader));
        let ahead = ahead.collect();
        (JobDone(TaskResult::Read(*fetch, reads)), ahead)
    }

    /// Runs the job on the calling thread.
    #[must_use]
    pub fn run(self) -> JobDone {
        JobDone(match self.0 {
            Task::Read(fetch, ranges, reader) => TaskResult::Read(fetch, read(&ranges, &reader)),
            Task::Backup(token, round, step) => {
                TaskResult::Encoded(token, round.run(step).encode())
            }
            Task::Search(token, search) => {
                let found = search.run();
                TaskResult::Found(token, search, found)
            }
            Task::Check(connection, unchecked, checks, now) => {
                TaskResult::Checked(connection, checks.check(*unchecked, now))
            }
        })
    }
}

/// Reads a prefix of the ranges. A first batch may exceed its range's limit, so reading stops at the sum of the limits.
fn read(ranges: &[SegmentRange], reader: &Reader) -> Vec<SegmentRead> {
    let mut left: usize = ranges.iter().map(|it| it.range.max_bytes()).sum();
    let mut reads = Vec::new();
    for &source in ranges {
        let read = SegmentRead::of(source, reader);
        left = left.saturating_sub(read.bytes());
        reads.push(read);
        if left == 0 {
            break;
        }
    }
    reads
}

/// `None` unless the range continues after this read.
fn plan_next(read: &SegmentRead, reader: &Reader) -> Option<ReadAhead> {
    let SegmentRange {
        id,
        range,
        can_send_files,
    } = read.source;
    let last = read.batches.as_ref().ok()?.last()?;
    // After an oversized batch the next one is probably oversized too, and would not be kept.
    if last.next_offset() >= range.below() || last.bytes().len() > range.max_bytes() {
        return None;
    }
    let (from, below) = (last.next_offset(), range.below());
    // The consumer has reached the recent batches, which reading would put in doubt.
    if can_send_files
        && reader
            .select_recent(id, from, below, 0, Instant::now())
            .is_some()
    {
        return None;
    }
    reader.plan_read(id, from, range.max_bytes())
}
