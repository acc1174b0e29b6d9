//! An experiment and its expected outcomes.

use super::client::Client;

pub(super) struct Experiment {
    pub name: &'static str,
    pub transaction_version: i16,
    /// Injects the fault if the flag is set, and returns the outcome.
    pub run: fn(Client<'_>, bool) -> String,
    pub without_fault: &'static str,
    pub with_fault: &'static str,
}

macro_rules! experiments {
    ($($run:ident, TV $version:literal: $without:literal => $with:literal;)*) => {
        &[$(Experiment {
            name: stringify!($run),
            transaction_version: $version,
            run: $run,
            without_fault: $without,
            with_fault: $with,
        }),*]
    };
}

pub(super) use experiments;
