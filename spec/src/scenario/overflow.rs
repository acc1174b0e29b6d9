//! The scenarios in which a counter overflows.
//!
//! A few are written for that purpose, but they lack most faults and requests. So each small default scenario also has a
//! *variant*, such as `zombie-overflow`, that starts at the last epoch. Without a transactional ID, it starts at the last sequence.

use super::catalogue::CATALOGUE;
use super::entry::{Entry, Profile, RuleSet};
use super::seed::Seed;
use crate::protocol::property_id::Id::{self, *};
use std::sync::LazyLock;

const SUFFIX: &str = "-overflow";

/// The largest default scenarios. Their variants would double the time of `check`.
const LARGE: [&str; 18] = [
    "retry",
    "markers",
    "election",
    "re-election",
    "inputs-continue",
    "static-member",
    "offsets-restart",
    "reader-fail-over",
    "mix",
    "abandoned",
    "uncommitted-load",
    "uncommitted-add",
    "lost-fence",
    "late-load",
    "reader-interleaved",
    "poll-rebalance",
    "offsets-two-writers",
    "librdkafka-reuse",
];

/// The variants. They belong to the default profile.
pub fn variants() -> &'static [Entry] {
    static VARIANTS: LazyLock<Vec<Entry>> = LazyLock::new(|| {
        let has_variant = |entry: &&Entry| {
            entry.profile == Profile::Default
                && !is_seeded(entry)
                && !LARGE.contains(&entry.name.as_str())
        };
        CATALOGUE.iter().filter(has_variant).map(variant).collect()
    });
    &VARIANTS
}

/// The variants, and the scenarios of the catalogue that start near an overflow.
#[inline]
pub fn all() -> impl Iterator<Item = &'static Entry> {
    let written = CATALOGUE.iter().filter(|entry| is_seeded(entry));
    variants().iter().chain(written)
}

/// Whether this word of a command line stands for [`all`].
pub fn is_selected_by(word: &str) -> bool {
    word.eq_ignore_ascii_case("overflow")
}

/// The name of the scenario from which the variant with this name is derived. Any other name is returned as it is.
pub fn original(name: &str) -> &str {
    match name.strip_suffix(SUFFIX) {
        Some(original) if variants().iter().any(|variant| variant.name == name) => original,
        _ => name,
    }
}

fn is_seeded(entry: &Entry) -> bool {
    entry.scenario.seed != Seed::Fresh
}

fn variant(original: &Entry) -> Entry {
    let (seed, counter) = if original.scenario.ids == 0 {
        (Seed::LAST_SEQUENCE, "sequence")
    } else {
        (Seed::LAST_EPOCH, "epoch")
    };
    let mut variant = original.clone();
    variant.name += SUFFIX;
    variant.description += &format!(" It starts at the last {counter}.");
    variant.scenario.seed = seed;
    for (rules, known) in &mut variant.runs {
        if let Some(changed) = changed_violations(&original.name, *rules) {
            *known = changed.to_vec();
        }
    }
    variant.into_built_in(Profile::Default)
}

/// A variant's known violations, where they differ from the original's.
fn changed_violations(original: &str, rules: RuleSet) -> Option<&'static [Id]> {
    match (original, rules) {
        // A deposed coordinator whose completion has failed does not know the new producer ID.
        ("eviction" | "offsets-only", RuleSet::Tv2) => Some(&[S7]),
        // The next transaction has another producer ID, so its marker cannot end the one that was left open.
        ("leaderless", RuleSet::Tv2) => Some(&[S1, L1]),
        ("compaction-replica", RuleSet::Tv2) => Some(&[S10, L1]),
        ("stale-coordinator", RuleSet::Tv1) => Some(&[S7, L1]),
        // Their violations of S7 need two instances with the same producer ID.
        ("two-phase", _) => Some(&[S16]),
        ("late-bump", _) => Some(&[]),
        _ => None,
    }
}
