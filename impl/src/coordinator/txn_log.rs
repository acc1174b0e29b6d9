//! Converts between transaction metadata and log records.

use bytes::Bytes;

use super::partition_set::PartitionSet;
use super::state_transitions::TransactionState;
use super::transaction_metadata::{TransactionMetadata, TransactionTimeout};
use crate::records::RecordError;
use crate::records::transaction_log::{
    TransactionLogKey, TransactionLogValue, TransactionLogValueVersion,
};
use crate::types::{ProducerEpoch, TransactionVersion, TransactionalId};

/// A record of the transaction log, as read from it or to be written to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LogRecord {
    /// The key.
    pub key: Bytes,
    /// The value; `None` removes the key.
    pub value: Option<Bytes>,
}

/// The record that Kafka 4.4 writes.
#[cfg(test)]
pub(super) fn record(
    id: &TransactionalId,
    metadata: &TransactionMetadata,
    level: TransactionVersion,
) -> LogRecord {
    record_with_last_epoch(id, metadata, level, None)
}

/// The record of an ID, as a cluster at this level writes it. Level 0 has no field for `last_epoch`.
///
/// # Panics
/// If a name is too long for its field: requests and loading have rejected such names.
pub(super) fn record_with_last_epoch(
    id: &TransactionalId,
    metadata: &TransactionMetadata,
    level: TransactionVersion,
    last_epoch: Option<ProducerEpoch>,
) -> LogRecord {
    assert!(
        metadata.state.is_persisted(),
        "{:?} is never a record",
        metadata.state
    );
    let value = TransactionLogValue {
        producer_id: metadata.producer_id,
        previous_producer_id: metadata.previous_producer_id,
        next_producer_id: metadata.next_producer_id,
        producer_epoch: metadata.producer_epoch,
        next_producer_epoch: metadata.next_producer_epoch,
        transaction_timeout_ms: metadata.timeout.to_record(),
        transaction_status: metadata.state.status(),
        transaction_partitions: match metadata.state {
            TransactionState::Empty => None,
            TransactionState::Ongoing
            | TransactionState::PrepareCommit
            | TransactionState::PrepareAbort
            | TransactionState::CompleteCommit
            | TransactionState::CompleteAbort
            | TransactionState::Dead
            | TransactionState::PrepareEpochFence => Some(metadata.partitions.as_slice()),
        },
        last_update_timestamp: metadata.last_update_timestamp,
        start_timestamp: metadata.start_timestamp,
        client_transaction_version: metadata.client_transaction_version,
    };
    let value = value
        .encode_with_last_epoch(TransactionLogValueVersion::of(level), last_epoch)
        .expect("topics' names were checked");
    LogRecord {
        value: Some(value),
        ..tombstone(id)
    }
}

/// The record that removes an ID.
///
/// # Panics
/// If the ID is too long for its field: requests have rejected such IDs.
pub(super) fn tombstone(id: &TransactionalId) -> LogRecord {
    let key = TransactionLogKey {
        transactional_id: id.clone(),
    };
    LogRecord {
        key: key.encode().expect("the id's length was checked"),
        value: None,
    }
}

/// The metadata in a record.
///
/// # Errors
/// If the record is corrupt, or has values that no coordinator writes.
pub(super) fn metadata(value: &[u8]) -> Result<TransactionMetadata, RecordError> {
    let (value, last_producer_epoch) = TransactionLogValue::decode_with_last_epoch(value)?;
    let state = TransactionState::from_record(value.transaction_status)
        .ok_or(RecordError::InvalidField("transaction status"))?;
    let partitions: PartitionSet = match (state, value.transaction_partitions) {
        (TransactionState::Empty, _) => PartitionSet::default(),
        (_, Some(partitions)) => partitions.into_iter().collect(),
        (_, None) => return Err(RecordError::InvalidField("transaction partitions")),
    };
    if partitions
        .as_slice()
        .iter()
        .any(|partition| i16::try_from(partition.topic.as_str().len()).is_err())
    {
        return Err(RecordError::TooLong);
    }
    Ok(TransactionMetadata {
        producer_id: value.producer_id,
        previous_producer_id: value.previous_producer_id,
        next_producer_id: value.next_producer_id,
        producer_epoch: Some(
            value
                .producer_epoch
                .ok_or(RecordError::InvalidField("producer epoch"))?,
        ),
        last_producer_epoch,
        next_producer_epoch: value.next_producer_epoch,
        timeout: TransactionTimeout::from_record(value.transaction_timeout_ms),
        state,
        partitions,
        start_timestamp: value.start_timestamp,
        last_update_timestamp: value.last_update_timestamp,
        client_transaction_version: value.client_transaction_version,
        has_failed_epoch_fence: false,
    })
}
