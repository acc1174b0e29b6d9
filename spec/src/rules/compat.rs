//! Converts between [`EditableRules`] and the released [`Rules`], whose `end_txn.cell` holds only one override.
//!
//! `Rules` cannot gain a field, yet `Setting::apply` promises that overrides accumulate in it. A table of several is
//! therefore interned for the life of the process, and the field holds its key: a cell that no request reaches, because
//! TV1 has no retry epoch. There are a few hundred keys.

use super::editable::EditableRules;
use super::overrides::{Override, Overrides};
use super::{EndTxnRules, Rules};
use crate::end_txn_table::{EndTxnCell, EndTxnRow, Freshness};
use crate::error_code::ErrorCode;
use crate::transaction_metadata::TransactionState;
use crate::types::{TransactionResult, TransactionVersion};
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};
use thiserror::Error;

/// Equal tables share a key, so that equal rules compare equal.
static TABLES: RwLock<BTreeMap<Override, Overrides>> = RwLock::new(BTreeMap::new());

#[derive(Debug, Error)]
#[error("too many distinct EndTxn tables in one process")]
pub(crate) struct TooManyTables;

impl From<&Rules> for EditableRules {
    fn from(rules: &Rules) -> Self {
        let mut rules = rules.clone();
        let cell = rules.end_txn.cell.take();
        let interned = cell.and_then(|key| tables().get(&key).cloned());
        let overrides = interned.unwrap_or_else(|| Overrides::from_iter(cell));
        Self { rules, overrides }
    }
}

impl EditableRules {
    pub(super) fn into_rules(mut self) -> Result<Rules, TooManyTables> {
        self.rules.end_txn.cell = if self.overrides.len() > 1 || self.overrides.keys().any(is_key) {
            Some(intern(self.overrides)?)
        } else {
            self.overrides.pop_first()
        };
        Ok(self.rules)
    }
}

impl Rules {
    /// Adds a mutant's override. Like `Setting::apply`, `Mutant::edit` cannot return an error.
    pub(crate) fn override_cell(&mut self, (cell, row): Override) {
        let mut rules = EditableRules::from(&*self);
        rules.overrides.insert(cell, row);
        *self = rules.into_rules().expect("a free key");
    }
}

impl EndTxnRules {
    /// The override of a cell; `None` where Kafka's row applies.
    pub(crate) fn overridden_row(&self, cell: EndTxnCell) -> Option<EndTxnRow> {
        match self.cell? {
            key if is_key(&key.0) => tables().get(&key)?.get(&cell).copied(),
            (overridden, row) => (overridden == cell).then_some(row),
        }
    }
}

fn intern(table: Overrides) -> Result<Override, TooManyTables> {
    let mut tables = TABLES.write().unwrap_or_else(PoisonError::into_inner);
    let key = keys().find(|key| *tables.entry(*key).or_insert_with(|| table.clone()) == table);
    key.ok_or(TooManyTables)
}

fn tables() -> RwLockReadGuard<'static, BTreeMap<Override, Overrides>> {
    TABLES.read().unwrap_or_else(PoisonError::into_inner)
}

fn is_key(cell: &EndTxnCell) -> bool {
    (cell.version, cell.freshness) == (TransactionVersion::Tv1, Freshness::Retry)
}

fn keys() -> impl Iterator<Item = Override> {
    let results = [TransactionResult::Abort, TransactionResult::Commit];
    let errors = ErrorCode::ALL.iter().copied();
    itertools::iproduct!(TransactionState::ALL, results, errors).map(|(state, result, error)| {
        let cell = EndTxnCell {
            version: TransactionVersion::Tv1,
            state,
            result,
            freshness: Freshness::Retry,
        };
        (cell, EndTxnRow::Refuse(error))
    })
}
