//! The partitions of `__transaction_state`, which hold the transaction coordinator's records in Kafka's format.

use bytes::Bytes;
use fencepost::batch::{NewRecord, RecordBatch};
use fencepost::coordinator::LogRecord;
use fencepost::error_code::ErrorCode;
use fencepost::partition::{Event, Partition};
use fencepost::types::{LeaderEpoch, Timestamp};

/// An upper bound on the size of a tombstone record, excluding its key.
const TOMBSTONE_OVERHEAD: usize = 28;

/// The transaction log.
#[derive(Debug)]
pub(crate) struct TxnLog {
    partitions: Vec<Partition>,
    pub(crate) coordinator_epoch: i32,
}

impl TxnLog {
    /// Makes the replicas leaders. As in Kafka, the coordinator epoch is their leader epoch.
    pub(crate) fn new(
        replicas: impl IntoIterator<Item = Partition>,
        coordinator_epoch: i32,
    ) -> Self {
        let mut partitions: Vec<Partition> = replicas.into_iter().collect();
        let leader_epoch = LeaderEpoch::new(coordinator_epoch);
        for replica in &mut partitions {
            replica.handle(
                Event::BecomeLeader { leader_epoch },
                Timestamp::from_millis(0),
            );
        }
        Self {
            partitions,
            coordinator_epoch,
        }
    }

    pub(crate) fn partitions(&self) -> &[Partition] {
        &self.partitions
    }

    pub(crate) fn get_mut(&mut self, partition: i32) -> Option<&mut Partition> {
        self.partitions.get_mut(usize::try_from(partition).ok()?)
    }

    /// Appends records as one batch, if there are any. The keys of several records must fit in `max_bytes`.
    pub(crate) fn append(
        &mut self,
        partition: i32,
        timestamp: Timestamp,
        records: Vec<LogRecord>,
        max_bytes: usize,
    ) -> Result<Option<RecordBatch>, ErrorCode> {
        let bytes: usize = records
            .iter()
            .map(|it| it.key.len() + TOMBSTONE_OVERHEAD)
            .sum();
        if records.len() > 1 && bytes > max_bytes {
            return Err(ErrorCode::RecordListTooLarge);
        }
        if records.is_empty() {
            return Ok(None);
        }
        let replica = self
            .get_mut(partition)
            .ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let records = records
            .into_iter()
            .map(|it| NewRecord::new(timestamp, Some(it.key), it.value));
        let batch = replica
            .append_coordinator_records(records.collect())
            .or(Err(ErrorCode::UnknownServerError))?;
        // The commit gate holds the client's response until the entry is durable.
        let up_to = batch.next_offset();
        replica.handle(Event::Replicated { up_to }, timestamp);
        Ok(Some(batch))
    }
}

/// The records in batches of the transaction log, which this broker never compresses.
pub(crate) fn log_records<'a>(
    batches: impl IntoIterator<Item = &'a RecordBatch>,
) -> Vec<LogRecord> {
    let records = batches
        .into_iter()
        .filter_map(|batch| batch.records().ok())
        .flatten()
        .flatten();
    records
        .filter_map(|record| {
            Some(LogRecord {
                key: Bytes::copy_from_slice(record.key?),
                value: record.value.map(Bytes::copy_from_slice),
            })
        })
        .collect()
}
