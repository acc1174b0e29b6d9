//! Parsing and printing of rule values.

use super::choices::{EpochRule, OpenRule};
use crate::protocol::end_txn_cell::Freshness;
use crate::protocol::guard::EndTxnGuard;
use crate::protocol::transaction_metadata::TransactionState;
use crate::protocol::types::{TransactionResult, TransactionVersion};
use std::fmt::Debug;

/// The value of a rule.
pub(crate) trait Value: Sized {
    /// Every valid value, or a description of the syntax if there are many.
    fn choices() -> Vec<String>;
    /// The canonical text.
    fn text(&self) -> String;
    /// Parses a value, ignoring case.
    fn parse(text: &str) -> Option<Self>;
    /// The values that differ by one change, for mutation testing.
    fn mutations(&self) -> Vec<Self>;
    /// Applies a setting.
    fn assign(&mut self, value: Self) {
        *self = value;
    }
}

impl Value for bool {
    fn choices() -> Vec<String> {
        vec!["on".to_owned(), "off".to_owned()]
    }

    fn text(&self) -> String {
        if *self { "on" } else { "off" }.to_owned()
    }

    fn parse(text: &str) -> Option<Self> {
        match text.to_ascii_lowercase().as_str() {
            "on" | "true" | "yes" => Some(true),
            "off" | "false" | "no" => Some(false),
            _ => None,
        }
    }

    fn mutations(&self) -> Vec<Self> {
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

    fn parse(text: &str) -> Option<Self> {
        text.parse().ok().filter(|n| *n > 0)
    }

    fn mutations(&self) -> Vec<Self> {
        let mut others = vec![1, self.saturating_sub(1), self.saturating_add(1)];
        others.retain(|it| *it > 0 && it != self);
        others.dedup();
        others
    }
}

/// An enum that is written as its variant in snake case.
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

    fn parse(text: &str) -> Option<Self> {
        let plain = |text: &str| text.replace(['_', '-'], "").to_ascii_lowercase();
        let is_it = |it: &&T| plain(&format!("{it:?}")) == plain(text);
        T::ALL.iter().find(is_it).copied()
    }

    fn mutations(&self) -> Vec<Self> {
        let own = self.text();
        let others = T::ALL.iter().filter(|it| it.text() != own);
        others.copied().collect()
    }
}

/// The order of a request's guards.
impl<G: Named, const N: usize> Value for [G; N] {
    fn choices() -> Vec<String> {
        let guards = G::choices().join(", ");
        vec![format!("{N} of {guards}, with commas between them")]
    }

    fn text(&self) -> String {
        self.each_ref().map(Value::text).join(",")
    }

    fn parse(text: &str) -> Option<Self> {
        let guards: Option<Vec<_>> = text.split(',').map(|it| Value::parse(it.trim())).collect();
        guards?.try_into().ok()
    }

    /// Every swap of two guards.
    fn mutations(&self) -> Vec<Self> {
        let later = |one: usize| (one + 1..self.len()).map(move |other| (one, other));
        let swapped = |(one, other)| {
            let mut guards = *self;
            guards.swap(one, other);
            guards
        };
        (0..self.len()).flat_map(later).map(swapped).collect()
    }
}
