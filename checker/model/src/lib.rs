//! The commands that need only the model, shared by the `fencepost` and `fencepost-model` binaries. Not a stable API.
//!
//! `model` puts the models behind one type. `plan` decides what a request must search. `search`, `reachability` and `traces` run the
//! models and return results that no longer depend on them. `commands` and `export` present those results.
//! `notation` words the steps of a run, and `harm` what an application would observe after a violation.
//!
//! The first verdict waits for this crate's build, so it must not depend on the implementation or the conformance suite.

#![doc(hidden)]

pub mod actor_model;
pub mod address;
pub mod args;
mod bounds;
pub mod builtin_traces;
mod cells;
pub mod commands;
pub mod defects;
pub mod exit;
pub mod export;
pub mod file_kind;
mod grid;
mod grouping;
pub mod harm;
pub mod idle;
pub mod input;
pub mod interrupt;
mod memory;
pub mod model;
mod modes;
mod mutation;
pub mod names;
pub mod notation;
pub mod numbers;
pub mod output;
pub mod parallel;
pub mod plan;
pub mod program;
pub mod progress;
pub mod reachability;
pub mod regression;
pub mod reports;
pub mod run;
pub mod search;
pub mod select;
pub mod tables;
pub mod traces;
mod vectors;
pub mod warnings;
pub mod wrap;
