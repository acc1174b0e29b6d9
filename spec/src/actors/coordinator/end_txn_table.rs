//! Kafka's decision tables for EndTxn. They apply when no transition is pending, and the producer ID and epoch have passed the guards.

use super::TransactionState;
use crate::protocol::end_txn_cell::{EndTxnCell, EndTxnRow, Freshness};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::types::{TransactionResult, TransactionVersion};

impl EndTxnCell {
    /// Kafka's outcome for this cell.
    pub fn row(self) -> EndTxnRow {
        match self.version {
            TransactionVersion::Tv1 => end_txn_row_tv1(self.state, self.result),
            TransactionVersion::Tv2 => end_txn_row_tv2(self.state, self.result, self.freshness),
        }
    }
}

/// EndTxn v0 to v4 (KIP-98).
fn end_txn_row_tv1(state: TransactionState, result: TransactionResult) -> EndTxnRow {
    use EndTxnRow::*;
    use TransactionResult::*;
    use TransactionState::*;
    match (state, result) {
        (Ongoing, Commit) => Begin,
        (Ongoing, Abort) => Begin,
        (CompleteCommit, Commit) => AlreadyDone,
        (CompleteCommit, Abort) => Refuse(ErrorCode::InvalidTxnState),
        (CompleteAbort, Commit) => Refuse(ErrorCode::InvalidTxnState),
        (CompleteAbort, Abort) => AlreadyDone,
        (PrepareCommit, Commit) => Refuse(ErrorCode::ConcurrentTransactions),
        (PrepareCommit, Abort) => Refuse(ErrorCode::InvalidTxnState),
        (PrepareAbort, Commit) => Refuse(ErrorCode::InvalidTxnState),
        (PrepareAbort, Abort) => Refuse(ErrorCode::ConcurrentTransactions),
        (Empty, Commit) => Refuse(ErrorCode::InvalidTxnState),
        (Empty, Abort) => Refuse(ErrorCode::InvalidTxnState),
    }
}

/// EndTxn v5 (KIP-890 part 2). A late commit of an aborted transaction is INVALID_TXN_STATE: KAFKA-20785, which makes it
/// PRODUCER_FENCED, is not in Kafka 4.4.0.
fn end_txn_row_tv2(
    state: TransactionState,
    result: TransactionResult,
    freshness: Freshness,
) -> EndTxnRow {
    use EndTxnRow::*;
    use Freshness::*;
    use TransactionResult::*;
    use TransactionState::*;
    match (state, result, freshness) {
        (Ongoing, Commit, Current) => Begin,
        (Ongoing, Abort, Current) => Begin,
        (Ongoing, Commit, Retry) => Refuse(ErrorCode::ProducerFenced),
        (Ongoing, Abort, Retry) => Refuse(ErrorCode::ProducerFenced),
        (Empty, Commit, Current) => Refuse(ErrorCode::InvalidTxnState),
        (Empty, Abort, Current) => BeginEmpty,
        (Empty, Commit, Retry) => Refuse(ErrorCode::ProducerFenced),
        (Empty, Abort, Retry) => Refuse(ErrorCode::ProducerFenced),
        (CompleteAbort, Commit, Current) => Refuse(ErrorCode::InvalidTxnState),
        (CompleteAbort, Abort, Current) => BeginEmpty,
        (CompleteAbort, Commit, Retry) => Refuse(ErrorCode::InvalidTxnState),
        (CompleteAbort, Abort, Retry) => AlreadyDone,
        (CompleteCommit, Commit, Current) => Refuse(ErrorCode::InvalidTxnState),
        (CompleteCommit, Abort, Current) => BeginEmpty,
        (CompleteCommit, Commit, Retry) => AlreadyDone,
        (CompleteCommit, Abort, Retry) => Refuse(ErrorCode::InvalidTxnState),
        (PrepareCommit, Commit, Current) => Refuse(ErrorCode::ProducerFenced),
        (PrepareCommit, Abort, Current) => Refuse(ErrorCode::ProducerFenced),
        (PrepareCommit, Commit, Retry) => Refuse(ErrorCode::ConcurrentTransactions),
        (PrepareCommit, Abort, Retry) => Refuse(ErrorCode::InvalidTxnState),
        (PrepareAbort, Commit, Current) => Refuse(ErrorCode::ProducerFenced),
        (PrepareAbort, Abort, Current) => Refuse(ErrorCode::ProducerFenced),
        (PrepareAbort, Commit, Retry) => Refuse(ErrorCode::InvalidTxnState),
        (PrepareAbort, Abort, Retry) => Refuse(ErrorCode::ConcurrentTransactions),
    }
}
