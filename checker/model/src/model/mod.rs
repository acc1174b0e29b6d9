//! The models behind one trait.
//!
//! To add a model, implement [`Model`], add a variant to `Source` and [`Kind`], and list it in `registry`.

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
mod world;

pub use catalogue::{Expected, Kind, Mutant, MutantPlan, Scenario, Source};
pub use interface::Model;
pub use registry::with_model;
pub use registry::{MUTANTS, SCENARIOS, built_in, mutant, named_targets, scenario};
pub use target::Target;
