//! A successor computed in place equals a newly allocated one, including its hash.

use fencepost_search::{Checks, Fingerprint, Observer, Options, run_bfs_observed};
use fencepost_spec::scenario::{CATALOGUE, RuleSet};
use fencepost_spec::system::{Action, State, System};

/// Compares every step.
struct Compare;

impl Observer<System> for Compare {
    fn fork(&self) -> Self {
        Self
    }

    fn join(&mut self, Self: Self) {}

    fn edge(&mut self, world: &System, from: &State, action: &Action, to: &State, _is_new: bool) {
        let made = world.take(from, action);
        assert_eq!(made.as_ref(), Some(to), "{action:?}");
        assert_eq!(Fingerprint::of(&forgetful(to)), Fingerprint::of(to));
    }
}

/// The same state with its cached digests invalidated.
fn forgetful(state: &State) -> State {
    let mut state = state.clone();
    state.world.producers.iter_mut().for_each(|p| p.txn += 0);
    state
        .world
        .coordinators
        .iter_mut()
        .for_each(|c| c.epoch.0 += 0);
    state.world.log.epoch.0 += 0;
    state
        .world
        .partitions
        .iter_mut()
        .for_each(|p| p.log_end.0 += 0);
    state
        .world
        .group
        .iter_mut()
        .for_each(|g| g.generation.0 += 0);
    state
}

#[test]
fn in_place_stepping_matches_next_state_in_every_scenario() {
    for entry in CATALOGUE.iter() {
        // A crowd's states are large, and each has hundreds of successors.
        let max_states = if entry.name.starts_with("crowd") {
            50
        } else {
            2_000
        };
        let options = Options {
            max_states: Some(max_states),
            ..Options::default()
        };
        for rules in [RuleSet::Tv1, RuleSet::Tv2, RuleSet::Upgrade] {
            let world = System::of(entry, rules);
            let plain = fencepost_search::run_bfs(&world, &Checks::none(), &options);
            let checks = Checks::none()
                .stepping(|world: &System, from, action, to| world.take_into(from, &action, to));
            let (written, _) = run_bfs_observed(&world, &checks, &options, Compare);
            assert_eq!(
                (plain.distinct, plain.generated, plain.digest),
                (written.distinct, written.generated, written.digest),
                "{} {}",
                entry.name,
                rules.name()
            );
        }
    }
}
