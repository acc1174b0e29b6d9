//! Access to the value of a rule as text, whatever its type.

use super::value::Value;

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
