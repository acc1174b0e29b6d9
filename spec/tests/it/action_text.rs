//! A line of a trace identifies its action.

use std::collections::{BTreeSet, HashSet};

use fencepost_search::{Checks, Observer, Options, run_bfs_observed};
use fencepost_spec::scenario::CATALOGUE;
use fencepost_spec::trace::Line;
use fencepost_spec::world::{Action, State, World};

/// The distinct actions of a search. Most are enabled in many states.
#[derive(Default)]
struct Actions(HashSet<Action>);

impl Observer<World> for Actions {
    fn fork(&self) -> Self {
        Self::default()
    }

    fn join(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    fn edge(&mut self, _: &World, _from: &State, action: &Action, _to: &State, _is_new: bool) {
        self.0.insert(*action);
    }
}

#[test]
fn every_action_round_trips_through_text() {
    let options = Options {
        max_states: Some(2_000),
        ..Options::default()
    };
    let mut verbs = BTreeSet::new();
    for entry in CATALOGUE {
        for (rules, _) in entry.runs {
            let world = World::new(entry.scenario(*rules), entry.rules(*rules));
            let (_, actions) =
                run_bfs_observed(&world, &Checks::none(), &options, Actions::default());
            for line in actions.0.iter().map(Line::from) {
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
    for entry in CATALOGUE {
        for (rules, _) in entry.runs {
            let world = World::new(entry.scenario(*rules), entry.rules(*rules));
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
