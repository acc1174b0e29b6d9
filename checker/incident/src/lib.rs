//! Incident analysis for `fencepost explain`. Not a stable API.
//!
//! `evidence` reads a recording or the output of Kafka's tools and derives a condition. `causes` searches the model for
//! traces that satisfy it.

#![doc(hidden)]

mod args;
mod causes;
pub mod evidence;
mod explain;
pub mod recording;

pub use args::Explain;
pub use explain::run as explain;
