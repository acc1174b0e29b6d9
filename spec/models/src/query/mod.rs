//! Searches for a [condition](fencepost_spec::condition): what it means in each model, and the model that is searched for the shortest
//! path to a state satisfying it.

mod cluster;
mod connections;
mod consumer_group;
mod journal;
mod key_steps;
mod model;
mod observable;
mod offsets;
mod protocol;
mod replicas;
mod shards;
#[cfg(test)]
mod tests;

pub use key_steps::{KeyStep, key_steps};
pub use model::{QueryModel, QueryState, obstacle};
pub use observable::Observable;
