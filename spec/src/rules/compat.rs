//! Converts between a table of EndTxn overrides and the public field `EndTxnRules::cell`, which holds only one.
//!
//! `Rules` cannot gain a field, yet `Setting::apply` promises that overrides accumulate in it. A table of several is
//! therefore interned for the life of the process, and the field holds its key: a cell that no request reaches, because
//! TV1 has no retry epoch. There are a few hundred keys, so intermediate tables must not be converted.

use crate::end_txn_table::{EndTxnCell, EndTxnRow, Freshness};
use crate::error_code::ErrorCode;
use crate::transaction_metadata::TransactionState;
use crate::types::{TransactionResult, TransactionVersion};
use std::collections::BTreeMap;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

/// A cell and the row that overrides it.
pub(crate) type Changed = (EndTxnCell, EndTxnRow);

/// A table of overrides.
pub(super) type Cells = BTreeMap<EndTxnCell, EndTxnRow>;

/// Equal tables share a key, so that equal rules compare equal.
static LISTS: RwLock<BTreeMap<Changed, Cells>> = RwLock::new(BTreeMap::new());

/// The override of one cell.
pub(super) fn row(rule: Option<Changed>, cell: EndTxnCell) -> Option<EndTxnRow> {
    match rule? {
        (changed, row) if changed == cell => Some(row),
        name if is_name(name.0) => lists().get(&name)?.get(&cell).copied(),
        _ => None,
    }
}

/// The cells that the rule changes.
pub(super) fn of(rule: Option<Changed>) -> Cells {
    let Some(changed) = rule else {
        return Cells::new();
    };
    let one = || Cells::from([changed]);
    lists().get(&changed).cloned().unwrap_or_else(one)
}

/// The rule that changes these cells.
pub(super) fn rule(cells: Cells) -> Option<Changed> {
    let (cell, row) = cells.first_key_value()?;
    if cells.len() == 1 && !is_name(*cell) {
        return Some((*cell, *row));
    }
    let mut lists = LISTS.write().unwrap_or_else(PoisonError::into_inner);
    if let Some((name, _)) = lists.iter().find(|(_, known)| **known == cells) {
        return Some(*name);
    }
    let name = names().find(|name| !lists.contains_key(name));
    let name = name.expect("too many distinct EndTxn tables in one process");
    lists.insert(name, cells);
    Some(name)
}

fn lists() -> RwLockReadGuard<'static, BTreeMap<Changed, Cells>> {
    LISTS.read().unwrap_or_else(PoisonError::into_inner)
}

fn is_name(cell: EndTxnCell) -> bool {
    (cell.version, cell.freshness) == (TransactionVersion::Tv1, Freshness::Retry)
}

fn names() -> impl Iterator<Item = Changed> {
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
