//! The state of a `__transaction_state` partition that this coordinator leads: loading or loaded.

use std::sync::Arc;

use im::OrdMap;

use super::led_partition::LedPartition;
use super::transaction_metadata::TransactionMetadata;
use super::txn_log;
use super::txn_log::LogRecord;
use crate::records::RecordError;
use crate::records::transaction_log::TransactionLogKey;
use crate::types::{CoordinatorEpoch, TransactionalId};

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
    pub(super) skipped_records: usize,
}

impl LoadingPartition {
    /// The last record of a key wins; a null value removes it; a record of an unknown version is skipped.
    pub(super) fn replay(&mut self, record: &LogRecord) -> Result<(), RecordError> {
        let read = TransactionLogKey::decode(&record.key).and_then(|key| {
            let metadata = record.value.as_deref().map(txn_log::metadata).transpose()?;
            Ok((key.transactional_id, metadata))
        });
        match read {
            Ok((id, Some(metadata))) => {
                self.transactions.insert(id, Arc::new(metadata));
            }
            Ok((id, None)) => {
                self.transactions.remove(&id);
            }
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
}
