//! Reads the partitions of a fetch within its byte limits.

use std::io;
use std::mem::take;

use bytes::Bytes;
use fencepost::error_code::ErrorCode;
use fencepost::partition::{Fetched, Partition, Read};
use fencepost::types::{IsolationLevel, Offset};
use fencepost_storage::RecentRange;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::fetch_response::{AbortedTransaction, EpochEndOffset, PartitionData};

use super::leader_epochs::epoch_end_offset;
use super::sessions::{Key, PartitionResponse, Partitions, Wanted};
use crate::protocol::rejection::response_error;
use crate::security::authorization::access::{Access, Verdict};
use crate::security::authorization::acl::Resource;
use crate::state::hooks::Hooks;
use crate::state::jobs::{SegmentRange, SegmentRead};
use crate::state::replicas::Replicas;
use crate::state::store::Store;

/// The request-wide parameters of a fetch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FetchLimits {
    pub(crate) isolation: IsolationLevel,
    pub(crate) min_bytes: usize,
    pub(crate) max_bytes: usize,
    /// Whether the consumer's socket can take batches that were not read.
    pub(crate) can_send_files: bool,
}

impl FetchLimits {
    /// Applies a broker-side limit. One byte always remains, or the fetch would stop waiting for records.
    pub(super) fn capped(self, limit: usize) -> Self {
        let max_bytes = self.max_bytes.min(limit.max(1));
        Self {
            min_bytes: self.min_bytes.min(max_bytes),
            max_bytes,
            ..self
        }
    }
}

/// The sender of a fetch. It is authorized at each read, because a session outlives ACLs and does not belong to a principal.
#[derive(Debug)]
pub(crate) enum Fetcher {
    Consumer(Access),
    /// Claiming a replica ID grants nothing by itself (CVE-2018-1288).
    Replica(Access),
}

impl Fetcher {
    fn authorize(&self, wanted: &Wanted) -> Verdict {
        match self {
            Self::Consumer(access) => wanted
                .at
                .iter()
                .try_for_each(|at| access.require(Resource::Topic(at.topic.as_str()))),
            Self::Replica(access) => access
                .require(Resource::Cluster)
                .or(Err(ResponseError::TopicAuthorizationFailed)),
        }
    }
}

/// The logs that a fetch reads from.
pub(crate) struct Logs<'a> {
    pub(crate) replicas: &'a Replicas,
    pub(crate) store: &'a Store,
    pub(crate) hooks: &'a dyn Hooks,
}

/// A response under construction.
#[derive(Debug)]
pub(super) struct Draft {
    /// An entry for each partition read so far.
    pub(super) partitions: Vec<PartitionResponse>,
    limits: FetchLimits,
    /// Bytes that count towards the limits.
    bytes: usize,
    has_records: bool,
    /// Whether waiting is pointless: a partition failed, or the consumer lags so far that it reads from segments.
    is_final: bool,
    /// The indexes of the partitions whose segments are being read, in ascending order.
    reading: Vec<usize>,
}

enum Found {
    /// The data, its batches if they were left in their file, and the bytes that count towards the limits.
    Data(Fetched, Option<RecentRange>, usize),
    InSegments(SegmentRange),
    /// The fetch offset is beyond the end of the epoch that the client last read (KIP-595).
    Diverged(Box<PartitionData>),
}

impl Draft {
    pub(super) fn new(limits: FetchLimits) -> Self {
        Self {
            partitions: Vec::new(),
            limits,
            bytes: 0,
            has_records: false,
            is_final: false,
            reading: Vec::new(),
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The bytes that the response lacks before it may be sent.
    pub(super) fn missing(&self) -> usize {
        if self.is_final {
            0
        } else {
            self.limits.min_bytes.saturating_sub(self.bytes)
        }
    }

    /// Reads the remaining partitions. Stops at the first one that needs a segment read, and returns the ranges to read; the next
    /// call passes the results of the first one or more as `reads`.
    pub(super) fn fill(
        &mut self,
        partitions: &Partitions,
        fetcher: &Fetcher,
        logs: &Logs<'_>,
        reads: Vec<SegmentRead>,
    ) -> Option<Vec<SegmentRange>> {
        let mut reads = take(&mut self.reading).into_iter().zip(reads).peekable();
        while let Some((key, wanted)) = partitions.get_index(self.partitions.len()) {
            let mut read = reads
                .next_if(|(index, _)| *index == self.partitions.len())
                .map(|(_, read)| read)
                // Earlier partitions may have used more of the response than was left for them.
                .filter(|it| it.source.range.max_bytes() <= self.max_bytes(wanted));
            let is_from_segments = read.is_some();
            let file = read.as_mut().and_then(|it| it.file.take());
            let mut response = match fetcher
                .authorize(wanted)
                .and_then(|()| self.read_partition(key, wanted, logs, read))
            {
                Ok(Found::InSegments(range)) => {
                    return Some(self.begin_reading(range, partitions, fetcher, logs));
                }
                Ok(Found::Data(fetched, recent, bytes)) => {
                    self.bytes += bytes;
                    let mut response = partition_response(fetched);
                    response.recent = recent;
                    if is_from_segments {
                        release_read_buffer(&mut response.batches, wanted.max_bytes);
                        // The range keeps the buffer too.
                        response.file = file.filter(|file| {
                            response
                                .batches
                                .iter()
                                .any(|it| file.position_of(it).is_some())
                        });
                    }
                    response
                }
                Ok(Found::Diverged(data)) => {
                    self.is_final = true;
                    (*data).into()
                }
                Err(error) => PartitionData::default()
                    .with_error_code(error.code())
                    .with_high_watermark(-1)
                    .with_records(Some(Bytes::new()))
                    .into(),
            };
            self.has_records |= response.has_records();
            self.is_final |=
                response.data.error_code != 0 || (is_from_segments && response.has_records());
            response.data.partition_index = key.partition;
            self.partitions.push(response);
        }
        None
    }

    /// Adds the ranges of the following partitions that fit in the response even if every read is full, so that one job reads all.
    fn begin_reading(
        &mut self,
        first: SegmentRange,
        partitions: &Partitions,
        fetcher: &Fetcher,
        logs: &Logs<'_>,
    ) -> Vec<SegmentRange> {
        let (mut ranges, at) = (vec![first], self.partitions.len());
        self.reading = vec![at];
        let mut left = self
            .limits
            .max_bytes
            .saturating_sub(self.bytes + first.range.max_bytes());
        for index in at + 1..=at + logs.store.bounds.further_partitions {
            let next = partitions.get_index(index);
            let Some((key, wanted)) = next.filter(|(_, it)| it.max_bytes <= left) else {
                break;
            };
            match fetcher
                .authorize(wanted)
                .and_then(|()| self.read_partition(key, wanted, logs, None))
            {
                Ok(Found::InSegments(range)) => {
                    left -= wanted.max_bytes;
                    ranges.push(range);
                    self.reading.push(index);
                }
                Ok(Found::Data(_, _, bytes)) => left = left.saturating_sub(bytes),
                Ok(Found::Diverged(_)) | Err(_) => {}
            }
        }
        ranges
    }

    fn max_bytes(&self, wanted: &Wanted) -> usize {
        let left = self.limits.max_bytes.saturating_sub(self.bytes);
        wanted.max_bytes.min(left)
    }

    fn read_partition(
        &self,
        key: &Key,
        wanted: &Wanted,
        logs: &Logs<'_>,
        read: Option<SegmentRead>,
    ) -> Result<Found, ResponseError> {
        let (topics, isolation) = (&logs.replicas.topics, self.limits.isolation);
        let at = wanted.at.as_ref().ok_or(ResponseError::UnknownTopicId)?;
        let (replica, id) = logs
            .replicas
            .get(at)
            .zip(topics.partition_id(at))
            .ok_or(ResponseError::UnknownTopicOrPartition)?;
        if !key.id.is_nil() && id.topic != key.id {
            // The topic was deleted and recreated since the session began.
            return Err(ResponseError::InconsistentTopicId);
        }
        topics.check_leader_epoch(at, wanted.leader_epoch)?;
        let from = Offset::from_wire(wanted.offset).ok_or(ResponseError::OffsetOutOfRange)?;
        if wanted.last_fetched_epoch >= 0 {
            let end = epoch_end_offset(logs.replicas, at, wanted.last_fetched_epoch)
                .ok_or(ResponseError::OffsetOutOfRange)?;
            if end < from {
                return Ok(Found::Diverged(Box::new(diverged(
                    replica,
                    wanted.last_fetched_epoch,
                    end,
                ))));
            }
        }
        let max_bytes = self.max_bytes(wanted);
        // Segments are not read for batches that would not be sent.
        let skips_segments = (max_bytes == 0 && self.has_records) || logs.store.reader().is_none();
        let (mut recent, mut read) = match read.filter(|it| it.source.id == id) {
            Some(read) => (read.recent.clone(), revalidate(read, replica)),
            None => (None, replica.read(from, isolation, max_bytes)),
        };
        let mut fetched = loop {
            match read.map_err(response_error)? {
                Read::Held(fetched) => break logs.hooks.fetched(fetched),
                Read::Stored(range) if skips_segments => {
                    read = replica.read_stored(&range, Vec::new())
                }
                Read::Stored(range) => {
                    return Ok(Found::InSegments(SegmentRange {
                        id,
                        range,
                        can_send_files: self.limits.can_send_files,
                    }));
                }
            }
        };
        let mut bytes: usize = fetched.data.batches.iter().map(|it| it.bytes().len()).sum();
        // After a compaction, the partition responds without the batches that were selected before it.
        if bytes > 0 || recent.as_ref().map(RecentRange::next_offset) != Some(fetched.data.upper) {
            recent = None;
        }
        bytes += recent.as_ref().map_or(0, RecentRange::bytes);
        // Kafka fills the limit with a partial batch, which clients discard. It is omitted here, but it counts, or a fetch with a
        // backlog would wait for `min_bytes`.
        if bytes > max_bytes && self.has_records {
            // KIP-74: only the first batch of a response may exceed the limits.
            fetched.data.batches.clear();
            recent = None;
            bytes = max_bytes;
        } else if bytes > 0
            && from >= replica.log().held_from()
            && fetched.data.upper < replica.fetch_bound(isolation)
        {
            bytes = bytes.max(max_bytes);
        }
        Ok(Found::Data(fetched, recent, bytes))
    }
}

/// Checks a segment read against the current state of its log.
fn revalidate(read: SegmentRead, replica: &Partition) -> Result<Read, ErrorCode> {
    if let Some(recent) = read.recent {
        return replica.read_outlined(&read.source.range, &recent.outlines());
    }
    let failure = read.batches.as_ref().err().map(io::Error::kind);
    // A file may be missing because the log start offset has moved. That error takes precedence.
    let read = replica.read_stored(&read.source.range, read.batches.unwrap_or_default())?;
    match failure {
        None => Ok(read),
        // Clients report CORRUPT_MESSAGE to the application, whereas they retry KAFKA_STORAGE_ERROR for ever.
        Some(io::ErrorKind::InvalidData) => Err(ErrorCode::CorruptMessage),
        Some(_) => Err(ErrorCode::KafkaStorageError),
    }
}

/// Batches from segments are slices of a buffer of up to `max_bytes`, and a response keeps them until its client reads it. Copies
/// them unless they fill half of that, so that the limit on unsent responses also bounds their memory.
fn release_read_buffer(batches: &mut Vec<Bytes>, max_bytes: usize) {
    let bytes: usize = batches.iter().map(Bytes::len).sum();
    if (1..max_bytes / 2).contains(&bytes) {
        *batches = vec![batches.concat().into()];
    }
}

fn diverged(replica: &Partition, epoch: i32, end: Offset) -> PartitionData {
    PartitionData::default()
        .with_high_watermark(replica.fetch_bound(IsolationLevel::ReadUncommitted).get())
        .with_last_stable_offset(replica.fetch_bound(IsolationLevel::ReadCommitted).get())
        .with_log_start_offset(replica.log().start_offset().get())
        .with_diverging_epoch(
            EpochEndOffset::default()
                .with_epoch(epoch)
                .with_end_offset(end.get()),
        )
}

fn partition_response(fetched: Fetched) -> PartitionResponse {
    let batches = fetched
        .data
        .batches
        .iter()
        .map(|it| it.bytes().clone())
        .collect();
    let aborted = fetched.aborted_transactions.map(|list| {
        list.iter()
            .map(|it| {
                AbortedTransaction::default()
                    .with_producer_id(it.producer_id.get().into())
                    .with_first_offset(it.first_offset.get())
            })
            .collect()
    });
    let data = PartitionData::default()
        .with_high_watermark(fetched.high_watermark.get())
        .with_last_stable_offset(fetched.last_stable_offset.get())
        .with_log_start_offset(fetched.log_start_offset.get())
        .with_aborted_transactions(aborted)
        .with_records(Some(Bytes::new()));
    PartitionResponse {
        batches,
        ..data.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_batches_that_fill_half_of_a_read_keep_its_buffer() {
        let buffer = Bytes::from_iter(0..100);
        for (length, is_kept) in [(49, false), (50, true)] {
            let mut batches = vec![buffer.slice(..10), buffer.slice(10..length)];
            release_read_buffer(&mut batches, buffer.len());
            assert_eq!(batches.concat(), buffer[..length]);
            assert_eq!(buffer.is_unique(), !is_kept);
        }
    }
}
