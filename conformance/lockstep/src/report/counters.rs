//! The counters of a run, other than its steps.

use crate::actors::Moment;
use crate::{Exclusion, WriteKind};
use std::collections::BTreeMap;

/// Counts of exclusions and crash points.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Counters {
    /// How often each exclusion applied.
    pub exclusions: BTreeMap<Exclusion, u64>,
    /// The crash points tested, by kind of write and moment.
    pub crash_points: BTreeMap<(WriteKind, Moment), u64>,
}

impl Counters {
    /// Counts one occurrence of an exclusion.
    pub(crate) fn record(&mut self, exclusion: Exclusion) {
        *self.exclusions.entry(exclusion).or_default() += 1;
    }

    pub(crate) fn add(&mut self, other: &Self, times: u64) {
        for (exclusion, count) in &other.exclusions {
            *self.exclusions.entry(*exclusion).or_default() += count * times;
        }
        for (point, count) in &other.crash_points {
            *self.crash_points.entry(*point).or_default() += count * times;
        }
    }

    /// Whether an exclusion has ended a path.
    pub(crate) fn have_cut(&self) -> bool {
        self.exclusions.keys().any(|exclusion| exclusion.cuts())
    }
}
