//! A line of a trace identifies its action.

use std::collections::{BTreeSet, HashSet, VecDeque};

use fencepost_search::Fingerprint;
use fencepost_spec::scenario::CATALOGUE;
use fencepost_spec::system::{Action, System};
use fencepost_spec::trace::Line;

/// The distinct actions of the first states in breadth-first order. The engine checks its limit only between rounds, one
/// of which takes over a gigabyte in `crowd-wide`.
fn first_actions(world: &System) -> HashSet<Action> {
    const STATES: usize = 2_000;
    const TRANSITIONS: usize = 100_000;
    let (mut actions, mut seen, mut transitions) = (HashSet::new(), HashSet::new(), 0);
    let mut queue = VecDeque::from([world.initial()]);
    while let Some(state) = queue.pop_front().filter(|_| transitions < TRANSITIONS) {
        for (action, next) in world.enabled(&state) {
            transitions += 1;
            actions.insert(action);
            if seen.len() < STATES && seen.insert(Fingerprint::of(&next)) {
                queue.push_back(next);
            }
        }
    }
    actions
}

#[test]
fn every_action_round_trips_through_text() {
    let mut verbs = BTreeSet::new();
    for entry in CATALOGUE.iter() {
        for (rules, _) in &entry.runs {
            let world = System::of(entry, *rules);
            for line in first_actions(&world).iter().map(Line::from) {
                let parsed = Line::read(&line.to_string(), 1, &world.scenario);
                assert_eq!(
                    parsed.unwrap_or_else(|error| panic!("{line}: {error}")),
                    line
                );
                verbs.insert(line.verb);
            }
        }
    }
    assert!(verbs.len() > 10, "{verbs:?}");
}

#[test]
fn actions_of_one_state_have_different_texts() {
    for entry in CATALOGUE.iter() {
        for (rules, _) in &entry.runs {
            let world = System::of(entry, *rules);
            let mut state = world.initial();
            // Always take the last action, because faults are listed after deliveries.
            for _ in 0..60 {
                let enabled = world.enabled(&state);
                let texts: BTreeSet<_> = enabled
                    .iter()
                    .map(|(a, _)| Line::from(a).to_string())
                    .collect();
                // For two unknown transactional IDs, an arbitrary client sends the same request.
                let actions: HashSet<_> = enabled.iter().map(|(a, _)| a).collect();
                assert_eq!(texts.len(), actions.len(), "{} {texts:?}", entry.name);
                match enabled.into_iter().next_back() {
                    Some((_, next)) => state = next,
                    None => break,
                }
            }
        }
    }
}
