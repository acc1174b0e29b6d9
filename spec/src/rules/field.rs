//! Access to a rule by its key, whatever its type.

use super::ProtocolRules;
use super::value::Value;

/// One rule: a field of [`ProtocolRules`].
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// Its key: `end_txn.bump_epoch_at_prepare`.
    pub key: &'static str,
    pub(super) description: &'static str,
    /// The KIPs and Kafka issues that define it.
    pub source: &'static str,
    pub(super) field: fn(&mut ProtocolRules) -> Box<dyn Field + '_>,
}

/// Textual access to one rule. See [`Value`].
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
