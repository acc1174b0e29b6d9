//! How the application handled transactions and errors in one run.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_codec::ErrorCode;
use fencepost_conformance::recording::{PartitionId, RecordedRequest};
use kafka_protocol::ResponseError;

#[derive(Debug, Default)]
pub(crate) struct Conduct {
    /// The last error of each instance that a client library passes on to the application instead of retrying.
    pub(crate) surfaced_errors: BTreeMap<usize, String>,
    /// Whether a write or a commit was rejected, even with a retriable error.
    pub(crate) has_failed_write: bool,
    /// The instances that have had a Produce rejected, and have not aborted since.
    failed_sends: BTreeSet<usize>,
    /// The instances that have aborted, or whose transaction has failed.
    interrupted: BTreeSet<usize>,
    /// Whether the open transaction of each transactional ID has offsets.
    open: BTreeMap<String, bool>,
    /// Whether an instance went on to commit after a rejected Produce.
    pub(crate) ignored_failed_send: bool,
    /// Whether an instance committed again after an abort, without a restart.
    pub(crate) continued_after_abort: bool,
    /// Whether a transaction committed records without offsets.
    pub(crate) committed_without_offsets: bool,
    /// The offset after the last batch that was fetched from each partition.
    delivered: BTreeMap<PartitionId, i64>,
}

/// Whether a client library passes an error on to the application instead of retrying.
pub(crate) fn is_surfaced(code: i16) -> bool {
    ResponseError::try_from_code(code)
        .is_some_and(|it| !it.is_retriable() && it != ResponseError::ConcurrentTransactions)
}

impl Conduct {
    pub(crate) fn has_pending_offsets(&self) -> bool {
        self.open.values().any(|it| *it)
    }

    pub(crate) fn has_open_transaction(&self) -> bool {
        !self.open.is_empty()
    }

    pub(crate) fn is_open(&self, transactional_id: &str) -> bool {
        self.open.contains_key(transactional_id)
    }

    /// Returns the offset up to which the partition had been fetched before.
    pub(crate) fn deliver(&mut self, partition: &PartitionId, next_offset: i64) -> i64 {
        let delivered = self.delivered.entry(partition.clone()).or_default();
        std::mem::replace(delivered, next_offset.max(*delivered))
    }

    /// Takes note of a request that the broker has processed.
    pub(crate) fn observe(&mut self, instance: usize, request: &RecordedRequest, code: i16) {
        if let Some(error) = ResponseError::try_from_code(code) {
            // A producer meets these while it starts, or between two transactions.
            let is_routine = error == ResponseError::ConcurrentTransactions
                || matches!(
                    request,
                    RecordedRequest::InitProducerId { .. } | RecordedRequest::OffsetFetch { .. }
                );
            self.has_failed_write |= !is_routine;
            if is_surfaced(code) {
                self.surfaced_errors
                    .insert(instance, ErrorCode(code).name());
                match request {
                    RecordedRequest::Produce { .. } => self.failed_sends.insert(instance),
                    _ => self.interrupted.insert(instance),
                };
            }
            return;
        }
        let has_failed_send = self.failed_sends.contains(&instance);
        match request {
            RecordedRequest::Produce { id: Some(id), .. } => {
                _ = self.open.entry(id.clone()).or_default()
            }
            RecordedRequest::TxnOffsetCommit { id, .. } => _ = self.open.insert(id.clone(), true),
            RecordedRequest::EndTxn {
                id, commit: true, ..
            } => {
                self.committed_without_offsets |= self.open.remove(id) == Some(false);
                self.ignored_failed_send |= has_failed_send;
                self.continued_after_abort |= self.interrupted.contains(&instance);
            }
            RecordedRequest::EndTxn {
                id, commit: false, ..
            } => {
                self.open.remove(id);
                self.failed_sends.remove(&instance);
                self.interrupted.insert(instance);
            }
            RecordedRequest::InitProducerId { id: Some(id), .. } => {
                self.open.remove(id);
                if self.failed_sends.remove(&instance) {
                    self.interrupted.insert(instance);
                }
            }
            // A later plain Produce is no such evidence: it may be another batch of the same flush.
            RecordedRequest::OffsetCommit { .. } => self.ignored_failed_send |= has_failed_send,
            _ => {}
        }
    }
}
