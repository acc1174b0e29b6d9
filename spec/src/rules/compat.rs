//! Converts between [`EditableRules`] and the released [`Rules`], whose `end_txn.cell` holds only one override, and
//! which has no field for a repair or an overflow rule.
//!
//! `Rules` cannot gain a field, yet `Setting::apply` promises that settings accumulate in it. What does not fit is
//! therefore interned for the life of the process, and the field holds its key: a cell that no request reaches, because
//! TV1 has no retry epoch. There are a few hundred keys.
//!
//! Assigning that field discards the interned repairs, so only this module does. Other code calls `Setting::apply`.
//!
//! Rules with at most one override, no repair and Kafka's overflow rules, which include every built-in scenario, never touch
//! the interned tables. A table is written once, so other searches take no lock either.

use super::editable::EditableRules;
use super::extended::ExtendedRules;
use super::overflow::OverflowRules;
use super::overrides::{Override, Overrides};
use super::repairs::Repairs;
use super::{EndTxnRules, Rules};
use crate::protocol::end_txn_table::{EndTxnCell, EndTxnRow, Freshness};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::transaction_metadata::TransactionState;
use crate::protocol::types::{TransactionResult, TransactionVersion};
use std::sync::OnceLock;
use thiserror::Error;

const RESULTS: [TransactionResult; 2] = [TransactionResult::Abort, TransactionResult::Commit];

const KEYS: usize = TransactionState::ALL.len() * RESULTS.len() * ErrorCode::ALL.len();

/// What [`Rules`] cannot hold.
#[derive(Clone, Default, PartialEq)]
struct Table {
    overrides: Overrides,
    repairs: Repairs,
    overflow: OverflowRules,
}

/// In the order of [`keys`]. Equal tables share a key, so that equal rules compare equal.
static TABLES: [OnceLock<Table>; KEYS] = [const { OnceLock::new() }; KEYS];

#[derive(Debug, Error)]
#[error("too many distinct EndTxn tables in one process")]
pub(crate) struct TooManyTables;

impl From<&Rules> for EditableRules {
    fn from(rules: &Rules) -> Self {
        let mut rules = rules.clone();
        let cell = rules.end_txn.cell.take();
        let interned = cell.and_then(interned).cloned();
        let Table {
            overrides,
            repairs,
            overflow,
        } = interned.unwrap_or_else(|| Table {
            overrides: Overrides::from_iter(cell),
            ..Table::default()
        });
        Self {
            rules,
            overrides,
            repairs,
            overflow,
            extended: ExtendedRules::default(),
        }
    }
}

impl EditableRules {
    pub(super) fn into_rules(self) -> Result<Rules, TooManyTables> {
        let Self {
            mut rules,
            mut overrides,
            repairs,
            overflow,
            extended: _,
        } = self;
        let fits = overrides.len() <= 1
            && !overrides.keys().any(is_key)
            && repairs == Repairs::default()
            && overflow == OverflowRules::default();
        rules.end_txn.cell = if fits {
            overrides.pop_first()
        } else {
            Some(intern(Table {
                overrides,
                repairs,
                overflow,
            })?)
        };
        Ok(rules)
    }
}

impl Rules {
    pub(crate) fn repairs(&self) -> Repairs {
        let table = self.end_txn.cell.and_then(interned);
        table.map_or_else(Repairs::default, |table| table.repairs)
    }

    pub(crate) fn overflow(&self) -> OverflowRules {
        let table = self.end_txn.cell.and_then(interned);
        table.map_or_else(OverflowRules::default, |table| table.overflow)
    }

    /// Applies a mutant's edit.
    pub(crate) fn edit_overflow(&mut self, edit: fn(&mut OverflowRules)) {
        let mut rules = EditableRules::from(&*self);
        edit(&mut rules.overflow);
        *self = rules.into_rules().expect("a free key");
    }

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
            key if is_key(&key.0) => interned(key)?.overrides.get(&cell).copied(),
            (overridden, row) => (overridden == cell).then_some(row),
        }
    }
}

fn intern(table: Table) -> Result<Override, TooManyTables> {
    let mut slots = keys().zip(&TABLES);
    let found = slots.find(|(_, slot)| *slot.get_or_init(|| table.clone()) == table);
    found.map(|(key, _)| key).ok_or(TooManyTables)
}

/// The table that `key` stands for; `None` for an ordinary override.
fn interned(key: Override) -> Option<&'static Table> {
    if !is_key(&key.0) {
        return None;
    }
    TABLES[keys().position(|it| it == key)?].get()
}

fn is_key(cell: &EndTxnCell) -> bool {
    (cell.version, cell.freshness) == (TransactionVersion::Tv1, Freshness::Retry)
}

fn keys() -> impl Iterator<Item = Override> {
    let errors = ErrorCode::ALL.iter().copied();
    itertools::iproduct!(TransactionState::ALL, RESULTS, errors).map(|(state, result, error)| {
        let cell = EndTxnCell {
            version: TransactionVersion::Tv1,
            state,
            result,
            freshness: Freshness::Retry,
        };
        (cell, EndTxnRow::Refuse(error))
    })
}

#[cfg(test)]
mod tests {
    use super::{OverflowRules, is_key};
    use crate::mutants::MUTANTS;
    use crate::scenario::CATALOGUE;

    #[test]
    fn of_built_in_scenarios_and_mutants_only_the_overflow_mutants_are_interned() {
        let mut overridden = 0;
        for (entry, mutant) in itertools::iproduct!(CATALOGUE, MUTANTS) {
            let mut rules = entry.rules(entry.runs[0].0);
            (mutant.edit)(&mut rules);
            if let Some((cell, _)) = rules.end_txn.cell {
                let edits_overflow = rules.overflow() != OverflowRules::default();
                assert_eq!(
                    is_key(&cell),
                    edits_overflow,
                    "{} in {}",
                    mutant.id,
                    entry.name
                );
                overridden += 1;
            }
        }
        assert!(overridden > 0);
    }
}
