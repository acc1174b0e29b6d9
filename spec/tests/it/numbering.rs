//! Verdicts do not depend on how producer IDs, transactional IDs, partitions or producers are numbered.

use crate::search::{broken, search};
use fencepost_search::Fingerprint;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::System;
use fencepost_spec_models::scenarios::named;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::cell::Cell;
use std::collections::HashSet;

/// A scenario with two producers, up to numbering.
#[derive(Clone, Copy, Debug)]
struct Shape {
    rules: RuleSet,
    fault: &'static str,
    /// The partition that the second producer writes to; the first writes to partition 0.
    partition: u8,
    /// The epoch at which their transactional ID is logged initially, if it is.
    epoch: Option<i16>,
}

#[derive(Clone, Copy, Debug)]
struct Numbering {
    producer_id: u8,
    next_producer_id: u8,
    transactional_id: u8,
    swap_partitions: bool,
    swap_producers: bool,
}

/// Numeric order and order of issue agree.
const ASCENDING: Numbering = Numbering {
    producer_id: 2,
    next_producer_id: 3,
    transactional_id: 0,
    swap_partitions: false,
    swap_producers: false,
};

fn violations(shape: Shape, numbering: Numbering) -> Vec<String> {
    let Numbering {
        producer_id,
        next_producer_id,
        ..
    } = numbering;
    // Only transactional ID 0 can be logged initially.
    let (id, start) = match shape.epoch {
        Some(epoch) => (
            0,
            format!("id 0 at {producer_id}/{epoch}, next producer id {next_producer_id}"),
        ),
        None => (numbering.transactional_id, "fresh".to_owned()),
    };
    let mut partitions = [0, shape.partition].map(|p| p ^ u8::from(numbering.swap_partitions));
    if numbering.swap_producers {
        partitions.reverse();
    }
    let ([p, q], fault) = (partitions, shape.fault);
    let text = format!(
        "P: id {id}, send p{p};Q: id {id}, send p{q};start: {start};faults: {fault};answers: at once"
    );
    let entry = named(&text).unwrap_or_else(|error| panic!("{text}: {error}"));
    let outcome = search(&System::of(&entry, shape.rules));
    assert_eq!(outcome.incomplete, None);
    broken(&outcome)
}

prop_compose! {
    fn shapes()(
        rules in select(vec![RuleSet::Tv1, RuleSet::Tv2]),
        fault in select(vec!["none", "timer", "id-expiry", "operator-marker", "leaderless-partition", "producer-crash"]),
        partition in 0..2_u8,
        epoch in select(vec![None, Some(0), Some(32764), Some(32765)]),
    ) -> Shape {
        Shape { rules, fault, partition, epoch }
    }
}

prop_compose! {
    fn numberings()(
        producer_id in any::<u8>(),
        gap in 1..=240_u8,
        transactional_id in 0..2_u8,
        swap_partitions in any::<bool>(),
        swap_producers in any::<bool>(),
    ) -> Numbering {
        let next_producer_id = producer_id.wrapping_add(gap);
        Numbering { producer_id, next_producer_id, transactional_id, swap_partitions, swap_producers }
    }
}

#[test]
fn verdicts_do_not_depend_on_numbering() {
    let config = Config {
        cases: 32,
        max_shrink_iters: 16,
        failure_persistence: None,
        ..Config::default()
    };
    let mut runner =
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let violating = Cell::new(0);
    let result = runner.run(&(shapes(), numberings()), |(shape, numbering)| {
        let expected = violations(shape, ASCENDING);
        violating.set(violating.get() + u32::from(!expected.is_empty()));
        prop_assert_eq!(violations(shape, numbering), expected);
        Ok(())
    });
    result.unwrap_or_else(|error| panic!("{error}"));
    assert!((1..32).contains(&violating.get()), "both verdicts occur");
}

/// By default the second coordinator's block starts at 17: below the logged ID, or on it.
#[test]
fn rotation_after_an_election_is_not_a_fencing_violation() {
    let shape = Shape {
        rules: RuleSet::Tv2,
        fault: "election",
        partition: 0,
        epoch: Some(32765),
    };
    let expected = violations(shape, ASCENDING);
    assert!(!expected.contains(&"S5".to_owned()), "{expected:?}");
    for (producer_id, next_producer_id) in [(42, 73), (17, 33)] {
        let numbering = Numbering {
            producer_id,
            next_producer_id,
            ..ASCENDING
        };
        assert_eq!(violations(shape, numbering), expected, "{numbering:?}");
    }
}

/// Each retry of a rotation at a deposed coordinator allocates a producer ID, which the log rejects.
#[test]
fn a_deposed_coordinator_stays_within_its_block_of_producer_ids() {
    let text = "P: id 0, 2 transactions, send p0;brokers: 2;start: id 0 at 42/32764, next producer id 73;\
                faults: election 2;answers: at once";
    let entry = named(text).expect("a valid scenario");
    let world = System::of(&entry, RuleSet::Tv2);
    let mut waiting = vec![world.initial()];
    let mut seen = HashSet::new();
    let mut most = 0;
    while let Some(state) = waiting.pop() {
        most = most.max(state.world.coordinators[0].next_producer_id.0 - 73);
        assert!(most <= 8, "the next IDs are not reserved for this broker");
        let successors = world.enabled(&state).into_iter().map(|(_, next)| next);
        waiting.extend(successors.filter(|next| seen.insert(Fingerprint::of(next))));
    }
    assert_eq!(
        most, 5,
        "four rejected rotations, and one after re-election"
    );
}
