//! The catalogue: state counts are pinned, and each run violates exactly its expected properties.

use super::large;
use super::search::{broken, search};
use fencepost_spec::scenario::{CATALOGUE, Profile};
use fencepost_spec::system::System;
use std::collections::BTreeSet;
use std::fmt::Write;

#[test]
fn scenarios_have_unique_names_and_descriptions() {
    let names: BTreeSet<_> = CATALOGUE.iter().map(|e| &e.name).collect();
    assert_eq!(names.len(), CATALOGUE.len());
    assert!(CATALOGUE.iter().all(|e| e.description.ends_with('.')));
}

#[test]
fn counts_and_verdicts_are_pinned() {
    let mut table = String::new();
    let mut unexpected = Vec::new();
    for entry in CATALOGUE.iter() {
        if entry.profile != Profile::Default || large::DEFAULT.contains(&entry.name.as_str()) {
            continue;
        }
        for (set, expected) in &entry.runs {
            let world = System::of(entry, *set);
            let outcome = search(&world);
            let expected: Vec<_> = expected.iter().map(|id| id.name()).collect();
            if broken(&outcome) != expected {
                unexpected.push((&entry.name, set.name(), broken(&outcome)));
            }
            assert!(outcome.incomplete.is_none());
            writeln!(
                table,
                "{:<26}{:<8}{:>8} distinct {:>8} generated {:>3} levels {:>5} terminal  {}",
                entry.name,
                set.name(),
                outcome.distinct,
                outcome.generated,
                outcome.depth,
                outcome.terminal,
                if expected.is_empty() {
                    "holds".to_owned()
                } else {
                    expected.join(" ")
                },
            )
            .expect("writing to a String cannot fail");
        }
    }
    assert_eq!(unexpected, []);
    insta::assert_snapshot!(table);
}
