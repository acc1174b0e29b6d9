//! Translates the records of the transaction log.

use fencepost::coordinator::LogRecord;
use fencepost::records::transaction_log::{
    TransactionLogKey, TransactionLogValue, TransactionLogValueVersion,
};
use fencepost::types::{ProducerEpoch, ProducerId, Timestamp, TransactionVersion};
use serde_json::Value;

use super::example::{number, text};
use super::messages::partitions;

/// A record to compare. A tombstone has no value.
pub(super) type Decoded = (TransactionLogKey, Option<TransactionLogValue>);

/// Encodes a `TransactionLogValue` or a `Tombstone` of the vectors.
pub(super) fn encode(record: &Value) -> LogRecord {
    let key = TransactionLogKey {
        transactional_id: text(&record["TransactionalId"]).into(),
    };
    let value = if record["type"] == "Tombstone" {
        None
    } else {
        let encoded = log_value(record).encode(TransactionLogValueVersion::V1);
        Some(encoded.expect("a valid value"))
    };
    LogRecord {
        key: key.encode().expect("a valid key"),
        value,
    }
}

/// Decodes a record, and erases what the vectors lack: its timestamps, and the difference between
/// null and no partitions.
pub(super) fn decode(record: LogRecord) -> Decoded {
    let key = TransactionLogKey::decode(&record.key).expect("a valid key");
    let value = record.value.map(|bytes| {
        let mut value = TransactionLogValue::decode(&bytes).expect("a valid value");
        value.last_update_timestamp = Timestamp::from_millis(0);
        value.start_timestamp = None;
        value.transaction_partitions.get_or_insert_default();
        value
    });
    (key, value)
}

fn log_value(record: &Value) -> TransactionLogValue {
    let partitions = partitions(&record["TransactionPartitions"], "Topic", "PartitionIds");
    let version = TransactionVersion::from_level(number(&record["ClientTransactionVersion"]));
    TransactionLogValue {
        producer_id: ProducerId::new(number(&record["ProducerId"])),
        previous_producer_id: ProducerId::from_wire(number(&record["PreviousProducerId"])),
        next_producer_id: ProducerId::from_wire(number(&record["NextProducerId"])),
        producer_epoch: ProducerEpoch::from_wire(number(&record["ProducerEpoch"])),
        next_producer_epoch: ProducerEpoch::from_wire(number(&record["NextProducerEpoch"])),
        transaction_timeout_ms: number(&record["TransactionTimeoutMs"]),
        transaction_status: number(&record["TransactionStatus"]),
        transaction_partitions: Some(partitions),
        last_update_timestamp: Timestamp::from_millis(0),
        start_timestamp: Some(Timestamp::from_millis(0)),
        client_transaction_version: version.expect("0 or 2"),
    }
}
