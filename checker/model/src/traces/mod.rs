//! Traces of any model: their files, their replay, and their description as text.

mod cause;
mod changes;
mod consequence;
mod divergence;
mod earlier_releases;
mod execution;
mod file;
mod key_steps;
mod known_defects;
mod path;
pub(crate) mod producer_ids;
mod remarks;
mod replay;
mod run;
#[cfg(test)]
pub(crate) mod tests;
pub mod text;

pub use cause::{Blame, Cause, known_defect};
pub use divergence::Difference;
pub use execution::{Execution, Step};
pub use file::{Trace, write};
pub use key_steps::key_steps;
pub use replay::{NotEnabled, Replay, from_choices, replay, replay_states};
