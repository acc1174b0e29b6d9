//! The other models. Each has its own state, rules, scenarios and mutants.

pub mod cluster;
#[doc(hidden)]
pub mod connections;
pub mod consumer_group;
pub mod journal;
pub mod offsets;
pub mod replicas;
pub mod shards;
