//! A parallel explicit-state model checker for any [`stateright::Model`], independent of Kafka.
//!
//! * [`run_bfs`] searches breadth first. Counts, digests, traces and state numbers do not depend on the thread count.
//! * [`run_bfs_stored`] adds checkpoints and spills the frontier to disk. [`run_bfs_within`] spills the visited set too.
//! * [`run_dfs`] needs less memory, and [`run_simulation`] takes random walks; [`minimise`] shortens their counterexamples.
//! * [`Checks`] defines invariants, properties of terminal states and reachability witnesses.
//! * [`Options`] sets limits. A run that reaches one is [`Verdict::Incomplete`] unless it found a violation.
//! * [`run_liveness`] checks liveness under fairness; a counterexample is a [`Lasso`].
//! * [`Outcome`] has the counts (as in TLC), a digest of the reachable states, and a counterexample per violated property.
//!
//! stateright's own search is not used: its counterexamples are not the shortest, it stops early, it checks no terminal states and
//! it keeps whole paths in its frontier.

mod bench;
mod bfs;
mod checks;
mod dfs;
mod estimate;
mod fingerprint;
mod hits_by_action;
mod limits;
mod links;
mod liveness;
mod minimise;
mod model;
pub mod models;
mod observer;
mod options;
mod outcome;
mod path_hits;
mod positioned;
mod random;
mod schedule;
mod simulate;
mod storage;
mod trace;
mod visited;

pub use bench::{BenchReport, BenchRow, Effort, bench_bfs, bench_known_models, bench_spawn_bfs};
pub use bfs::{run_bfs, run_bfs_observed, run_bfs_stored, run_bfs_within};
pub use checks::{Checks, TooManyProperties};
pub use dfs::run_dfs;
pub use estimate::{Estimate, estimate, estimate_within};
pub use fingerprint::{Digest, Fingerprint, LowHalf, StateHasher};
pub use limits::resident_bytes;
pub use liveness::{Goal, Lasso, LassoError, Liveness, LivenessOutcome, Strength, run_liveness};
pub use minimise::minimise;
pub use model::SearchModel;
pub use observer::Observer;
pub use options::{Options, Progress, ProgressFn};
pub use outcome::{Hit, HitPlace, Outcome, Reason, Verdict};
pub use random::Random;
pub use simulate::{Simulation, run_simulation};
pub use storage::{Spill, Storage, StorageError};
pub use trace::{ReplayError, Trace};
