//! The partitions of `__transaction_state`, which hold the transaction coordinator's records in Kafka's format.

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord, RecordBatch, no_codecs};
use fencepost::coordinator::LogRecord;
use fencepost::error_code::ErrorCode;
use fencepost::partition::{
    Acks, CheckedRecords, Effect, Event, Partition, ProduceBatch, RecordRules, TransactionSupport,
};
use fencepost::types::{LeaderEpoch, Offset, RequestId, Timestamp};

/// An upper bound on the size of a tombstone record, excluding its key.
const TOMBSTONE_OVERHEAD: usize = 28;
/// Any version would do: these batches are neither compressed nor transactional.
const PRODUCE_VERSION: i16 = 3;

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

    /// Appends records as one batch, if there are any. Only tombstones are batched, and they must fit in `max_bytes`.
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
        let batch = NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer: None,
            is_transactional: false,
            is_control: false,
            records: records
                .into_iter()
                .map(|it| NewRecord::new(timestamp, Some(it.key), it.value))
                .collect(),
        };
        let records = batch.write().map_err(|error| error.code())?.bytes().clone();
        let rules = RecordRules {
            max_message_bytes: usize::MAX,
            ..RecordRules::default()
        };
        let records =
            CheckedRecords::check(records, PRODUCE_VERSION, &rules, &no_codecs, timestamp)
                .or(Err(ErrorCode::UnknownServerError))?;
        let support = TransactionSupport::of_produce(PRODUCE_VERSION);
        // Nobody reads the replica's response: the commit gate holds the client's until the entry is durable.
        let produce = ProduceBatch::new(RequestId(0), None, support, Acks::None, records);
        let effects = replica.handle(Event::Produce(produce), timestamp);
        let appended = effects.into_iter().find_map(|effect| match effect {
            Effect::Append(batch) => Some(batch),
            Effect::Truncate { .. } | Effect::AskCoordinator { .. } | Effect::Reply { .. } => None,
        });
        let batch = appended.ok_or(ErrorCode::UnknownServerError)?;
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
