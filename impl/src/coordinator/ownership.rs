//! The state of a `__transaction_state` partition that this coordinator leads: loading or loaded.

use std::sync::Arc;

use im::OrdMap;

use super::led_partition::LedPartition;
use super::transaction_metadata::TransactionMetadata;
use super::txn_log;
use super::txn_log::LogRecord;
use crate::records::RecordError;
use crate::records::transaction_log::{AdditionKey, TransactionLogKey};
use crate::types::{CoordinatorEpoch, TopicPartition, TransactionalId};

/// A partition of the transaction log that this coordinator was elected for.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Ownership {
    /// Its log is loading, and requests must be retried.
    Loading(LoadingPartition),
    /// It is served.
    Led(LedPartition),
}

impl Ownership {
    pub(super) fn coordinator_epoch(&self) -> CoordinatorEpoch {
        match self {
            Self::Loading(loading) => loading.coordinator_epoch,
            Self::Led(led) => led.coordinator_epoch(),
        }
    }
}

/// A partition whose log is being read.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LoadingPartition {
    pub(super) coordinator_epoch: CoordinatorEpoch,
    pub(super) transactions: OrdMap<TransactionalId, Arc<TransactionMetadata>>,
    /// What each ID has added since its last full record.
    pub(super) additions: OrdMap<TransactionalId, Added>,
    pub(super) skipped_records: usize,
}

/// The additions of one transactional ID. They are merged once, at the end of the load.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Added {
    pub(super) keys: i32,
    pub(super) partitions: Vec<TopicPartition>,
}

impl LoadingPartition {
    /// The last record of a key wins; a null value removes it; a record of an unknown version is skipped.
    pub(super) fn replay(&mut self, record: &LogRecord) -> Result<(), RecordError> {
        let replayed = match AdditionKey::decode(&record.key) {
            Ok(key) => self.replay_addition(key, record),
            Err(RecordError::UnknownVersion(_)) => self.replay_full(record),
            Err(error) => Err(error),
        };
        match replayed {
            Ok(()) => {}
            Err(RecordError::UnknownVersion(_)) => self.skipped_records += 1,
            Err(
                error @ (RecordError::UnexpectedEnd
                | RecordError::TrailingBytes(_)
                | RecordError::InvalidLength
                | RecordError::InvalidText
                | RecordError::InvalidField(_)
                | RecordError::TooLong),
            ) => return Err(error),
        }
        Ok(())
    }

    fn replay_full(&mut self, record: &LogRecord) -> Result<(), RecordError> {
        let id = TransactionLogKey::decode(&record.key)?.transactional_id;
        let metadata = record.value.as_deref().map(txn_log::metadata).transpose()?;
        self.additions.remove(&id);
        match metadata {
            Some(metadata) => self.transactions.insert(id, Arc::new(metadata)),
            None => self.transactions.remove(&id),
        };
        Ok(())
    }

    fn replay_addition(&mut self, key: AdditionKey, record: &LogRecord) -> Result<(), RecordError> {
        // A tombstone follows the full record that has replaced the addition.
        let Some(value) = &record.value else {
            return Ok(());
        };
        let mut metadata = txn_log::metadata(value)?;
        // Compaction may have removed the full record before it, if a later one follows.
        let Some(current) = self.transactions.get_mut(&key.transactional_id) else {
            return Ok(());
        };
        let added = self.additions.entry(key.transactional_id).or_default();
        added.keys = added.keys.max(key.number + 1);
        added
            .partitions
            .extend(metadata.partitions.as_slice().iter().cloned());
        metadata.partitions = current.partitions.clone();
        *current = Arc::new(metadata);
        Ok(())
    }
}
