//! Generated conditions: the model that `find` searches agrees with a naive evaluator.

use super::condition_text::Formula;
use super::facts::FactGenerator;
use super::naive::{Observed, Transaction, all_paths, random_path};
use super::scenario_text::{for_all, nightly};
use crate::search::world;
use fencepost_search::{Checks, Fingerprint, Options, Random, run_bfs};
use fencepost_spec::condition::Condition;
use fencepost_spec::scenario::RuleSet::{Tv1, Tv2};
use fencepost_spec::system::System;
use fencepost_spec::types::ProducerIndex;
use fencepost_spec_models::query::QueryModel;
use stateright::Model;

/// A generated condition, compiled for a world.
struct Case {
    text: String,
    formula: Formula,
    /// The transactions that `it` may stand for.
    candidates: Vec<Transaction>,
    model: QueryModel<System>,
}

impl Case {
    fn generate(random: &mut Random, sample: &Observed<'_>, depth: usize) -> Result<Self, String> {
        let scenario = &sample.world.scenario;
        let workloads = (0..).map(ProducerIndex).zip(&scenario.workloads);
        let transactional = workloads.filter(|(_, it)| it.transactional_id.is_some());
        let transactions =
            transactional.flat_map(|(who, it)| (0..it.transactions).map(move |n| (who, n)));
        let mut candidates = Vec::from_iter(transactions);
        let mut facts = FactGenerator {
            random,
            scenario,
            transactions: &candidates,
            sample,
        };
        let formula = Formula::generate(&mut facts, depth);
        let text = formula.text(random);
        if !text
            .split([' ', '(', ')', ','])
            .any(|it| it == "it" || it == "its")
        {
            candidates = vec![(ProducerIndex(0), 0)];
        }
        let query: Condition = text.parse().map_err(|error| format!("`{text}`: {error}"))?;
        for printed in [format!("{query}"), format!("{query}")] {
            if printed.parse().as_ref() != Ok(&query) {
                return Err(format!("`{text}` prints as `{printed}`"));
            }
        }
        let model = QueryModel::new(sample.world.clone(), &query);
        Ok(Self {
            model: model.ok_or_else(|| format!("`{text}` does not apply"))?,
            text,
            formula,
            candidates,
        })
    }

    /// Compares the two after every step of a path.
    fn agrees_along(&self, run: &Observed<'_>) -> Result<(), String> {
        let mut state = self.model.init_states().remove(0);
        let expected = run.satisfies(&self.formula, &self.candidates);
        for (at, expected) in expected.into_iter().enumerate() {
            let action = run.path.actions.get(at);
            let holds = match action.is_none() && run.path.is_complete {
                true => self.model.holds_at_end(&state),
                false => self.model.holds(&state),
            };
            if holds != expected {
                let last = run.path.actions[..at].last();
                return Err(format!("`{}` is {holds} after {last:?}", self.text));
            }
            if let Some(action) = action {
                state = self
                    .model
                    .next_state(&state, *action)
                    .expect("the step is enabled");
            }
        }
        Ok(())
    }

    /// The length of the trace that a search finds.
    fn shortest(&self) -> Option<usize> {
        let checks = Checks::new(
            ["condition"],
            |model: &QueryModel<System>, state| u64::from(model.holds(state)),
            |model: &QueryModel<System>, state| u64::from(model.holds_at_end(state)),
        );
        let options = Options {
            threads: 1,
            ..Options::default()
        };
        let found = run_bfs(&self.model, &checks.expect("one condition"), &options);
        found.violations.first().map(|it| it.trace.actions.len())
    }
}

fn agree_on_random_paths(seed: u64, scenarios: u64) {
    for_all(seed, scenarios, |text| {
        // The naive evaluator sees only responses that travel over the network.
        let entry = text.with("answers: in steps").expect("a scenario");
        // Each scenario draws other conditions, but shrinking its producers keeps many of them.
        let faults = entry.scenario(Tv2).budgets;
        let mut random = Random::new(seed, Fingerprint::of(&faults).bits() as u64);
        for (set, _) in &entry.runs {
            let world = System::of(&entry, *set);
            let run = Observed::of(&world, random_path(&world, &mut random));
            for depth in [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2, 2, 3] {
                Case::generate(&mut random, &run, depth)?.agrees_along(&run)?;
            }
        }
        Ok(())
    });
}

fn agree_on_all_paths(seed: u64, conditions: u64) {
    let scenarios = [
        ("P: id 0, send p0", Tv1),
        ("P: id 0, commit offset", Tv2),
        ("P: id 0, send p0;faults: leaderless-partition 1", Tv2),
        (
            "P: id 0, send p0;faults: producer-crash 1;rule: log.timer_bumps_epoch=off",
            Tv1,
        ),
        ("P: no id, send p0;reader: p0;faults: broker-restart 1", Tv2),
    ];
    let (mut found, mut never) = (0, 0);
    for (number, (scenario, rules)) in (0..).zip(scenarios) {
        let world = world(scenario, rules);
        let paths = all_paths(&world, 20_000).unwrap_or_else(|| panic!("{scenario} is too large"));
        let runs = Vec::from_iter(paths.into_iter().map(|it| Observed::of(&world, it)));
        let mut random = Random::new(seed, number);
        for at in 0..conditions as usize {
            let case = Case::generate(&mut random, &runs[at % runs.len()], 1 + at % 3)
                .expect("a condition");
            let first = |run: &Observed<'_>| {
                run.satisfies(&case.formula, &case.candidates)
                    .iter()
                    .position(|it| *it)
            };
            let expected = runs.iter().filter_map(first).min();
            assert_eq!(case.shortest(), expected, "`{}` in '{scenario}'", case.text);
            found += u64::from(expected.is_some_and(|steps| steps > 0));
            never += u64::from(expected.is_none());
        }
    }
    assert!(found > conditions && never > conditions, "{found} {never}");
}

#[test]
fn conditions_have_the_naive_value_after_every_step() {
    agree_on_random_paths(98, 300);
}

#[test]
fn a_search_finds_the_shortest_of_all_paths() {
    agree_on_all_paths(98, 40);
}

#[test]
#[ignore = "takes minutes"]
fn many_conditions() {
    let (seed, cases) = nightly(20_000);
    agree_on_random_paths(seed, cases);
    agree_on_all_paths(seed, cases / 10);
}
