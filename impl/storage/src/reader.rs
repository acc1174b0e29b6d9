//! Read access to the stored logs, from any thread.

use std::io;
use std::sync::Arc;
use std::time::Instant;

use fencepost::batch::RecordBatch;
use fencepost::partition::AppendTimes;
use fencepost::types::{LeaderEpoch, Offset, Timestamp};

use crate::findings::Finding;
use crate::journal::Position;
use crate::logs::{Logs, read};
use crate::metadata::PartitionId;
use crate::partition_log::PartitionLog;
use crate::read_ahead::{Key, Planned};
use crate::recent::RecentRange;
use crate::segments;
use crate::transfer::PendingExport;
use crate::verified::Verified;

/// Reads stored batches. Clones share the logs. An appended batch is readable once a checkpoint has reported it.
#[derive(Clone, Debug)]
pub struct Reader {
    pub(crate) logs: Arc<Logs>,
}

impl Reader {
    /// Returns up to `max_bytes` of whole batches, from the first that ends after `from` to the last that ends at or before
    /// `below`. The first batch is returned even if it is larger. The result may be short, and is empty for an unknown partition.
    ///
    /// # Errors
    /// An I/O error, or `InvalidData` if the batch that contains `from` is corrupt. Earlier and later batches remain readable.
    /// [`Self::take_findings`] returns the details.
    pub fn read(
        &self,
        at: PartitionId,
        from: Offset,
        below: Offset,
        max_bytes: usize,
    ) -> io::Result<Vec<RecordBatch>> {
        Ok(self.read_verified(at, from, below, max_bytes)?.batches)
    }

    /// As [`Self::read`], with the batches' place in their file.
    ///
    /// # Errors
    /// The same.
    #[doc(hidden)]
    pub fn read_verified(
        &self,
        at: PartitionId,
        from: Offset,
        below: Offset,
        max_bytes: usize,
    ) -> io::Result<Verified> {
        let Some(log) = self.logs.get(at) else {
            return Ok(Verified::default());
        };
        let log = read(&log);
        let planned = self.logs.read_ahead.take(&key(&log, from, max_bytes));
        let ahead = planned.as_ref().map(|it| self.fill(at, &log, it));
        // If reading ahead has failed, reading again reports the error.
        if let Some(mut found) = ahead.filter(|it| !it.batches.is_empty()).cloned() {
            found.batches.retain(|it| it.next_offset() <= below);
            return Ok(found);
        }
        let found = log.read(&self.logs.files(at), from, below, max_bytes);
        drop(log);
        found.inspect_err(|error| self.failed(at, error))
    }

    /// Selects the batches that [`Self::read`] would return, without reading them. `None` unless they were written so recently
    /// that they need no verification.
    #[doc(hidden)]
    #[must_use]
    pub fn select_recent(
        &self,
        at: PartitionId,
        from: Offset,
        below: Offset,
        max_bytes: usize,
        now: Instant,
    ) -> Option<RecentRange> {
        let log = self.logs.get(at)?;
        read(&log).select_recent(from, below, max_bytes, now)
    }

    /// Plans the [`Self::read`] that a consumer is expected to request next. `None` if there is no memory for its result.
    #[doc(hidden)]
    #[must_use]
    pub fn plan_read(&self, at: PartitionId, from: Offset, max_bytes: usize) -> Option<ReadAhead> {
        let log = self.logs.get(at)?;
        let key = key(&read(&log), from, max_bytes);
        Some(ReadAhead {
            planned: self.logs.read_ahead.add(key)?,
            reader: self.clone(),
            at,
        })
    }

    fn fill<'a>(&self, at: PartitionId, log: &PartitionLog, planned: &'a Planned) -> &'a Verified {
        let Key {
            from, max_bytes, ..
        } = planned.key;
        planned.batches.get_or_init(|| {
            let found = log.read(&self.logs.files(at), from, log.end(), max_bytes);
            // A first batch may exceed the memory that the plan has reserved.
            let fits =
                |found: &Verified| found.batches.iter().all(|it| it.bytes().len() <= max_bytes);
            found.ok().filter(fits).unwrap_or_default()
        })
    }

    /// File problems found since the last call, for the operator. Each is reported once per start.
    #[must_use]
    pub fn take_findings(&self) -> Vec<Finding> {
        self.logs.findings.take()
    }

    /// The marker offsets of aborted transactions that compaction removed since the last call. Pass them to
    /// [`fencepost::partition::Partition::forget_aborted`] before serving any later read: a consumer that is sent an aborted
    /// transaction without its marker skips that producer's subsequent records.
    #[must_use]
    pub fn take_emptied(&self) -> Vec<(PartitionId, Vec<Offset>)> {
        self.logs.emptied.take()
    }

    /// Reports an I/O error, unless the log was deleted meanwhile. Corruption is reported where it is detected.
    fn failed(&self, at: PartitionId, error: &io::Error) {
        if error.kind() == io::ErrorKind::InvalidData {
            let dir = self.logs.disk.display(&segments::dir(at));
            self.logs
                .corruption
                .get_or_init(|| format!("a segment in {dir} is corrupt"));
        } else if self.logs.get(at).is_some() {
            let dir = self.logs.disk.display(&segments::dir(at));
            let description = format!("{dir} cannot be read: {error}. Check the disk");
            self.logs.findings.add(Finding::new(at, description));
        }
    }

    /// The first batch with a record at or after `time`.
    ///
    /// # Errors
    /// An I/O error, or a corrupt batch that may be the first: a consumer that began after it would lose records unnoticed.
    pub fn find_time(&self, at: PartitionId, time: Timestamp) -> io::Result<Option<RecordBatch>> {
        let Some(log) = self.logs.get(at) else {
            return Ok(None);
        };
        let found = read(&log).find_time(&self.logs.files(at), time.as_millis());
        found.inspect_err(|error| self.failed(at, error))
    }

    /// The leader epoch in which the record at this offset was appended, even if it has been removed since. This reads no file.
    #[doc(hidden)]
    #[must_use]
    pub fn leader_epoch(&self, at: PartitionId, offset: Offset) -> Option<LeaderEpoch> {
        let log = self.logs.get(at)?;
        read(&log).leader_epoch(offset)
    }

    /// The first offset of each leader epoch that has appended a record, in order. This reads no file.
    #[doc(hidden)]
    #[must_use]
    pub fn leader_epochs(&self, at: PartitionId) -> Vec<(LeaderEpoch, Offset)> {
        let log = self.logs.get(at);
        log.map_or_else(Vec::new, |log| read(&log).leader_epochs())
    }

    /// When a partition's records were appended. Those that are only in the journal are undated. This reads no file.
    #[doc(hidden)]
    #[must_use]
    pub fn append_times(&self, at: PartitionId) -> AppendTimes {
        let log = self.logs.get(at);
        log.map_or_else(AppendTimes::default, |log| read(&log).append_times())
    }

    /// The size in bytes and the end offset of a partition's segments.
    #[must_use]
    pub fn stored(&self, at: PartitionId) -> (u64, Offset) {
        let Some(log) = self.logs.get(at) else {
            return (0, Offset::ZERO);
        };
        let stored = read(&log).stored().clone();
        (stored.bytes(), stored.end)
    }

    /// The total and the usable bytes of the data directory's volume, if they are known.
    #[must_use]
    pub fn volume(&self) -> Option<[u64; 2]> {
        Some([
            self.logs.disk.volume_bytes()?,
            self.logs.disk.available().ok()?,
        ])
    }

    /// Requests an export of exactly the entries up to `last`. No later entry may have been appended yet.
    #[doc(hidden)]
    #[must_use]
    pub fn request_export(&self, last: Position) -> PendingExport {
        self.logs.export_requests.add(last)
    }

    /// The number of partitions that are [stuck](Self::is_stuck).
    #[doc(hidden)]
    #[must_use]
    pub fn stuck_partitions(&self) -> usize {
        read(&self.logs.stuck).len()
    }

    /// The path of the data directory, for display.
    #[must_use]
    pub fn directory(&self) -> String {
        self.logs.disk.display("")
    }

    /// Whether the partition's segments cannot be written. The broker should reject writes to it.
    #[must_use]
    pub fn is_stuck(&self, at: PartitionId) -> bool {
        read(&self.logs.stuck).contains(&at)
    }

    /// Whether the checkpoint backlog is near its memory limit. The broker should make producers wait.
    #[must_use]
    pub fn is_behind(&self) -> bool {
        self.logs.backlog.is_nearly_full()
    }

    /// Whether the checkpoint backlog has reached its memory limit. The broker should reject all writes.
    #[must_use]
    pub fn is_far_behind(&self) -> bool {
        self.logs.backlog.is_full()
    }

    /// Whether the disk was nearly full at the last [`crate::Background::is_low_on_space`] or journal roll.
    #[must_use]
    pub fn is_low_on_space(&self) -> bool {
        self.logs.backlog.was_low_on_space()
    }
}

fn key(log: &PartitionLog, from: Offset, max_bytes: usize) -> Key {
    Key {
        log: log.generation().clone(),
        from: from.max(log.start()),
        max_bytes,
    }
}

/// A planned read that has not run yet.
#[derive(Debug)]
pub struct ReadAhead {
    reader: Reader,
    at: PartitionId,
    planned: Arc<Planned>,
}

impl ReadAhead {
    /// Reads the batches, unless [`Reader::read`] has needed them first. It blocks on the disk.
    pub fn run(self) {
        if let Some(log) = self.reader.logs.get(self.at) {
            self.reader.fill(self.at, &read(&log), &self.planned);
        }
    }
}
