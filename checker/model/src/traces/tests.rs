//! Every violation that the spec reports has a harm. The two are derived separately, so each checks the other.

use super::{Cause, Trace, from_choices, key_steps, replay, text};
use crate::model::{MUTANTS, Model, SCENARIOS, Target};
use crate::{builtin_traces, wrap};
use fencepost_search::Random;
use fencepost_spec::properties::{Id, PROPERTIES};
use std::collections::BTreeSet;

const MAX_STEPS: usize = 90;

/// Random runs, each up to its first violation of a property that no earlier one has violated.
fn violating_walks<M: Model>(model: &M, walks: u64) -> Vec<(Id, Vec<usize>)> {
    let (mut found, mut seen) = (Vec::new(), 0);
    for seed in 0..walks {
        let mut random = Random::from_seed(seed);
        let (mut state, mut choices) = (model.init_states().remove(0), Vec::new());
        while choices.len() < MAX_STEPS {
            let mut successors = model.successors(&state);
            let violated = match successors.is_empty() {
                true => model.final_violations(&state),
                false => model.violations(&state),
            };
            found.extend(Id::in_mask(violated & !seen).map(|id| (id, choices.clone())));
            seen |= violated;
            if successors.is_empty() {
                break;
            }
            let mut choice = random.below(successors.len()).expect("a successor");
            // Otherwise every fault would come before the first transaction.
            for _ in 0..3 {
                if M::faults_left(&successors[choice].1) < M::faults_left(&state) {
                    choice = random.below(successors.len()).expect("a successor");
                }
            }
            choices.push(choice);
            state = successors.swap_remove(choice).1;
        }
    }
    found
}

/// Random runs of the mutants and of the scenarios with known violations, each with the property that it violates.
pub(crate) fn random_counterexamples(is_wanted: fn(&Target) -> bool) -> Vec<(Id, Trace)> {
    let mut targets = Vec::new();
    for mutant in MUTANTS.iter() {
        targets.extend(
            mutant
                .plans
                .first()
                .map(|plan| plan.target(mutant).expect(mutant.id)),
        );
    }
    for scenario in SCENARIOS.iter() {
        let runs = scenario
            .rule_sets()
            .map(|rules| Target::new(scenario.clone(), rules));
        targets.extend(runs.filter(|target| !target.known_violations().is_empty()));
    }
    let mut found = Vec::new();
    for target in targets.into_iter().filter(is_wanted) {
        // The other models have few targets, and need more walks to meet a violation.
        let walks = if target.entry().is_some() { 2 } else { 12 };
        for (id, choices) in violating_walks(&target.model(), walks) {
            let trace = from_choices(&target, &choices, Some(id)).expect("a run of the model");
            found.push((id, trace));
        }
    }
    found
}

#[test]
#[ignore = "long"]
fn every_violation_in_a_random_run_has_a_harm() {
    let (mut unexplained, mut models) = (String::new(), BTreeSet::new());
    for (id, trace) in random_counterexamples(|_| true) {
        let run = replay(&trace).expect("it replays").execution;
        models.insert(trace.target.scenario.kind.name());
        if run.harm(id).is_none_or(|harm| harm.marks.is_empty()) {
            let (title, steps) = (trace.target.title(), text::brief(&run, Some(id)));
            unexplained += &format!("{id:?} in {title}:\n{steps}");
        }
    }
    assert!(unexplained.is_empty(), "{unexplained}");
    assert_eq!(
        models,
        SCENARIOS
            .iter()
            .map(|scenario| scenario.kind.name())
            .collect()
    );
}

#[test]
fn every_saved_counterexample_has_its_faults_and_its_harm_within_80_columns() {
    let mut explained = BTreeSet::new();
    for name in builtin_traces::names() {
        let trace = Trace::read(name.as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        for id in BTreeSet::from_iter(run.violated.iter().copied().chain(trace.violates())) {
            assert!(run.harm(id).is_some(), "{name}: {id:?}");
            let shown = key_steps(&run, Some(id));
            assert!(
                (0..run.steps.len()).all(|at| shown.contains(&at) || !run.steps[at].is_fault),
                "{name}"
            );
            let text = text::brief(&run, Some(id)) + &text::harm(&run, id);
            assert!(
                text.lines().all(|line| line.len() <= wrap::COLUMNS),
                "{text}"
            );
            explained.insert(id);
        }
    }
    assert_eq!(explained, PROPERTIES.iter().map(|row| row.id).collect());
}

#[test]
fn a_violation_inside_a_broker_is_followed_until_an_application_notices() {
    let trace = Trace::read("S9_m35a_storage_tv1.trace".as_ref()).expect("a built-in trace");
    let run = replay(&trace).expect("it replays").execution;
    let harm = run.harm(Id::S9).expect("a harm");
    let consequence = harm.consequence.as_deref().expect("a consequence");
    assert!(consequence.contains("more step"), "{consequence}");
}

#[test]
fn the_harm_names_the_records_and_the_chart_follows_their_transaction() {
    for (name, harm, shown, omitted) in [
        (
            "S1_leaderless_tv2.trace",
            "P's first transaction was acknowledged, but its record at offset 0 of p0 is aborted",
            "commitTransaction() returns",
            "InitProducerId",
        ),
        (
            "S2_m36d_reader_tv2.trace",
            "would now receive the record at offset 0 of p0",
            "offset 0: record",
            "InitProducerId",
        ),
        (
            "S6_m25_rebalance_tv2.trace",
            "twice, at offsets 0 and 2 of p0",
            "Q: OK, committed offset 0",
            "InitProducerId",
        ),
    ] {
        let trace = Trace::read(name.as_ref()).expect("a built-in trace");
        let run = replay(&trace).expect("it replays").execution;
        let found = &run.harm(trace.violates().expect(name)).expect(name).text;
        assert!(found.contains(harm), "{found}");
        let steps = text::brief(&run, trace.violates());
        assert!(steps.contains(shown) && !steps.contains(omitted), "{steps}");
    }
}

#[test]
fn a_response_that_a_fault_discards_is_not_drawn_as_received() {
    let defects = crate::names::defects("reused-sequence").expect("a defect");
    let run = replay(&defects[0].trace().expect("a trace")).expect("a replay");
    let steps = text::brief(&run.execution, None);
    assert!(steps.contains("p0 -> P: OK (not received)"), "{steps}");
}

#[test]
fn every_mutant_and_known_violation_has_its_mechanism() {
    let mut missing = BTreeSet::new();
    for mutant in MUTANTS
        .iter()
        .filter(|mutant| Cause::from(*mutant).mechanism.is_none())
    {
        missing.insert(mutant.id.to_owned());
    }
    for scenario in SCENARIOS.iter() {
        for target in scenario
            .rule_sets()
            .map(|rules| Target::new(scenario.clone(), rules))
        {
            let is_explained =
                |id| Cause::known(&target, id).is_some_and(|cause| cause.mechanism.is_some());
            if !target.known_violations().into_iter().all(is_explained) {
                missing.insert(target.title());
            }
        }
    }
    assert!(missing.is_empty(), "mechanisms.txt lacks {missing:?}");
}
