//! Queries: conditions in the vocabulary of printed traces, and the model that is searched for the shortest path to a
//! state satisfying one.
//!
//! `p0 last stable offset < high watermark forever and id 0 CompleteCommit`

pub(crate) mod actors;
mod cluster;
mod compile;
mod condition;
mod connections;
mod consumer_group;
mod consumers;
mod diagnosis;
mod examples;
mod journal;
mod key_steps;
mod model;
mod observable;
mod offsets;
mod parse;
mod protocol;
mod replicas;
mod responses;
#[cfg(test)]
mod round_trip_tests;
mod shards;
mod term;
#[cfg(test)]
mod tests;
mod tokens;

pub use condition::{Condition, Fact, Fate, Kind, Order, Stage, Txn};
pub use examples::{EXAMPLES, Example};
pub use key_steps::{KeyStep, key_steps};
pub use model::{QueryModel, QueryState};
pub use observable::Observable;
pub use parse::ParseError;
pub use term::{MetadataField, Term};
