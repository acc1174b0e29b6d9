//! The one rule that is no field of its own, because it is an override of EndTxn's decision table.

use super::field::Field;
use super::groups::Rule;
use super::overrides::{Override, Overrides};
use super::value::Value;
use crate::protocol::end_txn_cell::{EndTxnCell, EndTxnRow, Freshness};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::transaction_metadata::TransactionState;
use crate::protocol::types::{TransactionResult, TransactionVersion};

/// KAFKA-20785's response to a commit that arrives after the abort.
const LATE_COMMIT: Override = (
    EndTxnCell {
        version: TransactionVersion::Tv2,
        state: TransactionState::CompleteAbort,
        result: TransactionResult::Commit,
        freshness: Freshness::Retry,
    },
    EndTxnRow::Refuse(ErrorCode::ProducerFenced),
);

pub(super) const LATE_COMMIT_IS_FENCED: Rule = Rule {
    key: "later.late_commit_is_fenced",
    description: "EndTxn v5: a commit that comes after its transaction was aborted is PRODUCER_FENCED, not INVALID_TXN_STATE.",
    source: "KAFKA-20785",
    field: |rules| Box::new(Toggle(&mut rules.end_txn.cell, LATE_COMMIT)),
};

/// A boolean rule that adds or removes one override.
struct Toggle<'a>(&'a mut Overrides, Override);

impl Toggle<'_> {
    fn is_on(&self) -> bool {
        let (cell, row) = self.1;
        self.0.get(&cell) == Some(&row)
    }
}

impl Field for Toggle<'_> {
    fn value(&self) -> String {
        self.is_on().text()
    }

    fn set(&mut self, text: &str) -> Option<()> {
        let (cell, row) = self.1;
        if bool::parse(text)? {
            self.0.insert(cell, row);
        } else if self.is_on() {
            self.0.remove(&cell);
        }
        Some(())
    }

    fn choices(&self) -> Vec<String> {
        bool::choices()
    }

    fn mutations(&self) -> Vec<String> {
        vec![(!self.is_on()).text()]
    }
}
