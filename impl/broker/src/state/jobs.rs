//! Work that must not run on the node's thread: segment reads and decompression.
//!
//! The node revalidates each result, because the log may have moved or been deleted in the meantime.

use std::io;

use fencepost::batch::RecordBatch;
use fencepost::partition::StoredRange;
use fencepost::types::Timestamp;
use fencepost_storage::{PartitionId, Reader};
use kafka_protocol::ResponseError;

use super::checks::{Checks, Request, Unchecked};
use super::connections::ConnectionId;
use super::offset_search::{FoundOffset, Search};

/// Work for another thread.
#[derive(Debug)]
pub struct Job(pub(crate) Task);

#[derive(Debug)]
pub(crate) enum Task {
    /// Reads batches for the fetch with this number.
    Read(u64, SegmentRange, Reader),
    /// Finds an offset for the operation with this token.
    Search(u64, Box<Search>),
    /// Validates the records of a Produce request.
    Check(ConnectionId, Box<Unchecked>, Checks, Timestamp),
}

/// The result of a [`Job`], which the node receives as `Event::Done`.
#[derive(Debug)]
pub struct JobDone(pub(crate) TaskResult);

#[derive(Debug)]
pub(crate) enum TaskResult {
    Read(u64, SegmentRead),
    Found(u64, Box<Search>, Result<FoundOffset, ResponseError>),
    Checked(ConnectionId, Request),
}

/// A range of a log, identified by topic ID because the name may be reused before it is read.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SegmentRange {
    pub(crate) id: PartitionId,
    pub(crate) range: StoredRange,
}

/// The batches of a [`SegmentRange`].
#[derive(Debug)]
pub(crate) struct SegmentRead {
    pub(crate) source: SegmentRange,
    pub(crate) batches: io::Result<Vec<RecordBatch>>,
}

impl Job {
    /// Whether the job may block on the disk.
    #[must_use]
    pub fn takes_disk(&self) -> bool {
        match self.0 {
            Task::Read(..) | Task::Search(..) => true,
            Task::Check(..) => false,
        }
    }

    /// Runs the job on the calling thread.
    #[must_use]
    pub fn run(self) -> JobDone {
        JobDone(match self.0 {
            Task::Read(fetch, source, reader) => {
                let SegmentRange { id, range } = source;
                let batches = reader.read(id, range.from(), range.below(), range.max_bytes());
                TaskResult::Read(fetch, SegmentRead { source, batches })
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
