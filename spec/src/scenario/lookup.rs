//! Finds a scenario of the catalogue by name.

use super::catalogue::CATALOGUE;
use super::entry::Entry;
use super::overflow;

/// The scenario with this name, ignoring case: a catalogue entry or its `-overflow` variant.
///
/// `fencepost_spec_models::scenarios::built_in` also finds fault combinations, such as `two.timer.election`.
pub fn find(name: &str) -> Option<&'static Entry> {
    let mut entries = CATALOGUE.iter().chain(overflow::variants());
    entries.find(|entry| entry.name.eq_ignore_ascii_case(name))
}
