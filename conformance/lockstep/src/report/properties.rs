//! Checks the model's properties on production's own state.
//!
//! The predicates are the model's. Their input is the abstraction of production's state machines, together with the clients,
//! the network and the transaction-state log that both sides share. No actor knows which transaction a record, marker or
//! pending offset really belongs to, so that ghost variable is copied from the same position in the model.
//!
//! Where the comparison has shown that abstraction to equal the model's state, a cached search evaluates them once for both.

use crate::report::divergence::names;
use crate::{Mismatch, Side};

/// What was checked, and the violations found.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PropertyVerdicts {
    /// Production states checked.
    pub states: u64,
    /// Steps checked.
    pub steps: u64,
    /// Terminal states checked.
    pub terminal_states: u64,
    /// The properties that production violated, as a bit mask.
    pub production: u32,
    /// The properties that the model violated on the same steps.
    pub model: u32,
}

impl PropertyVerdicts {
    pub(crate) fn agree(&mut self, model: u32, production: u32) -> Result<(), Mismatch> {
        self.model |= model;
        self.production |= production;
        if model == production {
            return Ok(());
        }
        let [model, production] = [model, production].map(|it| names(it).join(", "));
        let what = "violated properties".to_owned();
        Err(Mismatch::Fields(vec![Side::new(what, model, production)]))
    }
}
