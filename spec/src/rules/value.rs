//! What a rule may be, as text.

use super::compat::{self, Changed};
use super::{EpochRule, OpenRule};
use crate::end_txn_table::{EndTxnCell, EndTxnRow, Freshness};
use crate::error_code::ErrorCode;
use crate::guard::EndTxnGuard;
use crate::transaction_metadata::TransactionState;
use crate::types::{TransactionResult, TransactionVersion};
use std::fmt::Debug;

/// The value of a rule.
pub(crate) trait Value: Sized {
    /// What it may be: every value, or where there are many what they look like.
    fn choices() -> Vec<String>;
    /// As people write it.
    fn text(&self) -> String;
    /// From the text, in letters of either case; `None` for what is no such value.
    fn read(text: &str) -> Option<Self>;
    /// What else it may be, one change each; where there are many, those that lie nearest.
    fn others(&self) -> Vec<Self>;
    /// What it is once it is set to `value`: that alone, but for a rule that is made of several.
    fn set_to(&self, value: Self) -> Self {
        value
    }
}

/// Reads a value into its place; false for what is no such value.
pub(super) fn set<T: Value>(place: &mut T, text: &str) -> bool {
    let value = T::read(text);
    let known = value.is_some();
    if let Some(value) = value {
        *place = place.set_to(value);
    }
    known
}

/// Every other value, as text.
pub(super) fn others<T: Value>(value: &T) -> Vec<String> {
    value.others().iter().map(Value::text).collect()
}

impl Value for bool {
    fn choices() -> Vec<String> {
        vec!["on".to_owned(), "off".to_owned()]
    }

    fn text(&self) -> String {
        if *self { "on" } else { "off" }.to_owned()
    }

    fn read(text: &str) -> Option<Self> {
        match text.to_ascii_lowercase().as_str() {
            "on" | "true" | "yes" => Some(true),
            "off" | "false" | "no" => Some(false),
            _ => None,
        }
    }

    fn others(&self) -> Vec<Self> {
        vec![!self]
    }
}

impl Value for u8 {
    fn choices() -> Vec<String> {
        vec!["a number from 1 to 255".to_owned()]
    }

    fn text(&self) -> String {
        self.to_string()
    }

    fn read(text: &str) -> Option<Self> {
        text.parse().ok().filter(|n| *n > 0)
    }

    fn others(&self) -> Vec<Self> {
        let mut others = vec![1, self.saturating_sub(1), self.saturating_add(1)];
        others.retain(|it| *it > 0 && it != self);
        others.dedup();
        others
    }
}

/// A value with a few names: those of its variants, as in `same_epoch` for `SameEpoch`.
pub(crate) trait Named: Copy + Debug + 'static {
    const ALL: &'static [Self];
}

impl Named for EpochRule {
    const ALL: &'static [Self] = &[Self::Equal, Self::AtMost, Self::AtLeast];
}

impl Named for OpenRule {
    const ALL: &'static [Self] = &[Self::SameEpoch, Self::AnyEpoch];
}

impl Named for TransactionVersion {
    const ALL: &'static [Self] = &[Self::Tv1, Self::Tv2];
}

impl Named for EndTxnGuard {
    const ALL: &'static [Self] = &[
        Self::MappingExists,
        Self::SameProducerId,
        Self::CurrentEpoch,
        Self::NoPendingTransition,
    ];
}

impl Named for Freshness {
    const ALL: &'static [Self] = &[Self::Current, Self::Retry];
}

impl Named for TransactionResult {
    const ALL: &'static [Self] = &[Self::Abort, Self::Commit];
}

impl Named for TransactionState {
    const ALL: &'static [Self] = &Self::ALL;
}

impl<T: Named> Value for T {
    fn choices() -> Vec<String> {
        T::ALL.iter().map(Value::text).collect()
    }

    fn text(&self) -> String {
        let mut text = String::new();
        for letter in format!("{self:?}").chars() {
            if letter.is_uppercase() && !text.is_empty() {
                text.push('_');
            }
            text.extend(letter.to_lowercase());
        }
        text
    }

    fn read(text: &str) -> Option<Self> {
        let plain = |text: &str| text.replace(['_', '-'], "").to_ascii_lowercase();
        let is_it = |it: &&T| plain(&format!("{it:?}")) == plain(text);
        T::ALL.iter().find(is_it).copied()
    }

    fn others(&self) -> Vec<Self> {
        let own = self.text();
        let others = T::ALL.iter().filter(|it| it.text() != own);
        others.copied().collect()
    }
}

/// The order in which a request's guards refuse.
impl<G: Named, const N: usize> Value for [G; N] {
    fn choices() -> Vec<String> {
        let guards = G::choices().join(", ");
        vec![format!("{N} of {guards}, with commas between them")]
    }

    fn text(&self) -> String {
        self.each_ref().map(Value::text).join(",")
    }

    fn read(text: &str) -> Option<Self> {
        let guards: Option<Vec<_>> = text.split(',').map(|it| Value::read(it.trim())).collect();
        guards?.try_into().ok()
    }

    /// Any two of them in each other's place.
    fn others(&self) -> Vec<Self> {
        let later = |one: usize| (one + 1..self.len()).map(move |other| (one, other));
        let swapped = |(one, other)| {
            let mut guards = *self;
            guards.swap(one, other);
            guards
        };
        (0..self.len()).flat_map(later).map(swapped).collect()
    }
}

/// Cells of EndTxn's table, and what they say instead.
impl Value for Option<Changed> {
    fn choices() -> Vec<String> {
        vec![
            "none".to_owned(),
            "VERSION:STATE:RESULT:FRESHNESS:ANSWER, as in tv2:complete_commit:commit:retry:INVALID_TXN_STATE \
             (freshness: current or retry; answer: begin, begin_empty, already_done or an error), \
             or several with commas between them"
                .to_owned(),
        ]
    }

    fn text(&self) -> String {
        let cells: Vec<_> = compat::of(*self).into_iter().map(cell_text).collect();
        match cells.is_empty() {
            true => "none".to_owned(),
            false => cells.join(","),
        }
    }

    fn read(text: &str) -> Option<Self> {
        if text.eq_ignore_ascii_case("none") {
            return Some(None);
        }
        let cells: Option<_> = text.split(',').map(read_cell).collect();
        Some(compat::rule(cells?))
    }

    /// Each cell is a rule of its own, so that one does not take back another.
    fn set_to(&self, value: Self) -> Self {
        let mut cells = compat::of(value.and(*self));
        cells.extend(compat::of(value));
        compat::rule(cells)
    }

    /// Every cell with every other answer that the tables have.
    fn others(&self) -> Vec<Self> {
        let answers = [
            EndTxnRow::Begin,
            EndTxnRow::AlreadyDone,
            EndTxnRow::Refuse(ErrorCode::InvalidTxnState),
            EndTxnRow::Refuse(ErrorCode::ProducerFenced),
            EndTxnRow::Refuse(ErrorCode::ConcurrentTransactions),
        ];
        let others = |cell: EndTxnCell| {
            let own = cell.row();
            let others = answers.into_iter().filter(move |row| *row != own);
            others.map(move |row| Some((cell, row)))
        };
        EndTxnCell::all().flat_map(others).collect()
    }
}

fn cell_text((cell, row): Changed) -> String {
    let row = match row {
        EndTxnRow::Begin => "begin",
        EndTxnRow::BeginEmpty => "begin_empty",
        EndTxnRow::AlreadyDone => "already_done",
        EndTxnRow::Refuse(error) => error.name(),
    };
    let EndTxnCell {
        version,
        state,
        result,
        freshness,
    } = cell;
    let words = [
        version.text(),
        state.text(),
        result.text(),
        freshness.text(),
    ];
    format!("{}:{row}", words.join(":"))
}

fn read_cell(text: &str) -> Option<Changed> {
    let words: Vec<_> = text.split(':').map(str::trim).collect();
    let [version, state, result, freshness, row] = words.as_slice() else {
        return None;
    };
    let row = match row.to_ascii_lowercase().as_str() {
        "begin" => EndTxnRow::Begin,
        "begin_empty" => EndTxnRow::BeginEmpty,
        "already_done" => EndTxnRow::AlreadyDone,
        error => {
            let is_it = |it: &&ErrorCode| it.name().eq_ignore_ascii_case(error);
            EndTxnRow::Refuse(*ErrorCode::ALL.iter().find(is_it)?)
        }
    };
    let cell = EndTxnCell {
        version: Value::read(version)?,
        state: Value::read(state)?,
        result: Value::read(result)?,
        freshness: Value::read(freshness)?,
    };
    Some((cell, row))
}
