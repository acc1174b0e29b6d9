//! Finds a built-in scenario by name.

use super::pairs;
use fencepost_spec::scenario::{Entry, find};
use itertools::Itertools;

/// The scenario with this name, ignoring case: a catalogue entry, its `-overflow` variant, or a combination of [faults](pairs).
pub fn built_in(name: &str) -> Option<Entry> {
    let combination = || pairs::named(name).into_iter().exactly_one().ok();
    find(name).cloned().or_else(combination)
}
