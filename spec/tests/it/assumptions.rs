//! Each clause of an assumption has a scenario whose verdict needs it. A mutant lifts only the whole assumption.

use super::patched::broken_with;
use super::search::{broken, search, world};
use fencepost_spec::actors::coordinator::Role;
use fencepost_spec::message::Message;
use fencepost_spec::scenario::RuleSet::Tv1;
use fencepost_spec::system::{Action, State, System};

type Clause = fn(&State) -> bool;

/// What keeps the state of a sole producer from expiring, each with a scenario.
const PREVENTS_EXPIRY: [(Clause, &str); 5] = [
    (
        |state| {
            state
                .network
                .iter()
                .any(|message| matches!(message, Message::Produce(_)))
        },
        "P: no id, send p0;faults: resent-batch",
    ),
    (
        |state| !state.producers[0].in_flight.is_empty(),
        "P: no id, send p0;faults: resent-batch",
    ),
    (
        |state| !state.partitions[0].parked.is_empty(),
        "P: send p0, 2 transactions;faults: resent-batch;rule: repair.sequence_follows_state=on;answers: at once",
    ),
    (
        |state| {
            state.network.iter().any(|message| matches!(message, Message::WriteTxnMarkers(marker) if marker.coordinator_epoch != state.log.epoch))
        },
        "P: send p0, 2 transactions;faults: coordinator-crash;answers: at once",
    ),
    (
        |state| {
            state
                .coordinators
                .iter()
                .any(|broker| broker.role != Role::Follower && broker.epoch != state.log.epoch)
        },
        "P: send p0, 2 transactions;faults: election;answers: at once",
    ),
];

#[test]
fn each_reason_to_keep_producer_state_prevents_a_violation() {
    let mut unneeded = Vec::new();
    for (lifted, (_, scenario)) in PREVENTS_EXPIRY.into_iter().enumerate() {
        let text = format!("{scenario};faults: producer-eviction");
        assert_eq!(broken(&search(&world(&text, Tv1))), [""; 0], "{text}");
        let step = move |world: &System, state: &State, action| {
            let mut others = PREVENTS_EXPIRY
                .iter()
                .enumerate()
                .filter(|(at, _)| *at != lifted);
            let must_wait =
                matches!(action, Action::Evict(..)) && others.any(|(_, (clause, _))| clause(state));
            world.take(state, &action).filter(|_| !must_wait)
        };
        let unrestricted = world(
            &format!("{text};rule: storage.evict_only_when_quiet=off"),
            Tv1,
        );
        unneeded.extend(
            broken_with(unrestricted, Box::new(step))
                .is_empty()
                .then_some(lifted),
        );
    }
    assert_eq!(unneeded, [0; 0]);
}
