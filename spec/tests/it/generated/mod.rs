//! Scenarios and conditions drawn from their whole grammars, and checked against oracles that need no expected result.
//!
//! The quick tests use a fixed seed. The ignored ones draw `FENCEPOST_CASES` scenarios from `FENCEPOST_SEED`.

mod cached;
mod condition_text;
mod conditions;
mod facts;
mod invariants;
mod naive;
mod one_model;
mod scenario_text;
mod verdicts;
