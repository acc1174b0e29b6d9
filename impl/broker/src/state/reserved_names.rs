//! The names of deleted topics that some shard may still take for the old topic.
//!
//! Such a shard would acknowledge a new topic's records and offset commits, and drop them when it learns of the deletion. So the
//! controller reuses a name only after every shard has committed the deletion.

use std::collections::BTreeMap;

use itertools::Itertools;

/// Each change of any note rewrites all notes, so a longer list is stored as [`EVERY_NAME`].
const MAX_NOTE_BYTES: usize = 64 << 10;
const EVERY_NAME: &str = "*";

/// Each name, with the version of the controller's metadata that has its deletion, once that is known.
#[derive(Debug, Default)]
pub(crate) struct ReservedNames(BTreeMap<String, Option<u64>>);

impl ReservedNames {
    /// The note is a stored format: names, separated by spaces.
    pub(crate) fn from_note(note: Option<&String>) -> Self {
        let mut reserved = Self::default();
        reserved.extend(note.into_iter().flat_map(|text| text.split(' ')));
        reserved
    }

    pub(crate) fn to_note(&self) -> Option<String> {
        let bytes: usize = self.0.keys().map(|name| name.len() + 1).sum();
        match bytes {
            0 => None,
            1..=MAX_NOTE_BYTES => Some(self.0.keys().join(" ")),
            _ => Some(EVERY_NAME.to_owned()),
        }
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name) || self.0.contains_key(EVERY_NAME)
    }

    pub(super) fn extend<'a>(&mut self, names: impl IntoIterator<Item = &'a str>) {
        let entries = names.into_iter().map(|name| (name.to_owned(), None));
        self.0.extend(entries);
    }

    /// Frees the names whose deletion is in the version that every shard has confirmed. Returns whether there were any.
    pub(crate) fn release(&mut self, current: u64, confirmed: Option<u64>) -> bool {
        let before = self.0.len();
        self.0
            .retain(|_, version| Some(*version.get_or_insert(current)) > confirmed);
        self.0.len() < before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_deletion_needs_its_own_confirmation() {
        let mut reserved = ReservedNames::from_note(Some(&"a b".to_owned()));
        assert!(!reserved.release(0, None));
        reserved.extend(["b"]);
        assert!(reserved.release(3, Some(2)));
        assert_eq!(reserved.to_note().as_deref(), Some("b"));
        assert!(reserved.release(4, Some(3)));
        assert_eq!(reserved.to_note(), None);
    }

    #[test]
    fn a_successor_reserves_at_least_the_same_names() {
        for (count, reserves_others) in [(0, false), (100, false), (20_000, true)] {
            let names = Vec::from_iter((0..count).map(|number| format!("topic-{number}")));
            let mut reserved = ReservedNames::default();
            reserved.extend(names.iter().map(String::as_str));
            assert!(!reserved.contains("other"));
            let mut inherited = ReservedNames::from_note(reserved.to_note().as_ref());
            assert!(names.iter().all(|name| inherited.contains(name)));
            assert_eq!(inherited.contains("other"), reserves_others);
            inherited.release(0, Some(0));
            assert_eq!(inherited.to_note(), None);
        }
    }
}
