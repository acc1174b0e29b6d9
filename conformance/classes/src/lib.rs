//! Compares the model's transaction coordinator with Apache Kafka's classes, step by step. Not a stable API.
//!
//! `search` applies every `input` to the `model` and to `kafka`, whose classes run under the stubs in `driver/`, and `report`
//! groups the differences. `explain` names their rules. `producer` searches Kafka's Java producer, which has no model.

#![doc(hidden)]

mod explain;
mod input;
mod kafka;
mod model;
mod producer;
mod report;
mod scope;
mod search;
mod state;

pub use producer::Violation;
pub use report::{Difference, Report, Search};
pub use search::compare;
