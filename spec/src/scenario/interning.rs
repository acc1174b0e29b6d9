//! Converts an owned [`Definition`] to an [`Entry`], whose public fields are `&'static`.
//!
//! Entries are interned for the life of the process, once per distinct scenario. No other module extends the lifetime of
//! a user's input.

use super::entry::{Build, Definition, Entry, Profile};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

static ENTRIES: Mutex<BTreeMap<&str, &Entry>> = Mutex::new(BTreeMap::new());

impl Definition {
    /// The entry with its key.
    pub fn intern(self) -> &'static Entry {
        let mut entries = ENTRIES.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(entry) = entries.get(self.key.as_str()) {
            return entry;
        }
        let entry: &Entry = Box::leak(Box::new(self.into_entry(Profile::Named, Build::Defined)));
        entries.entry(entry.word()).or_insert(entry)
    }

    pub(super) fn into_entry(self, profile: Profile, build: fn(&'static Self) -> Build) -> Entry {
        let definition: &Self = Box::leak(Box::new(self));
        let runs = definition.runs.iter().map(|(set, ids)| (*set, &ids[..]));
        Entry {
            name: &definition.name,
            description: &definition.description,
            profile,
            runs: Vec::from_iter(runs).leak(),
            build: build(definition),
        }
    }
}
