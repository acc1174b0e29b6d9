//! Conditions: predicates on a state and the path to it, which `find` searches for and a scenario's invariants assert.
//!
//! `p0 last stable offset < high watermark forever and id 0 CompleteCommit`
//!
//! A [`Test`] compares variables of the [view](crate::view). A [`Fact`] is a fixed phrase about something that is no variable, such
//! as an earlier step. [`crate::observation`] gives both their meaning in the protocol model.

mod analysis;
mod compile;
mod coverage;
mod evaluate;
pub mod events;
mod examples;
mod explain;
mod parse;
#[cfg(test)]
mod round_trip_tests;
mod tree;

pub use analysis::MERGED;
pub use compile::Compiled;
pub use coverage::Coverage;
pub(crate) use coverage::Recorder;
pub(crate) use evaluate::Note;
pub use evaluate::{Context, Truth};
pub use examples::{EXAMPLES, Example};
pub use explain::Reason;
pub use parse::ParseError;
pub use parse::phrases::documented_words;
pub use tree::*;
