//! Questions: a condition in the words that the stories print, and the model in which a search looks for the shortest way
//! to where it holds.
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
