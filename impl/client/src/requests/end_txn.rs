//! EndTxn: commit or abort. From v5 on (TV2) the response carries the next producer ID and epoch.

use kafka_protocol::messages::{EndTxnRequest, ProducerId};

use super::{ErrorCode, Producer, WireError, transactional_id};
use crate::Connection;

/// Commit or abort.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TransactionResult {
    /// `committed` is true.
    Commit,
    /// `committed` is false.
    Abort,
}

/// The response to EndTxn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndTxnResponse {
    /// Error code.
    pub error: ErrorCode,
    /// The next producer ID and epoch; [`Producer::NONE`] below v5 and after an error.
    pub producer: Producer,
}

impl Connection {
    /// EndTxn, v0 to v5.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn end_txn(
        &mut self,
        version: i16,
        id: &str,
        producer: Producer,
        result: TransactionResult,
    ) -> Result<EndTxnResponse, WireError> {
        let request = EndTxnRequest::default()
            .with_transactional_id(transactional_id(id))
            .with_producer_id(ProducerId(producer.id))
            .with_producer_epoch(producer.epoch)
            .with_committed(result == TransactionResult::Commit);
        let response = self.call(version, &request)?;
        Ok(EndTxnResponse {
            error: ErrorCode(response.error_code),
            producer: Producer {
                id: response.producer_id.0,
                epoch: response.producer_epoch,
            },
        })
    }
}
