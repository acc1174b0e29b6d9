//! The replicated state of the coordinator, the partition and the group, under Kafka's TV1 rules.

use super::request::{Api, Request};
use crate::protocol::types::TransactionResult;

/// Records are sets of transactions, as bit masks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Log {
    pub epoch: u8,
    pub has_partition: bool,
    has_group: bool,
    last_result: Option<TransactionResult>,
    /// Stands for the sequence numbers, by which the partition recognizes a duplicate.
    appended: u8,
    pub pending_records: u8,
    pub committed_records: u8,
    pub pending_offset: Option<u8>,
    pub committed_offset: u8,
}

impl Log {
    pub fn is_ongoing(&self) -> bool {
        self.has_partition || self.has_group
    }

    /// Whether this is a Produce, and the open transaction has a record of an earlier one.
    pub(super) fn has_earlier_record(&self, request: Request) -> bool {
        let earlier = (1 << request.transaction) - 1;
        request.api == Api::Produce && self.pending_records & earlier != 0
    }

    /// Returns whether the request succeeds.
    pub(super) fn apply(&mut self, request: Request) -> bool {
        if request.epoch != self.epoch {
            return false;
        }
        match request.api {
            Api::AddPartitionsToTxn => self.has_partition = true,
            Api::AddOffsetsToTxn => self.has_group = true,
            Api::Produce if self.has_partition => {
                let record = 1 << request.transaction;
                self.pending_records |= record & !self.appended;
                self.appended |= record;
            }
            Api::TxnOffsetCommit if self.has_group => {
                self.pending_offset = Some(request.transaction + 1);
            }
            // KIP-890: the verification fails.
            Api::Produce | Api::TxnOffsetCommit => return false,
            Api::EndTxn(result) if self.is_ongoing() => self.end(result),
            Api::EndTxn(result) => return self.last_result == Some(result),
        }
        true
    }

    /// InitProducerId (KIP-360).
    pub(super) fn bump_epoch(&mut self) {
        self.end(TransactionResult::Abort);
        self.last_result = None;
        self.epoch += 1;
    }

    fn end(&mut self, result: TransactionResult) {
        if result == TransactionResult::Commit {
            self.committed_records |= self.pending_records;
            self.committed_offset = self.pending_offset.unwrap_or(self.committed_offset);
        }
        self.pending_records = 0;
        self.pending_offset = None;
        self.has_partition = false;
        self.has_group = false;
        self.last_result = Some(result);
    }
}
