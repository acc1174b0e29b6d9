//! Lockstep conformance: runs every transition of the model on the production state machines too.
//!
//! A breadth-first search explores pairs of a model state and a production state. Both sides take each enabled action, and their
//! messages and resulting states are compared. For a request that the model leaves waiting, production must return the predicted
//! response without changing state. A step that recurs beside different states of the other actors is compared once.
//!
//! After each step, copies of the state machines also receive what the model omits: stale responses, timers just before
//! their deadline, and truncation at a fail-over. Where Fencepost deliberately [deviates](deviations()) from Kafka, the model runs
//! under Fencepost's rule. [`run_offsets_case`] compares the offsets model with the group coordinator.
//!
//! Random walks also advance the clock with every step, compare timestamps and deadlines with the harness's own, and send each
//! coordinator request in its other versions and forms.
//!
//! # Example
//!
//! The two sides agree on an epoch overflow. They diverge once the model ignores PrevProducerId.
//!
//! ```
//! use fencepost_lockstep::{Options, run_case};
//! use fencepost_spec::scenario::RuleSet;
//! use fencepost_spec_models::scenarios::named;
//!
//! let run = run_case(&named("rotation")?, RuleSet::Tv2, Options::default());
//! assert!(run.is_ok());
//!
//! let changed = named("like: rotation;rule: overflow.retry_by_prev_producer_id=off")?;
//! let divergence = run_case(&changed, RuleSet::Tv2, Options::default()).divergence;
//! println!("{}", divergence.expect("the implementation accepts the retry"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod actors;
pub mod map;

mod catalogue;
mod deviations;
mod models;
mod report;
mod search;
mod step;

pub use catalogue::{Case, DEFAULT, MUTATION};
#[doc(hidden)]
pub use deviations::protocol_fixes::enable_default_fixes;
pub use deviations::{Deviation, deviations, walk_settings};
#[doc(hidden)]
pub use models::offsets::GroupCase;
pub use models::offsets::run_offsets_case;
#[doc(hidden)]
pub use models::replicas::{
    reachable_replicas_states, replay_replicas, replicas_deviations, run_replicas_case,
};
pub use report::counters::Counters;
pub use report::crash_points::WriteKind;
pub use report::divergence::Divergence;
pub use report::exclusion::Exclusion;
pub use report::mismatch::Mismatch;
pub use report::properties::PropertyVerdicts;
pub use report::run::{CrashRow, ExclusionRow, HiddenRow, Properties, Report, Run};
pub use report::side::Side;
pub use search::product::{Options, run, run_all, run_case};
#[doc(hidden)]
pub use search::product::{run_case_counted, run_case_uncached};
#[doc(hidden)]
pub use search::reachable::reachable_states;
pub use search::replay::{ReplayError, out_of_sight, replay};
#[doc(hidden)]
pub use search::replay::{deviation_at, disabled_fixes, unapplied_rules};
pub use search::sample::{SAMPLED_STEPS, WALK_SEED, sample, sample_runs, walk_large_scenarios};
pub use search::walk::Walk;
pub use step::Comparison;
pub use step::edge::{After, Edge};
pub use step::tamper::Tamper;
