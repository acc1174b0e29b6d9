//! Queries: conditions in the vocabulary of printed traces, and the model that is searched for the shortest path to a
//! state satisfying one.
//!
//! `p0 last stable offset < high watermark forever and id 0 CompleteCommit`

mod cluster;
mod condition;
mod examples;
mod journal;
mod judge;
mod moment;
mod observable;
mod offsets;
mod read;
#[cfg(test)]
mod tests;
mod turns;
mod words;

pub use condition::{Condition, Fact, Fate, Kind, Number, Order, Stage, Txn};
pub use examples::{EXAMPLES, Example};
pub use moment::{Asked, Moment};
pub use observable::Observable;
pub use read::NotUnderstood;
pub use turns::{Turn, turns, turns_in};
