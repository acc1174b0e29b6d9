//! Rules of releases after Kafka 4.4.0.

use super::Rule;
use super::editable::Field;
use super::overrides::{Override, Overrides};
use super::value::Value;
use crate::protocol::end_txn_table::{EndTxnCell, EndTxnRow, Freshness};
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

/// All are off by default.
pub(super) const LATER: &[Rule] = &[Rule {
    key: "later.late_commit_is_fenced",
    description: "EndTxn v5: a commit that comes after its transaction was aborted is PRODUCER_FENCED, not INVALID_TXN_STATE.",
    source: "KAFKA-20785",
    field: |it| Box::new(Toggle(&mut it.overrides, LATE_COMMIT)),
}];

/// The changes that are more than one cell of EndTxn's table.
pub(super) const TRUNK: &[Rule] = &[
    Rule {
        key: "later.late_commit_must_be_fenced",
        description: "The check of accurate responses (S7) does not excuse INVALID_TXN_STATE for a commit that follows a timeout.",
        source: "KAFKA-20785",
        field: |rules| Box::new(&mut rules.repairs.late_commit_must_be_fenced),
    },
    Rule {
        key: "later.empty_commit",
        description: "EndTxn v5 commits a transaction without partitions, instead of returning INVALID_TXN_STATE.",
        source: "KAFKA-21181",
        field: |rules| Box::new(&mut rules.repairs.empty_commit),
    },
    Rule {
        key: "later.follower_rejects_requests",
        description: "A coordinator whose replica has become a follower returns NOT_COORDINATOR, even before it resigns.",
        source: "KAFKA-21181",
        field: |rules| Box::new(&mut rules.repairs.follower_rejects_requests),
    },
    Rule {
        key: "later.empty_log_starts_at_0",
        description: "A partition that has never held a record accepts only sequence 0.",
        source: "KAFKA-15591",
        field: |rules| Box::new(&mut rules.repairs.empty_log_starts_at_0),
    },
];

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
