//! The models behind one trait, and behind one type that implements it.
//!
//! To add a model, implement [`Model`] and [`Catalogued`], add a variant to `Source`, [`Kind`] and [`AnyModel`], and list it in
//! `registry`.

mod any;
mod catalogue;
mod cluster;
mod connections;
mod consumer_group;
mod interface;
mod journal;
mod offsets;
mod protocol;
mod registry;
mod replicas;
pub mod scenario_files;
mod shards;
mod target;

pub use catalogue::{Expected, Kind, Mutant, MutantPlan, Scenario, Source};
pub use fencepost_runs::any_model::{AnyAction, AnyModel, AnyState, Variant};
pub use interface::{Catalogued, Model, split_line};
pub use registry::{MUTANTS, SCENARIOS, built_in, mutant, named_targets, scenario};
pub use target::Target;
