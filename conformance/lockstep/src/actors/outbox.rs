//! The messages and durable writes of a production step.

use fencepost::batch::RecordBatch;
use fencepost::coordinator::LogRecord;
use fencepost_spec::message::Message;
use fencepost_spec::types::{BrokerId, PartitionIndex};

/// A write that must be durable before anything relies on it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Write {
    /// A record of the transaction-state log.
    TransactionState {
        /// The broker whose coordinator wrote it.
        broker: BrokerId,
        /// The record.
        record: LogRecord,
    },
    /// A batch of a data or offsets partition: records or a marker.
    Batch {
        /// The partition.
        partition: PartitionIndex,
        /// The batch, with its log offset.
        batch: RecordBatch,
    },
    /// A partition's producer state snapshot.
    Snapshot {
        /// The partition.
        partition: PartitionIndex,
    },
}

/// The output of a step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Outbox {
    /// The messages that it sends, without ghost variables.
    pub messages: Vec<Message>,
    /// Its writes, in order.
    pub writes: Vec<Write>,
}

impl Outbox {
    pub(super) fn push(&mut self, message: Message) {
        self.messages.push(message);
    }

    pub(super) fn write(&mut self, write: Write) {
        self.writes.push(write);
    }
}
