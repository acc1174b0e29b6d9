//! Models on which stateright's own search gives wrong results.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use crate::graph::Graph;
use fencepost_search::models::TwoPhase;
use fencepost_search::{Checks, Options, Reason, Verdict, run_bfs};
use stateright::{Model, Property};

/// A ring of `states` states with a short cut: from 0 one can step to 1 or to the middle.
#[derive(Clone)]
struct Ring {
    states: u32,
    properties: Vec<Property<Ring>>,
    inside: u32,
}

impl Ring {
    fn new(properties: Vec<Property<Ring>>) -> Self {
        Self {
            states: 62,
            properties,
            inside: u32::MAX,
        }
    }
}

impl Model for Ring {
    type State = u32;
    type Action = u32;

    fn init_states(&self) -> Vec<u32> {
        vec![0]
    }

    fn actions(&self, state: &u32, actions: &mut Vec<u32>) {
        actions.push((state + 1) % self.states);
        if *state == 0 {
            actions.push(self.states / 2);
        }
    }

    fn next_state(&self, _: &u32, action: u32) -> Option<u32> {
        Some(action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        self.properties.clone()
    }

    fn within_boundary(&self, state: &u32) -> bool {
        *state < self.inside
    }
}

#[test]
fn a_later_violation_does_not_overwrite_the_shortest_counterexample() {
    // Violated after two steps via the short cut, and again after 30 and 31 steps around the ring.
    let ring = Ring::new(vec![Property::always("low", |ring: &Ring, state| {
        *state <= ring.states / 2
    })]);
    let checks = Checks::of_model(&ring).unwrap();
    for threads in [1, 2] {
        let options = Options {
            threads,
            ..Options::default()
        };
        let outcome = run_bfs(&ring, &checks, &options);
        assert_eq!(outcome.violation("low").unwrap().trace.states, [0, 31, 32]);
        assert_eq!(outcome.distinct, 62);
    }
}

#[test]
fn symmetry_reduction_works_in_breadth_first_search() {
    // Independently computed orbit counts. stateright's DFS finds 665 and 1,521 states, and its BFS does not reduce at
    // all.
    for (rms, orbits) in [(5, 314), (6, 553)] {
        let model = TwoPhase::new(rms);
        let checks = Checks::of_model(&model)
            .unwrap()
            .symmetry(|model, state| state.canonical(model));
        for threads in [1, 2] {
            let options = Options {
                threads,
                ..Options::default()
            };
            let outcome = run_bfs(&model, &checks, &options);
            assert_eq!(outcome.distinct, orbits);
            assert_eq!(outcome.verdict(), Verdict::Holds);
            assert_eq!(outcome.witnesses.len(), 2);
        }
    }
}

#[test]
fn the_time_limit_applies_to_a_single_threaded_search() {
    let model = TwoPhase::new(12);
    let options = Options {
        time_limit: Some(Duration::from_millis(300)),
        ..Options::default()
    };
    let started = Instant::now();
    let outcome = run_bfs(&model, &Checks::none(), &options);
    assert_eq!(outcome.verdict(), Verdict::Incomplete(Reason::TimeLimit));
    assert!(started.elapsed() < Duration::from_secs(2));
}

#[test]
fn decided_properties_do_not_end_the_search() {
    let ring = Ring::new(vec![Property::sometimes("two", |_, state| *state == 2)]);
    let outcome = run_bfs(
        &ring,
        &Checks::of_model(&ring).unwrap(),
        &Options::default(),
    );
    assert_eq!(outcome.distinct, 62);
    assert_eq!(outcome.witness("two").unwrap().trace.len(), 2);
    let ring = Ring::new(vec![Property::always("zero", |_, state| *state == 0)]);
    let outcome = run_bfs(
        &ring,
        &Checks::of_model(&ring).unwrap(),
        &Options::default(),
    );
    assert_eq!(outcome.distinct, 62);
}

#[test]
fn a_state_with_a_successor_outside_the_boundary_is_not_terminal() {
    let ring = Ring {
        inside: 10,
        ..Ring::new(Vec::new())
    };
    let checks = Checks::new(["has a successor"], |_, _| 0, |_, _| 1).unwrap();
    let outcome = run_bfs(&ring, &checks, &Options::default());
    assert_eq!((outcome.distinct, outcome.terminal), (10, 0));
    // 9 to 10, and the short cut to 31.
    assert_eq!(outcome.outside_boundary, 2);
    assert_eq!(outcome.verdict(), Verdict::Incomplete(Reason::Boundary));
}

#[test]
fn a_self_loop_counts_as_a_successor_but_a_disabled_action_does_not() {
    let graph = Graph {
        initial: vec![0],
        edges: vec![vec![Some(1), Some(2)], vec![Some(1)], vec![None]],
        bad: BTreeSet::new(),
        outside: BTreeSet::new(),
    };
    let outcome = run_bfs(&graph, &Checks::none(), &Options::default());
    assert_eq!(
        (outcome.distinct, outcome.terminal, outcome.generated),
        (3, 1, 4)
    );
}
