//! Lockstep conformance: runs every transition of the model on the production state machines too.
//!
//! A breadth-first search explores pairs of a model state and a production state. Both sides take each enabled action, and their
//! messages and resulting states are compared. For a request that the model leaves waiting, production must return the predicted
//! response without changing state.
//!
//! After each step, copies of the state machines also receive what the model omits: stale responses, timers just before
//! their deadline, and truncation at a fail-over. [`run_offsets_case`] compares the offsets model with the group coordinator.

pub mod actors;
pub mod map;

mod catalogue;
mod client;
mod compare;
mod crash;
mod divergence;
mod edge;
mod exclusion;
mod fail_over;
mod hidden;
mod judge;
mod known;
mod offsets_model;
mod parallel;
mod product;
mod refused;
mod replay;
mod report;
mod sample;
mod tally;
mod tamper;
mod walk;

pub use catalogue::{Case, DEFAULT, MUTATION};
pub use crash::{CrashPoints, WriteKind};
pub use divergence::{Divergence, Mismatch, Side};
pub use edge::{After, Edge, Lockstep};
pub use exclusion::{Exclusion, Exclusions};
pub use judge::Judged;
pub use offsets_model::run_offsets_case;
pub use product::{Options, run, run_all, run_case};
pub use replay::{ReplayError, out_of_sight, replay};
pub use report::{CrashRow, ExclusionRow, HiddenRow, Properties, Report, Run};
pub use sample::{SAMPLED_STEPS, WALK_SEED, sample, sample_runs};
pub use tally::Tally;
pub use tamper::Tamper;
pub use walk::{CROWDS, Walk, walk_crowds};
