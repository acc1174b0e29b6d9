//! Parses the markup of a run's drawing, and compares each step of it with the model's own state.

mod actors;
mod element;
mod others;

use crate::builtin_traces;
use crate::defects::Defect;
use crate::model::{self, AnyModel, AnyState, Model, Target};
use crate::search::search;
use crate::traces::tests::random_counterexamples;
use crate::traces::{Replay, Trace, key_steps, replay};
use actors::Oracle;
use element::{Element, Shown};
use fencepost_search::Options;
use fencepost_spec::properties::Id;
use std::collections::BTreeSet;

struct Drawn {
    trace: Trace,
    replay: Replay,
    drawing: Element,
}

impl Drawn {
    /// Draws a trace, and compares every step.
    fn compared(trace: Trace) -> Self {
        // A failed test shows this output, and so names the last trace.
        println!("{}", trace.file_stem());
        let (model, replay) = (trace.target.model(), replay(&trace).expect("it replays"));
        let drawing = Element::parse(&super::of_run(&model, &trace, &replay).into_string());
        let drawn = Self {
            trace,
            replay,
            drawing,
        };
        for (step, state) in drawn.replay.states.iter().enumerate() {
            let shown = Shown::at(&drawn.drawing, step);
            match (&model, state) {
                (AnyModel::Offsets(model), AnyState::Offsets(state)) => {
                    others::compare_offsets(&shown, model, state)
                }
                (AnyModel::ConsumerGroup(model), AnyState::ConsumerGroup(state)) => {
                    others::compare_consumer_group(&shown, model, state)
                }
                (_, AnyState::Connections(state)) => others::compare_connections(&shown, state),
                _ => Oracle::of(&model, state)
                    .expect("the protocol's actors")
                    .compare(&shown),
            }
            drawn.compare_marks(&model, &shown, step);
        }
        let alone = Element::parse(
            &super::of_last_state(&model, &drawn.trace, &drawn.replay).into_string(),
        );
        assert_eq!(
            String::from_iter(alone.children.iter().map(Element::text)),
            drawn.last().text()
        );
        drawn
    }

    fn compare_marks(&self, model: &AnyModel, shown: &Shown<'_>, step: usize) {
        let (run, state) = (&self.replay.execution, &self.replay.states[step]);
        let mut violated = BTreeSet::from_iter(Id::in_mask(model.violations(state)));
        if step == run.steps.len() {
            violated.extend(&run.violated);
        }
        if self.trace.loop_start().is_some_and(|start| step >= start) {
            violated.extend(self.trace.violates());
        }
        let flags = shown.all("flag");
        let marked = flags
            .iter()
            .filter_map(|flag| Id::parse(flag.attribute("data-property")?));
        assert_eq!(BTreeSet::from_iter(marked), violated, "step {step}");
        assert_eq!(
            shown.all("wrong").is_empty(),
            violated.is_empty(),
            "step {step}"
        );
        // A mark above the headings belongs to no part of the drawing.
        let mut unplaced = shown.all("applications")[0]
            .children
            .iter()
            .filter(|it| it.is("flag"));
        if step == run.steps.len() && run.invariants.is_empty() {
            assert_eq!(unplaced.find(|it| !it.is("aside")).map(Element::text), None);
        }
    }

    fn of_search(target: &Target, property: Id) -> Self {
        let options = Options {
            threads: 1,
            stop_when: property.bit().into(),
            ..Options::default()
        };
        let searched = search(target, None, &options).expect("a search");
        Self::compared(searched.trace(property).expect("a counterexample").clone())
    }

    fn of_defect(number: u8) -> Self {
        let defect = Defect::numbered(number).expect("a known defect");
        Self::of_search(&defect.target(), defect.property)
    }

    fn last(&self) -> Shown<'_> {
        Shown::at(&self.drawing, self.replay.execution.steps.len())
    }
}

#[test]
fn each_saved_traces_drawing_equals_the_state_at_every_step() {
    let (mut marked, mut unmarked) = (0, 0);
    for name in builtin_traces::names() {
        let drawn = Drawn::compared(Trace::read(name.as_ref()).expect("a built-in trace"));
        let flags = drawn.last().all("flag");
        let first = flags.iter().find(|flag| !flag.is("aside"));
        let property = first.and_then(|flag| Id::parse(flag.attribute("data-property")?));
        assert_eq!(property, drawn.replay.violation(&drawn.trace), "{name}");
        match property {
            Some(_) => marked += 1,
            None => unmarked += 1,
        }
    }
    assert!(marked > 250 && unmarked > 10, "{marked} and {unmarked}");
}

/// Few saved traces are of the other models.
#[test]
fn the_drawings_of_random_counterexamples_equal_the_states_of_every_other_model() {
    let mut models = BTreeSet::new();
    for (_, trace) in random_counterexamples(|target| target.entry().is_none()) {
        models.insert(trace.target.scenario.kind.name());
        Drawn::compared(trace);
    }
    let others = model::SCENARIOS.iter().filter(|it| it.entry().is_none());
    assert_eq!(models, others.map(|it| it.kind.name()).collect());
}

#[test]
fn a_raft_leader_that_serves_too_early_has_an_empty_log_and_no_tombstone() {
    let mutant = model::mutant("R01").expect("a mutant");
    let drawn = Drawn::of_search(&mutant.plans[1].target(mutant).expect("a target"), Id::S1);
    assert!(drawn.last().all("cell").is_empty());
    assert_eq!(
        drawn.last().all("flag")[0].text(),
        "∅ a record for p0 is not in the log (S1)"
    );
    assert!(
        drawn
            .drawing
            .texts("write")
            .contains(&"p0 offset 0 … not replicated".to_owned())
    );
    assert!(!drawn.drawing.text().contains("tombstone"));
}

#[test]
fn a_commit_does_not_have_the_label_of_an_aborted_transaction() {
    let drawn = Drawn::of_defect(6);
    assert_eq!(
        drawn.last().log("p0").texts("cell"),
        ["0 T1 record 1/1 seq 0", "1 ✓ commit 1/2"]
    );
    assert_eq!(
        drawn.last().log("transactions").texts("cell"),
        ["PrepareCommit 1/2 [p0, p1]"]
    );
}

#[test]
fn an_abort_without_a_response_has_not_failed() {
    let drawn = Drawn::of_defect(25);
    assert_eq!(drawn.last().all("told")[0].text(), "… abort requested");
    assert!(drawn.last().object("P").expect("P").texts("flag")[0].contains("epoch bump"));
}

#[test]
fn a_reused_sequence_shows_both_batches_and_the_false_acknowledgement() {
    let drawn = Drawn::of_defect(26);
    assert_eq!(
        drawn.last().log("p0").texts("record"),
        ["0 T1 record 1/0 seq 0"]
    );
    let run = &drawn.replay.execution;
    let rows = key_steps(run, Some(Id::S1))
        .into_iter()
        .flat_map(|at| run.steps[at].rows());
    let mut texts = rows.map(|row| &row.text);
    for wanted in [
        "Produce",
        "offset 0: record of P's first",
        "Produce",
        "offset 0 has the same epoch and sequence 0",
    ] {
        assert!(texts.any(|text| text.contains(wanted)), "{wanted}");
    }
}

#[test]
fn a_scenarios_own_invariant_is_marked_by_its_name() {
    let smoke =
        Target::under(&model::scenario("smoke").expect("a scenario"), "tv2").expect("a target");
    let drawn = Drawn::of_search(
        &smoke.with_lines("invariant: empty log: p0 log end = 0"),
        Id::I1,
    );
    assert!(drawn.last().all("flag")[0].text().contains("empty log"));
}
