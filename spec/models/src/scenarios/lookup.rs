//! Finds a built-in scenario by name.

use super::pairs;
use fencepost_spec::scenario::{Entry, find};

/// The scenario with this name, ignoring case: a catalogue entry, its `-overflow` variant, or a combination of [faults](pairs).
pub fn built_in(name: &str) -> Option<&'static Entry> {
    find(name).or_else(|| match pairs::named(name).as_slice() {
        [one] => Some(one),
        _ => None,
    })
}
