//! Text forms are equivalent to the built-in definitions: scenarios as files, and mutants as rule settings.

use super::search::checks;
use fencepost_search::{Options, run_bfs};
use fencepost_spec::scenario::{CATALOGUE, Entry, RuleSet, find};
use fencepost_spec::system::{Fault, System};
use fencepost_spec_models::mutants;
use fencepost_spec_models::scenarios::named;

/// The state limit that keeps this test fast.
const QUICK: u64 = 1_000;

/// The counts and digest of a run; `None` if it exceeds the state limit.
fn counted(world: &System) -> Option<(u64, u64, u32, String)> {
    let options = Options {
        threads: 2,
        max_states: Some(QUICK),
        ..Options::default()
    };
    let found = run_bfs(world, &checks(), &options);
    let digest = found.digest.to_string();
    found
        .incomplete
        .is_none()
        .then_some((found.distinct, found.generated, found.depth, digest))
}

fn world(entry: &Entry, set: RuleSet) -> System {
    System::of(entry, set)
}

#[test]
fn a_scenario_read_from_its_file_has_the_same_states() {
    let mut quick = 0;
    for entry in CATALOGUE.iter() {
        let file = named(&entry.file()).unwrap_or_else(|error| panic!("{}: {error}", entry.name));
        // A crowd never finishes within the limit, and takes long to reach it.
        if entry.name.starts_with("crowd") {
            continue;
        }
        for (set, _) in &entry.runs {
            let built_in = counted(&world(entry, *set));
            if built_in.is_some() {
                assert_eq!(
                    counted(&world(&file, *set)),
                    built_in,
                    "{} {}",
                    entry.name,
                    set.name()
                );
                quick += 1;
            }
        }
    }
    assert!(quick > 10, "{quick}");
}

#[test]
fn a_mutant_written_as_rules_has_the_same_states() {
    for (id, scenario, set) in [
        ("M01a", "timer-once", RuleSet::Tv2),
        ("M08", "timer-once", RuleSet::Tv1),
        ("M16b", "timer-once", RuleSet::Tv1),
    ] {
        let mutant = mutants::find(id).unwrap_or_else(|| panic!("no mutant {id}"));
        let entry = find(scenario).unwrap_or_else(|| panic!("no scenario {scenario}"));
        let right = entry.protocol_rules(set);
        let mut edited = right.clone();
        mutant.apply(&mut edited);
        let by_hand = entry.with_settings(&right.settings_to(&edited));
        let mutated = System::new(entry.scenario(set), edited);
        let counts = counted(&mutated);
        assert!(counts.is_some(), "{id} is not quick");
        assert_eq!(counted(&world(&by_hand, set)), counts, "{id}");
    }
}

#[test]
fn a_byte_order_mark_is_ignored() {
    let word = |text| named(text).expect(text).word().to_owned();
    assert_eq!(word("\u{feff}P: send p0\r\n"), word("P: send p0"));
}

#[test]
fn the_manual_lists_every_fault() {
    let page = include_str!("../../../docs/reference/file-formats.md");
    for fault in Fault::ALL {
        assert!(page.contains(&format!("`{}`", fault.name())), "{fault:?}");
    }
}
