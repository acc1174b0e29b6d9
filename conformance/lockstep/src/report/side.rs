//! A row of a comparison between the model and the implementation.

use serde::Serialize;
use std::fmt;

/// One fact about the state, on either or both sides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Side {
    /// The actor and the name of the fact.
    pub what: String,
    /// In the model.
    pub model: Option<String>,
    /// In production. `None` if it has no such fact, or its state cannot be abstracted.
    pub production: Option<String>,
}

impl Side {
    pub(crate) fn new(what: String, model: String, production: String) -> Self {
        Self {
            what,
            model: Some(model),
            production: Some(production),
        }
    }

    /// The model's value and production's.
    pub fn values(&self) -> [&str; 2] {
        [&self.model, &self.production].map(|it| it.as_deref().unwrap_or("nothing"))
    }

    /// Whether the two sides' values differ.
    pub fn differs(&self) -> bool {
        self.model != self.production
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [model, production] = self.values();
        write!(f, "{}: model {model}; production {production}", self.what)
    }
}
