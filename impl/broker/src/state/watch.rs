//! Observation of a node: requests, responses, and the appends that a proxy cannot see.

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::coordinator::LogRecord;
use fencepost::types::TopicPartition;

use super::connections::Reply;
use crate::protocol::Head;

/// Observes a node without changing it.
pub trait Watch: Send {
    /// A request was accepted. The returned number is passed to [`Self::answered`].
    fn asked(&mut self, head: &Head, frame: Bytes) -> Option<u64>;
    /// The request has ended with this reply.
    fn answered(&mut self, exchange: Option<u64>, head: &Head, reply: &Reply);
    /// Whether [`Self::answered`] is needed. If not, the node need not copy fetched records into a [`Reply`].
    fn needs_replies(&self) -> bool {
        true
    }
    /// The transaction coordinator appends a record.
    fn logged(&mut self, record: &LogRecord);
    /// A user partition or a group coordinator appends a batch.
    fn appended(&mut self, at: &TopicPartition, batch: &RecordBatch);
    /// Buffered output should be written now.
    fn flush(&mut self);
}

/// A [`Watch`] that does nothing.
#[derive(Clone, Copy, Debug)]
pub struct Unwatched;

impl Watch for Unwatched {
    fn asked(&mut self, _: &Head, _: Bytes) -> Option<u64> {
        None
    }
    fn answered(&mut self, _: Option<u64>, _: &Head, _: &Reply) {}
    fn needs_replies(&self) -> bool {
        false
    }
    fn logged(&mut self, _: &LogRecord) {}
    fn appended(&mut self, _: &TopicPartition, _: &RecordBatch) {}
    fn flush(&mut self) {}
}
