//! The counters of a run, other than its steps.

use crate::{CrashPoints, Exclusions};

/// Counts of exclusions and crash points.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Counters {
    /// The exclusions that applied.
    pub exclusions: Exclusions,
    /// The crash points tested.
    pub crash_points: CrashPoints,
}
