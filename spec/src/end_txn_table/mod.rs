//! EndTxn's decision tables, which the coordinator applies and a rule can override.

mod tv1;
mod tv2;

pub use tv1::end_txn_row_tv1;
pub use tv2::end_txn_row_tv2;

use crate::error_code::ErrorCode;
use crate::transaction_metadata::TransactionState;
use crate::types::{TransactionResult, TransactionVersion};

/// Whether the request names the identity before the last decision (TV2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Freshness {
    /// The stored identity.
    Current,
    /// The identity before the last bump or rotation.
    Retry,
}

/// A cell of the decision table. TV1 has no retry column: it stands as [`Freshness::Current`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EndTxnCell {
    /// Which table.
    pub version: TransactionVersion,
    /// The settled state.
    pub state: TransactionState,
    /// The verb.
    pub result: TransactionResult,
    /// Which identity the request names.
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

    /// What Kafka's table says there.
    pub fn row(self) -> EndTxnRow {
        match self.version {
            TransactionVersion::Tv1 => end_txn_row_tv1(self.state, self.result),
            TransactionVersion::Tv2 => end_txn_row_tv2(self.state, self.result, self.freshness),
        }
    }
}

/// What a cell says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EndTxnRow {
    /// Write Prepare*, answer, send markers.
    Begin,
    /// Write PrepareAbort without partitions (TV2's empty abort).
    BeginEmpty,
    /// NONE without a write.
    AlreadyDone,
    /// Refuse.
    Refuse(ErrorCode),
}
