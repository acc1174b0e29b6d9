use super::*;
use std::collections::BTreeSet;

#[test]
fn every_pair_of_faults_has_its_scenarios() {
    let faults = Fault::ALL.len();
    assert_eq!(Faults::every().subsets(2).len(), faults * (faults - 1) / 2);
    for faults in singles_and_pairs() {
        let name = faults.to_string();
        assert_eq!(Faults::parse(&name), Some(faults));
        assert!(!named(&name).is_empty(), "{name}");
        for entry in named(&name) {
            let found: Vec<_> = named(&entry.name).into_iter().map(|it| it.name).collect();
            assert_eq!(found, [entry.name]);
        }
    }
}

#[test]
fn larger_fault_combinations_are_built_on_demand() {
    let three = named("two.timer.producer-eviction.election");
    let names: Vec<_> = three.into_iter().map(|it| it.name).collect();
    assert_eq!(names, ["two.timer.election.producer-eviction"]);
    assert!(named("timer.timer").is_empty() && named("two").is_empty());
}

/// Every run that has been searched.
fn searched() -> impl Iterator<Item = (FaultCombination, RuleSet, &'static found::Found)> {
    scenarios().flat_map(|entry| {
        let combination =
            FaultCombination::of(&entry).expect("the scenario is a fault combination");
        entry.runs.into_iter().map(move |(rules, _)| {
            let found = found::recorded(combination, rules);
            (
                combination,
                rules,
                found.unwrap_or_else(|| panic!("{combination} {rules:?}")),
            )
        })
    })
}

#[test]
fn every_pair_has_a_recorded_result_and_every_violation_a_reason() {
    let place = |reason| reasons::REASONS.iter().position(|it| it == reason);
    let mut needed = BTreeSet::new();
    for (combination, rules, found) in searched() {
        for id in &found.breaks {
            assert!(
                reasons::cause(combination, rules, *id).is_some(),
                "{combination} {rules:?} {id:?}"
            );
            needed.extend(reasons::of(combination, rules, *id).map(|reason| (place(reason), *id)));
        }
    }
    for reason in reasons::REASONS {
        for id in reason.breaks {
            let is_needed = needed.contains(&(place(reason), *id));
            assert!(is_needed, "{}: {}", reason.description, id.name());
        }
    }
}

#[test]
fn every_fault_pair_interacts_or_has_a_reason_not_to() {
    for square in Square::grid() {
        let meet = !square.meets.is_empty();
        assert_ne!(meet, square.apart().is_some(), "{}", square.faults);
    }
}

#[test]
fn found_txt_round_trips() {
    let text = include_str!("found.txt");
    let table = found::parse(text).expect("a table");
    assert_eq!(found::print(&table), text);
    for wrong in ["timer nothing", "timer | nobody tv1", "timer | two tv1:S99"] {
        assert!(found::parse(wrong).is_none(), "{wrong}");
    }
}
