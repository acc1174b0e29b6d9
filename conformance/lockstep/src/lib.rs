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
//! use fencepost_spec::scenario::{RuleSet, named};
//!
//! let run = run_case(named("rotation")?, RuleSet::Tv2, Options::default());
//! assert!(run.is_ok());
//!
//! let changed = named("like: rotation;rule: overflow.retry_by_prev_producer_id=off")?;
//! let divergence = run_case(changed, RuleSet::Tv2, Options::default()).divergence;
//! println!("{}", divergence.expect("the implementation accepts the retry"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod actors;
pub mod map;

mod catalogue;
mod client;
mod compacted;
mod compare;
mod counters;
mod crash;
mod deviations;
mod divergence;
mod edge;
mod exclusion;
mod extended;
mod fail_over;
mod fingerprint_map;
mod hidden;
mod keep_prepared;
mod known_differences;
mod offsets_model;
mod parallel;
mod path_replay;
mod product;
mod properties;
mod protocol_fixes;
mod reachable;
mod replay;
mod replicas_model;
mod report;
mod sample;
mod snapshots;
mod step_cache;
mod tamper;
mod waiting;
mod walk;

pub use catalogue::{Case, DEFAULT, MUTATION};
pub use counters::Counters;
pub use crash::{CrashPoints, WriteKind};
pub use deviations::{Deviation, deviations};
pub use divergence::{Divergence, Mismatch, Side};
pub use edge::{After, Edge, Lockstep};
pub use exclusion::{Exclusion, Exclusions};
#[doc(hidden)]
pub use offsets_model::GroupCase;
pub use offsets_model::run_offsets_case;
pub use product::{Options, run, run_all, run_case};
#[doc(hidden)]
pub use product::{run_case_counted, run_case_uncached};
pub use properties::PropertyVerdicts;
#[doc(hidden)]
pub use protocol_fixes::{
    are_enabled as has_protocol_fixes, enable_default_fixes, enable_protocol_fixes,
};
#[doc(hidden)]
pub use reachable::{reachable_offsets_states, reachable_states};
pub use replay::{ReplayError, out_of_sight, replay};
#[doc(hidden)]
pub use replay::{deviation_at, disabled_fixes, trace_actions, unapplied_rules};
#[doc(hidden)]
pub use replicas_model::{
    reachable_replicas_states, replay_replicas, replicas_deviations, run_replicas_case,
};
pub use report::{CrashRow, ExclusionRow, HiddenRow, Properties, Report, Run};
pub use sample::{SAMPLED_STEPS, WALK_SEED, sample, sample_runs};
pub use tamper::Tamper;
pub use walk::{LARGE_SCENARIOS, Walk, walk_large_scenarios};

// Names of earlier releases.
pub use self::{
    Counters as Tally, LARGE_SCENARIOS as CROWDS, PropertyVerdicts as Judged,
    walk_large_scenarios as walk_crowds,
};
