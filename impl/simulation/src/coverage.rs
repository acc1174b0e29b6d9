//! What runs have reached, out of what they could have.

use std::collections::BTreeMap;
use std::ops::AddAssign;

use kafka_protocol::messages::ApiKey;
use serde::Serialize;

/// The API versions, journal entry types, faults and behaviours that one or more runs reached. A property says nothing about
/// code that no run reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Whether each version that the broker advertises has had a response.
    api_versions: BTreeMap<(i16, i16), bool>,
    items: BTreeMap<(Category, &'static str), bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Category {
    JournalEntry,
    Fault,
    Behaviour,
}

/// One side of a [`Coverage`], by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct CoverageItems {
    /// The versions of each API.
    pub api_versions: BTreeMap<String, Vec<i16>>,
    /// Types of journal entries.
    pub journal_entries: Vec<&'static str>,
    /// Kinds of faults.
    pub faults: Vec<&'static str>,
    /// Broker behaviours that a property is about, such as the expiry of an offset.
    pub behaviours: Vec<&'static str>,
}

impl Coverage {
    /// What occurred at least once.
    #[must_use]
    pub fn reached(&self) -> CoverageItems {
        self.select(true)
    }

    /// What could have occurred and did not.
    #[must_use]
    pub fn missed(&self) -> CoverageItems {
        self.select(false)
    }

    fn select(&self, is_reached: bool) -> CoverageItems {
        let mut selected = CoverageItems::default();
        for ((key, version), _) in self.api_versions.iter().filter(|it| *it.1 == is_reached) {
            let name =
                ApiKey::try_from(*key).map_or_else(|()| key.to_string(), |it| format!("{it:?}"));
            selected
                .api_versions
                .entry(name)
                .or_default()
                .push(*version);
        }
        for ((category, name), _) in self.items.iter().filter(|it| *it.1 == is_reached) {
            match category {
                Category::JournalEntry => selected.journal_entries.push(name),
                Category::Fault => selected.faults.push(name),
                Category::Behaviour => selected.behaviours.push(name),
            }
        }
        selected
    }

    pub(crate) fn expect(&mut self, category: Category, names: &[&'static str]) {
        for name in names {
            self.items.entry((category, name)).or_default();
        }
    }

    pub(crate) fn reach(&mut self, category: Category, name: &'static str) {
        self.items.insert((category, name), true);
    }

    pub(crate) fn expect_version(&mut self, key: i16, version: i16) {
        self.api_versions.entry((key, version)).or_default();
    }

    pub(crate) fn reach_version(&mut self, key: i16, version: i16) {
        self.api_versions.insert((key, version), true);
    }
}

impl AddAssign for Coverage {
    fn add_assign(&mut self, other: Self) {
        for (version, is_reached) in other.api_versions {
            *self.api_versions.entry(version).or_default() |= is_reached;
        }
        for (item, is_reached) in other.items {
            *self.items.entry(item).or_default() |= is_reached;
        }
    }
}
