//! The faults that vary a step, in searches, walks and replays.

use fencepost_lockstep::{Deviation, Options, ReplayError, replay, run_case_counted, sample_runs};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::{Fault, System};
use fencepost_spec_models::scenarios::named;
use fencepost_spec_models::trace_file::{Expect, TraceFile};
use stateright::{Checker, Model, Property};

const MEMBER: &str = "like: offsets-fail-over";

#[test]
fn each_fault_is_compared_in_every_state_or_excluded_by_name() {
    for (base, fault) in [
        ("P: send p0;faults: election", Fault::UnreplicatedTail),
        ("P: send p0;faults: timer", Fault::PausedHandler),
        ("P: send p0;faults: election", Fault::LateCallback),
        ("P: send p0;faults: election", Fault::UnexpectedError),
        ("like: offsets-only;faults: timer", Fault::OffsetsFailOver),
        ("P: send p0;faults: timer", Fault::RejectedRequest),
    ] {
        let run = |text: &str| {
            run_case_counted(&named(text).expect(text), RuleSet::Tv2, Options::default())
        };
        let (without, _) = run(base);
        let (with, reachable) = run(&format!("{base}, {}", fault.name()));
        assert!(with.complete, "{fault:?}: {:?}", with.divergence);
        assert!(reachable > without.model_states, "{fault:?}");
        let is_excluded = Deviation::met_in(&with)
            .iter()
            .any(Deviation::excludes_steps);
        assert_eq!(is_excluded, fault == Fault::PausedHandler);
        let expected = if is_excluded {
            without.model_states
        } else {
            reachable
        };
        assert_eq!(with.model_states, expected, "{fault:?}");
    }
}

#[test]
fn the_faults_agree_on_random_walks_beside_every_other() {
    let all = String::from_iter(Fault::variations().map(|fault| format!("{} 2, ", fault.name())));
    let others = Fault::ALL
        .iter()
        .filter(|fault| ![Fault::Election, Fault::Upgrade].contains(fault));
    let texts = others.map(|fault| format!("{MEMBER};faults: {all}election 2, {}", fault.name()));
    let texts = texts.chain([format!("{MEMBER};faults: {all}election 2;rules: upgrade")]);
    let entries = texts.map(|text| named(&text).expect(&text));
    let runs = entries.flat_map(|entry| {
        entry
            .runs
            .clone()
            .into_iter()
            .map(move |(rules, _)| (entry.clone(), rules))
    });
    if let Err(divergence) = sample_runs(runs, 600) {
        panic!("{divergence}");
    }
}

#[test]
fn a_first_request_that_fails_during_an_upgrade_agrees() {
    let text = "P: send p0, 2 transactions;rules: upgrade;faults: unexpected-error";
    let (run, _) = run_case_counted(
        &named(text).expect(text),
        RuleSet::Upgrade,
        Options::default(),
    );
    assert!(run.complete, "{:?}", run.divergence);
}

/// A model with one invariant, so that the search ends at its first violation.
struct Violating(System, Id);

impl Model for Violating {
    type State = <System as Model>::State;
    type Action = <System as Model>::Action;

    fn init_states(&self) -> Vec<Self::State> {
        self.0.init_states()
    }

    fn actions(&self, state: &Self::State, actions: &mut Vec<Self::Action>) {
        self.0.actions(state, actions);
    }

    fn next_state(&self, state: &Self::State, action: Self::Action) -> Option<Self::State> {
        self.0.next_state(state, action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::<Self>::always("holds", |model, state| {
            !model.0.violates(state, model.1.bit())
        })]
    }
}

#[test]
fn a_replay_of_kafkas_violation_names_the_step_and_the_rule() {
    for (name, property, rule, verb) in [
        (
            "uncommitted-load",
            Id::S1,
            "later.load_waits_for_high_watermark=on",
            "load",
        ),
        ("paused-timeout", Id::S15, "paused-handler=0", "timeout"),
        (
            "late-callback",
            Id::L2,
            "repair.callbacks_check_epoch=on",
            "resume",
        ),
        (
            "offsets-fail-over",
            Id::S6,
            "repair.group_confirms_leadership=on",
            "offset_fetch",
        ),
        (
            "unexpected-error",
            Id::S9,
            "repair.internal_errors_are_retried=on",
            "append_txn_record",
        ),
    ] {
        let (scenario, rules) = (named(name).expect(name), RuleSet::Tv2);
        let model = Violating(System::of(&scenario, rules), property);
        let path = model
            .checker()
            .spawn_bfs()
            .join()
            .discovery("holds")
            .expect(name);
        let trace = TraceFile {
            story: String::new(),
            scenario,
            rules,
            mutant: None,
            expect: Expect::Holds,
            lines: (1..)
                .zip(path.into_actions().iter().map(|action| action.line()))
                .collect(),
        };
        match replay(&trace) {
            Err(ReplayError::Excluded { step, what, .. }) => {
                assert_eq!((what, &*trace.lines[step - 1].1.verb), (rule, verb));
            }
            other => panic!("{name}: {other:?}"),
        }
    }
}
