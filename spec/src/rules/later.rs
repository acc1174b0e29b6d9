//! Rules of releases after Kafka 4.4.0.

use super::compat::{self, Changed};
use super::value::{Value, others, set};
use super::{Rule, Rules};
use crate::end_txn_table::{EndTxnCell, EndTxnRow, Freshness};
use crate::error_code::ErrorCode;
use crate::transaction_metadata::TransactionState;
use crate::types::{TransactionResult, TransactionVersion};

/// The answer of KAFKA-20785 to a commit that comes after the abort.
const LATE_COMMIT: Changed = (
    EndTxnCell {
        version: TransactionVersion::Tv2,
        state: TransactionState::CompleteAbort,
        result: TransactionResult::Commit,
        freshness: Freshness::Retry,
    },
    EndTxnRow::Refuse(ErrorCode::ProducerFenced),
);

/// Answers of later releases, each as a rule that is off.
pub(super) const LATER: &[Rule] = &[Rule {
    key: "later.late_commit_is_fenced",
    says: "EndTxn v5: a commit that comes after its transaction was aborted is PRODUCER_FENCED, not INVALID_TXN_STATE.",
    source: "KAFKA-20785",
    get: |rules| is_fenced(rules).text(),
    set: |rules, text| {
        let mut on = false;
        let known = set(&mut on, text);
        let (cell, row) = LATE_COMMIT;
        if known && on {
            rules.end_txn.change_cell((cell, row));
        } else if known && is_fenced(rules) {
            let mut others = compat::of(rules.end_txn.cell);
            others.remove(&cell);
            rules.end_txn.cell = compat::rule(others);
        }
        known
    },
    choices: bool::choices,
    others: |rules| others(&is_fenced(rules)),
}];

fn is_fenced(rules: &Rules) -> bool {
    let (cell, row) = LATE_COMMIT;
    rules.end_txn.changed_row(cell) == Some(row)
}
