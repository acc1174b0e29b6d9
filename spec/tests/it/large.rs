//! Runs that are too slow for the default test suite: counts, verdicts and digests are pinned.
//!
//! `cargo test --release -p fencepost-spec-tests --test it large::default -- --ignored` takes minutes. `large::nightly` takes
//! 10 minutes and 11 GB.

use super::search::{broken, search};
use fencepost_spec::scenario::{CATALOGUE, Entry, Profile};
use fencepost_spec::system::System;
use std::fmt::Write;

/// The default scenarios that the catalogue test omits because of their size.
pub(crate) const DEFAULT: [&str; 9] = [
    "markers",
    "election",
    "re-election",
    "reader-fail-over",
    "mix",
    "uncommitted-load",
    "uncommitted-add",
    "lost-fence",
    "late-load",
];

fn table(entries: impl Iterator<Item = &'static Entry>) -> String {
    let mut table = String::new();
    for entry in entries {
        for (set, expected) in &entry.runs {
            let world = System::of(entry, *set);
            let outcome = search(&world);
            assert!(outcome.incomplete.is_none());
            let expected: Vec<_> = expected.iter().map(|id| id.name()).collect();
            assert_eq!(broken(&outcome), expected, "{} {}", entry.name, set.name());
            writeln!(
                table,
                "{:<26}{:<8}{:>9} distinct {:>10} generated {:>3} levels  {}",
                entry.name,
                set.name(),
                outcome.distinct,
                outcome.generated,
                outcome.depth,
                outcome.digest,
            )
            .expect("writing to a String cannot fail");
        }
    }
    table
}

#[test]
#[ignore = "minutes"]
fn default_runs_are_pinned() {
    let large = CATALOGUE
        .iter()
        .filter(|e| DEFAULT.contains(&e.name.as_str()));
    insta::assert_snapshot!(table(large));
}

/// One snapshot per scenario, so that a changed result is written before the next search starts.
#[test]
#[ignore = "10 minutes"]
fn nightly_runs_are_pinned() {
    let nightly = CATALOGUE.iter().filter(|e| e.profile == Profile::Nightly);
    for entry in nightly {
        insta::assert_snapshot!(
            format!("nightly_{}", entry.name),
            table([entry].into_iter())
        );
    }
}
