//! Where a consumer's fetches can start and end, and what a group member processes.

use super::search::world;
use fencepost_spec::actors::consumer::Consumer;
use fencepost_spec::actors::partition::{RecordKind, decided};
use fencepost_spec::scenario::RuleSet::Tv2;
use fencepost_spec::system::{State, System};
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use std::collections::{BTreeSet, HashSet};

fn reachable(system: &System) -> HashSet<State> {
    let mut pending = vec![system.initial()];
    let mut seen = HashSet::from([system.initial()]);
    while let Some(state) = pending.pop() {
        let successors = system.enabled(&state).into_iter().map(|(_, next)| next);
        pending.extend(successors.filter(|next| seen.insert(next.clone())));
    }
    seen
}

/// The values of `view` for the first consumer, in all reachable states.
fn of_consumer<T: Ord>(scenario: &str, view: impl Fn(&State, &Consumer) -> Option<T>) -> Vec<T> {
    let states = reachable(&world(scenario, Tv2));
    let values = states
        .iter()
        .filter_map(|state| view(state, &state.consumers[0]));
    Vec::from_iter(BTreeSet::from_iter(values))
}

#[test]
fn a_fetch_can_start_at_every_offset_and_the_filter_spans_fetches() {
    let scenario = "P: send p0, send p0;reader: p0";
    let starts = of_consumer(scenario, |_, consumer| Some(consumer.fetch?.offset.0));
    assert_eq!(starts, [0, 1, 2, 3]);
    let inside_an_abort = of_consumer(scenario, |_, consumer| {
        (!consumer.filter.aborting.is_empty()).then_some(consumer.position.0)
    });
    assert_eq!(inside_an_abort, [1, 2]);
}

#[test]
fn only_a_seek_takes_a_consumer_past_the_last_stable_offset() {
    let beyond = |reader| {
        of_consumer(
            &format!("P: send p0, send p0;reader: {reader}"),
            |state, consumer| {
                let stable = state.partitions[0].last_stable_offset();
                (consumer.position > stable).then_some(consumer.position.0)
            },
        )
    };
    assert_eq!(beyond("p0"), [0; 0]);
    assert_eq!(beyond("p0, 1 seek"), [1, 2]);
}

#[test]
fn the_next_owner_continues_at_the_committed_offset() {
    let scenario = "P: id 0, fetch offset, poll p0, send p1, commit offset;\
        Q: id 1, fetch offset, poll p0, send p1, commit offset;\
        R: no id, send p0, send p0;faults: rebalance;answers: at once";
    let outputs = of_consumer(scenario, |state, _| {
        let log = &state.partitions[1].log;
        let data = log.iter().filter(|it| it.kind == RecordKind::Data);
        // The group may have a transaction's marker before p1 does.
        data.clone().try_for_each(|it| decided(log, it).map(drop))?;
        let committed = data.filter(|it| decided(log, it) == Some(Commit));
        let inputs = committed.map(|it| Some((it.ghost.ghost_reveal(0)?.0.0, it.payload.0)));
        inputs.collect::<Option<Vec<_>>>()
    });
    // Each pair is a member and the offset of its input.
    let expected: [&[_]; 4] = [&[], &[(0, 0)], &[(0, 0), (1, 1)], &[(1, 0)]];
    assert_eq!(outputs, expected);
}

#[test]
fn a_member_passes_aborted_input_and_processes_the_next_record() {
    let scenario = "P: fetch offset, poll p0, send p1, commit offset;\
        Q: id 1, 2 transactions, send p0;answers: at once";
    let processed = of_consumer(scenario, |state, _| {
        let (input, output) = (&state.partitions[0].log, state.partitions[1].log.first()?);
        Some((decided(input, &input[0])?, output.payload.0))
    });
    assert_eq!(
        BTreeSet::from_iter(processed),
        [(Commit, 0), (Abort, 2)].into()
    );
}
