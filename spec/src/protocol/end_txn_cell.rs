//! The cells and outcomes of EndTxn's decision tables, by which a rule can override them.

use crate::protocol::error_code::ErrorCode;
use crate::protocol::transaction_metadata::TransactionState;
use crate::protocol::types::{TransactionResult, TransactionVersion};

/// Whether the request carries the producer ID and epoch from before the last decision (TV2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Freshness {
    /// The stored producer ID and epoch.
    Current,
    /// The producer ID and epoch before the last bump or rotation.
    Retry,
}

/// A cell of the decision table. TV1 has no retry column and always uses [`Freshness::Current`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EndTxnCell {
    /// Which table.
    pub version: TransactionVersion,
    /// The settled state.
    pub state: TransactionState,
    /// Commit or abort.
    pub result: TransactionResult,
    /// Which producer ID and epoch the request carries.
    pub freshness: Freshness,
}

impl EndTxnCell {
    /// Every cell of both tables.
    pub fn all() -> impl Iterator<Item = Self> {
        let columns = [
            (TransactionVersion::Tv1, Freshness::Current),
            (TransactionVersion::Tv2, Freshness::Current),
            (TransactionVersion::Tv2, Freshness::Retry),
        ];
        let results = [TransactionResult::Abort, TransactionResult::Commit];
        itertools::iproduct!(columns, TransactionState::ALL, results).map(
            |((version, freshness), state, result)| Self {
                version,
                state,
                result,
                freshness,
            },
        )
    }
}

/// The outcome in a cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EndTxnRow {
    /// Write Prepare*, respond, send markers.
    Begin,
    /// Write PrepareAbort without partitions (TV2's empty abort).
    BeginEmpty,
    /// NONE without a write.
    AlreadyDone,
    /// Reject the request.
    Refuse(ErrorCode),
}
