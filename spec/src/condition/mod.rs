//! Conditions: predicates on a state and the path to it, which `find` searches for and a scenario's invariants assert.
//!
//! `p0 last stable offset < high watermark forever and id 0 CompleteCommit`
//!
//! A [`Test`] compares variables of the [view](crate::view). A [`Fact`] is a fixed phrase about something that is no variable, such
//! as an earlier step.

pub mod actors;
mod analysis;
mod compile;
pub mod consumers;
mod evaluate;
pub mod events;
mod examples;
mod explain;
mod parse;
mod parse_path;
mod parse_test;
mod phrases;
pub mod responses;
#[cfg(test)]
mod round_trip_tests;
mod test;
mod tokens;
mod tree;

pub use analysis::MERGED;
pub use compile::Compiled;
pub(crate) use evaluate::Note;
pub use evaluate::{Context, Truth};
pub use examples::{EXAMPLES, Example};
pub use explain::Reason;
pub use parse::ParseError;
pub use phrases::documented_words;
pub use test::{Binder, Fold, Order, Path, Quantifier, Root, Sign, Step, Term, Test};
pub use tree::{Condition, Fact, Fate, Kind, Txn};
