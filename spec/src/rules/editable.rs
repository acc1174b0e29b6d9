//! The form of the rules that settings read and write.

use super::Rules;
use super::extended::ExtendedRules;
use super::overflow::OverflowRules;
use super::overrides::Overrides;
use super::repairs::Repairs;
use super::value::Value;
use crate::protocol::types::TransactionVersion;

/// Rules that own any number of EndTxn overrides, and the repairs.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EditableRules {
    /// `end_txn.cell` is always `None`.
    pub rules: Rules,
    pub overrides: Overrides,
    pub repairs: Repairs,
    pub overflow: OverflowRules,
    pub extended: ExtendedRules,
}

impl EditableRules {
    pub(super) fn kafka() -> Self {
        Self {
            rules: Rules::kafka(TransactionVersion::Tv2),
            overrides: Overrides::new(),
            repairs: Repairs::default(),
            overflow: OverflowRules::default(),
            extended: ExtendedRules::default(),
        }
    }
}

/// Textual access to one rule, whatever its type. See [`Value`].
pub(super) trait Field {
    fn value(&self) -> String;
    /// Returns `None`, and changes nothing, if `text` is invalid.
    fn set(&mut self, text: &str) -> Option<()>;
    fn choices(&self) -> Vec<String>;
    fn mutations(&self) -> Vec<String>;
}

impl<T: Value> Field for &mut T {
    fn value(&self) -> String {
        T::text(self)
    }

    fn set(&mut self, text: &str) -> Option<()> {
        T::parse(text).map(|value| T::assign(self, value))
    }

    fn choices(&self) -> Vec<String> {
        T::choices()
    }

    fn mutations(&self) -> Vec<String> {
        T::mutations(self).iter().map(T::text).collect()
    }
}
