//! The models of earlier releases are adapters of `System`, and search the same states.

use fencepost_search::{Checks, Options, SearchModel, run_bfs};
use fencepost_spec::extended::ExtendedWorld;
use fencepost_spec::scenario::{RuleSet, named};
use fencepost_spec::system::System;
use fencepost_spec::world::World;

/// The counts, the digest and the violated properties.
fn summary<M: SearchModel + 'static>(model: &M) -> String {
    let checks = Checks::of_model(model).expect("there are fewer than 64 properties");
    let found = run_bfs(model, &checks, &Options::default());
    let violated = Vec::from_iter(found.violations.iter().map(|it| &it.name));
    let counts = (found.distinct, found.generated, found.depth);
    format!("{counts:?} {} {violated:?}", found.digest)
}

#[test]
fn the_released_models_reach_the_states_of_the_system() {
    for (text, has_variations) in [
        ("rotation", false),
        (
            "like: rotation;rule: overflow.retry_by_prev_producer_id=off",
            false,
        ),
        ("P: send p0;faults: timer, paused-handler", true),
    ] {
        let entry = named(text).expect("a scenario");
        let rules = RuleSet::Tv2;
        let expected = summary(&System::of(entry, rules));
        assert_eq!(
            summary(&ExtendedWorld::new(entry, rules)),
            expected,
            "{text}"
        );
        if !has_variations {
            let world = World::new(entry.scenario(rules), entry.rules(rules));
            assert_eq!(summary(&world), expected, "{text}");
        }
    }
}
