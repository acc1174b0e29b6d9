//! A single change to the rules.

use fencepost_spec::rules::Setting;
use fencepost_spec::rules::precedence::{Precedence, Swap};
use std::fmt;

/// A mutation to test: an alternative value of a rule, or a swap of two guards whose order is not a rule.
#[derive(Clone, Debug)]
pub(crate) enum Value {
    /// A rule.
    Rule(Setting),
    /// An order of guards.
    Order(Swap),
}

impl Value {
    /// The order of the guards that it stands for.
    pub(super) fn order(&self) -> Option<Precedence> {
        match self {
            Self::Rule(_) => None,
            Self::Order(swap) => Some(swap.precedence),
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rule(setting) => setting.fmt(f),
            Self::Order(swap) => swap.fmt(f),
        }
    }
}
