//! Finds the offset for a ListOffsets timestamp.

use fencepost::batch::RecordBatch;
use fencepost::partition::Log;
use fencepost::types::{IsolationLevel, LeaderEpoch, Offset, Timestamp, TopicPartition};
use fencepost_storage::compression::KafkaCodecs;
use fencepost_storage::{PartitionId, Reader};
use kafka_protocol::ResponseError;

use super::replicas::Replicas;
use super::store::Store;

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
/// KIP-734.
const MAX_TIMESTAMP: i64 = -3;
/// KIP-405. Without tiered storage it equals `EARLIEST`.
const EARLIEST_LOCAL: i64 = -4;
/// KIP-1005. Without tiered storage there is no such offset.
const LATEST_TIERED: i64 = -5;

/// The fields of a ListOffsets result, -1 where they do not apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FoundOffset {
    pub(crate) timestamp: i64,
    pub(crate) offset: i64,
    pub(crate) leader_epoch: i32,
}

impl FoundOffset {
    pub(crate) const NONE: Self = Self {
        timestamp: -1,
        offset: -1,
        leader_epoch: -1,
    };

    fn at(offset: Offset, leader_epoch: Option<LeaderEpoch>) -> Self {
        Self {
            offset: offset.get(),
            leader_epoch: LeaderEpoch::to_wire(leader_epoch),
            ..Self::NONE
        }
    }
}

/// One partition of a ListOffsets request.
#[derive(Debug)]
pub(crate) struct OffsetQuery {
    pub(crate) at: TopicPartition,
    pub(crate) isolation: IsolationLevel,
    pub(crate) timestamp: i64,
}

/// An offset, or the search that another thread has to run for it.
pub(crate) enum Lookup {
    Found(FoundOffset),
    Search(Box<Search>),
}

impl OffsetQuery {
    /// Whether this version of ListOffsets defines the timestamp.
    pub(crate) fn is_supported_in(&self, version: i16) -> bool {
        match self.timestamp {
            EARLIEST.. => true,
            MAX_TIMESTAMP => version >= 7,
            EARLIEST_LOCAL => version >= 8,
            LATEST_TIERED => version >= 9,
            _ => false,
        }
    }

    pub(crate) fn look_up(
        self,
        replicas: &Replicas,
        store: &Store,
    ) -> Result<Lookup, ResponseError> {
        let (replica, id) = replicas
            .get(&self.at)
            .zip(replicas.topics.partition_id(&self.at))
            .ok_or(ResponseError::UnknownTopicOrPartition)?;
        let bound = replica.fetch_bound(self.isolation);
        let (log, current) = (replica.log(), replicas.topics.epoch_of(&self.at));
        let found = |offset, epoch| Lookup::Found(FoundOffset::at(offset, Some(epoch)));
        let start = log.start_offset();
        Ok(match self.timestamp {
            LATEST => found(bound, current),
            EARLIEST | EARLIEST_LOCAL if start >= log.held_from() => {
                let first = log.batches_from(start).next();
                found(
                    start,
                    first
                        .and_then(|it| it.header().leader_epoch)
                        .unwrap_or(current),
                )
            }
            EARLIEST | EARLIEST_LOCAL
                if replicas
                    .topics
                    .epoch_start(&self.at)
                    .is_some_and(|it| it <= start) =>
            {
                found(start, current)
            }
            LATEST_TIERED => Lookup::Found(FoundOffset::NONE),
            // Even without reading a file, storage may wait for a lock that a slow disk holds.
            EARLIEST | EARLIEST_LOCAL | MAX_TIMESTAMP | 0.. => Lookup::Search(Box::new(Search {
                query: self,
                id,
                reader: store.reader().cloned(),
                read_bytes: store.bounds.search_bytes,
                log: log.clone(),
                bound,
            })),
            _ => return Err(ResponseError::UnsupportedVersion),
        })
    }
}

/// A search by timestamp, or for the first record's leader epoch, in a snapshot of a log.
#[derive(Debug)]
pub(crate) struct Search {
    query: OffsetQuery,
    id: PartitionId,
    reader: Option<Reader>,
    read_bytes: usize,
    log: Log,
    /// The end of what the consumer may see.
    bound: Offset,
}

impl Search {
    /// Checks a result against the current log. If the log start offset has moved, the search is repeated.
    pub(crate) fn revalidate(
        self,
        found: Result<FoundOffset, ResponseError>,
        replicas: &Replicas,
        store: &Store,
    ) -> Result<Lookup, ResponseError> {
        let at = &self.query.at;
        match replicas
            .get(at)
            .filter(|_| replicas.topics.partition_id(at) == Some(self.id))
        {
            None => Err(ResponseError::UnknownTopicOrPartition),
            Some(replica) if replica.log().start_offset() > self.log.start_offset() => {
                self.query.look_up(replicas, store)
            }
            Some(_) => found.map(Lookup::Found),
        }
    }

    pub(crate) fn run(&self) -> Result<FoundOffset, ResponseError> {
        let record = match self.query.timestamp {
            EARLIEST | EARLIEST_LOCAL => {
                let start = self.log.start_offset();
                let epoch = self
                    .stored()
                    .and_then(|(reader, id)| reader.leader_epoch(id, start));
                return Ok(FoundOffset::at(start, epoch));
            }
            MAX_TIMESTAMP => self.latest_record()?,
            time => self.first_since(time)?,
        };
        // As in Kafka, the whole log is searched, and a match beyond the bound yields nothing.
        let readable = record.filter(|it| it.offset < self.bound.get());
        Ok(readable.unwrap_or(FoundOffset::NONE))
    }

    /// The first record, in offset order, whose timestamp is at least `time`.
    fn first_since(&self, time: i64) -> Result<Option<FoundOffset>, ResponseError> {
        let log = &self.log;
        let start = log.start_offset();
        let from = match self.stored_since(time)? {
            Some(batch) => batch.base_offset().max(start),
            None => log.held_from(),
        };
        let in_batch = |batch: &RecordBatch| {
            let is_late = batch.header().max_timestamp.as_millis() >= time;
            let first = is_late.then(|| first_in(batch, start, time));
            first.flatten()
        };
        // One batch suffices unless the log starts inside it, after the matching record.
        self.find_map(from, in_batch)
    }

    /// Visits the batches from `from` on, until `visit` returns something.
    fn find_map<T>(
        &self,
        mut from: Offset,
        mut visit: impl FnMut(&RecordBatch) -> Option<T>,
    ) -> Result<Option<T>, ResponseError> {
        let log = &self.log;
        while from < log.held_from()
            && let Some((reader, id)) = self.stored()
        {
            let stored = reader
                .read(id, from, log.held_from(), self.read_bytes)
                .map_err(|_| ResponseError::KafkaStorageError)?;
            let Some(last) = stored.last() else { break };
            from = last.next_offset();
            if let Some(found) = stored.iter().find_map(&mut visit) {
                return Ok(Some(found));
            }
        }
        Ok(log.batches_from(log.held_from()).find_map(visit))
    }

    /// The first record with the largest timestamp.
    fn latest_record(&self) -> Result<Option<FoundOffset>, ResponseError> {
        let Some(indexed) = self.latest_time()? else {
            return Ok(None);
        };
        if let Some(found) = self.first_since(indexed)? {
            return Ok(Some(found));
        }
        // That timestamp is a deleted record's, in the batch in which the log starts.
        let (start, mut latest) = (self.log.start_offset(), -1);
        self.find_map(start, |batch| {
            if batch.base_offset() < start {
                // As in `first_in`, an undecodable batch has no matching record.
                let _ = batch.visit_records(&KafkaCodecs::for_log(), usize::MAX, |it| {
                    if it.offset >= Some(start) {
                        latest = latest.max(it.timestamp.as_millis());
                    }
                });
            } else if batch.header().record_count > 0 {
                latest = latest.max(batch.header().max_timestamp.as_millis());
            }
            None::<()>
        })?;
        if latest < 0 {
            Ok(None)
        } else {
            self.first_since(latest)
        }
    }

    /// The largest timestamp, found through the time indexes alone.
    fn latest_time(&self) -> Result<Option<i64>, ResponseError> {
        let held = self.log.batches_from(self.log.held_from());
        let held = held.map(|it| it.header().max_timestamp.as_millis()).max();
        // Exponential search, then bisection. No timestamp exceeds `most`.
        let (mut latest, mut most, mut leap) = (held.unwrap_or(-1), i64::MAX, 1_i64);
        while latest < most {
            let half = most.saturating_sub(latest) / 2;
            let probe = latest + leap.min(half).max(1);
            match self.stored_since(probe)? {
                Some(batch) => latest = batch.header().max_timestamp.as_millis(),
                None => most = probe - 1,
            }
            leap = leap.saturating_mul(2);
        }
        Ok((latest >= 0).then_some(latest))
    }

    /// The first batch in segments with a timestamp of at least `time`.
    fn stored_since(&self, time: i64) -> Result<Option<RecordBatch>, ResponseError> {
        let Some((reader, id)) = self.stored() else {
            return Ok(None);
        };
        let found = reader.find_time(id, Timestamp::from_millis(time));
        found.map_err(|_| ResponseError::KafkaStorageError)
    }

    /// Access to the batches that were evicted from memory, if there are any.
    fn stored(&self) -> Option<(&Reader, PartitionId)> {
        let has_evicted = self.log.held_from() != self.log.start_offset();
        self.reader
            .as_ref()
            .zip(Some(self.id))
            .filter(|_| has_evicted)
    }
}

/// The first matching record of a batch. As in Kafka, markers count.
fn first_in(batch: &RecordBatch, start: Offset, time: i64) -> Option<FoundOffset> {
    let mut found = None;
    let visited = batch.visit_records(&KafkaCodecs::for_log(), usize::MAX, |it| {
        if found.is_none() && it.offset >= Some(start) && it.timestamp.as_millis() >= time {
            found = Some(it);
        }
    });
    let found = visited.ok().and(found)?;
    Some(FoundOffset {
        timestamp: found.timestamp.as_millis(),
        offset: found.offset?.get(),
        leader_epoch: LeaderEpoch::to_wire(batch.header().leader_epoch),
    })
}
