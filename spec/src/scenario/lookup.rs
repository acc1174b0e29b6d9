//! Finds a built-in scenario by name.

use super::catalogue::CATALOGUE;
use super::entry::Entry;
use super::{overflow, pairs};

/// The scenario with this name, ignoring case: a catalogue entry, its `-overflow` variant, or a combination of [faults](pairs).
pub fn find(name: &str) -> Option<&'static Entry> {
    let known = CATALOGUE
        .iter()
        .chain(overflow::variants())
        .find(|e| e.name.eq_ignore_ascii_case(name));
    known.or_else(|| match pairs::named(name).as_slice() {
        [one] => Some(one),
        _ => None,
    })
}
