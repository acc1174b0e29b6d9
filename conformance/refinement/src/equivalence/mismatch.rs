//! Why a step of the partition or the group coordinator fails the check.

use fencepost_lockstep::map::Unmapped;
use std::fmt::Display;

/// The lines of the explanation.
#[derive(Debug)]
pub(super) struct Mismatch(Vec<String>);

impl Mismatch {
    /// The two sides differ in `subject`.
    pub(super) fn between(subject: impl Display, model: String, production: String) -> Self {
        Self(vec![
            format!("{subject}, in the model: {model}"),
            format!("{subject}, in the implementation: {production}"),
        ])
    }

    /// Production has failed, or has done something that the model cannot express.
    pub(super) fn failure(error: impl Display) -> Self {
        Self(vec![format!("the implementation fails: {error}")])
    }

    /// Puts the circumstances before the explanation.
    pub(super) fn during(mut self, circumstances: impl Display) -> Self {
        self.0.insert(0, circumstances.to_string());
        self
    }

    pub(super) fn into_lines(self) -> Vec<String> {
        self.0
    }
}

impl From<Unmapped> for Mismatch {
    fn from(error: Unmapped) -> Self {
        Self::failure(error)
    }
}

/// Compares two lists. `text` describes an element.
pub(super) fn compare_lists<T: PartialEq>(
    subject: &str,
    model: &[T],
    production: &[T],
    text: impl Fn(&T) -> String,
) -> Result<(), Mismatch> {
    if model == production {
        return Ok(());
    }
    let list = |elements: &[T]| match elements {
        [] => "none".to_owned(),
        _ => Vec::from_iter(elements.iter().map(&text)).join("; "),
    };
    Err(Mismatch::between(subject, list(model), list(production)))
}

/// Compares two values.
pub(super) fn compare<T: PartialEq + Display>(
    subject: &str,
    model: T,
    production: T,
) -> Result<(), Mismatch> {
    compare_lists(subject, &[model], &[production], T::to_string)
}
