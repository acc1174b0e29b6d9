//! Every fault, line and property of a scenario takes part in its verdict.

use super::scenario_text::{for_all, pick};
use crate::search::{checks, world};
use fencepost_search::{Goal, Liveness, Options, Random, Strength, run_bfs, run_liveness};
use fencepost_spec::message::Message;
use fencepost_spec::properties::fair::{FAIR_CLASSES, fair_class};
use fencepost_spec::properties::{Id, WITH_LASSOS};
use fencepost_spec::scenario::Entry;
use fencepost_spec::scenario::RuleSet::{Tv1, Tv2};
use fencepost_spec::system::{Action, Budgets, Fault, State, System};
use fencepost_spec_models::mutants::MUTANTS;
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::scenarios::named;
use itertools::iproduct;

/// The violated properties as a mask, in states and on fair cycles; `None` if that takes more than `max_states`. The search stops
/// once it has found all of `wanted`.
fn violated(model: &System, wanted: u32, max_states: u64) -> Option<u32> {
    let options = Options {
        threads: 1,
        max_states: Some(max_states),
        stop_when: wanted.into(),
        ..Options::default()
    };
    let outcome = run_bfs(model, &checks(), &options);
    let in_states: u32 = outcome.violations.iter().map(|hit| 1 << hit.bit).sum();
    if wanted != 0 && in_states & wanted == wanted {
        return Some(in_states);
    }
    if outcome.incomplete.is_some() || model.scenario.blocking {
        return outcome.incomplete.is_none().then_some(in_states);
    }
    let mut liveness = Liveness::new();
    for (index, class) in FAIR_CLASSES.iter().enumerate() {
        let strength = if class.strong {
            Strength::Strong
        } else {
            Strength::Weak
        };
        liveness = liveness.fair(class.name, strength, move |_, _, action: &Action| {
            fair_class(action) == Some(index)
        });
    }
    for id in WITH_LASSOS {
        let is_settled =
            move |model: &System, state: &State| model.violated_terminally(state) & id.bit() == 0;
        liveness = liveness.property(id.name(), Goal::AlwaysEventually(Box::new(is_settled)));
    }
    let lassos = run_liveness(model, &liveness, &Options::default()).violations;
    Some(
        lassos
            .iter()
            .filter_map(|lasso| Id::parse(&lasso.property))
            .fold(in_states, |mask, id| mask | id.bit()),
    )
}

/// The mutants supply the violations.
#[test]
fn adding_a_fault_never_hides_a_violation() {
    let (mut compared, mut hidden) = (0, Vec::new());
    let mut random = Random::new(83, 0);
    let faults = Vec::from_iter(Fault::ALL.iter().copied());
    for (mutant, plan) in MUTANTS
        .iter()
        .flat_map(|mutant| iproduct!([mutant], mutant.plans))
    {
        let text = format!(
            "like: {};retriable: {}",
            plan.scenario,
            pick(&mut random, &["held", "sent"])
        );
        let mutated = |text: &str| {
            let mut model = System::of(&named(text).ok()?, plan.rules);
            mutant.apply(&mut model.rules);
            Some(model)
        };
        let smaller = mutated(&text).expect(&text);
        let Some(before) = violated(&smaller, 0, 1_500).filter(|mask| *mask != 0) else {
            continue;
        };
        let mut added = Vec::from_iter((0..2).map(|_| *pick(&mut random, &faults)));
        added.push(*pick(&mut random, &Vec::from_iter(Fault::variations())));
        if std::env::var_os("FENCEPOST_CASES").is_some() {
            added.clone_from(&faults);
        }
        for fault in added {
            let text = format!(
                "{text};faults: {} {}",
                fault.name(),
                smaller.scenario.budgets.left(fault) + 1
            );
            if let Some(after) = mutated(&text).and_then(|larger| violated(&larger, before, 6_000))
            {
                compared += 1;
                hidden
                    .extend(Id::in_mask(before & !after).map(|id| {
                        format!("{id:?} of {} in `{text}`, {:?}", mutant.id, plan.rules)
                    }));
            }
        }
    }
    assert!(
        hidden.is_empty() && compared >= 80,
        "{compared}: {hidden:#?}"
    );
}

#[test]
fn selecting_rules_or_budgets_drops_no_line_without_a_warning() {
    type Edit = fn(&Entry) -> Entry;
    let edits: [(&str, Edit); 4] = [
        ("rules: tv2-fixed", Entry::fixed),
        ("rules: trunk", Entry::on_trunk),
        ("rules: fencepost", Entry::on_fencepost),
        ("faults: none;faults: paused-handler", |entry| {
            entry.with_budgets(Budgets::default().with(Fault::PausedHandler, 1))
        }),
    ];
    for_all(83, 200, |text| {
        let own = "rules: tv2;faults: paused-handler;rule: assume.no_late_write=on";
        for (line, edit) in edits {
            let Some((entry, by_line)) = text.with(own).zip(text.with(&format!("{own};{line}")))
            else {
                continue;
            };
            let by_flag = edit(&entry);
            let kept = by_flag.file();
            let warnings = by_flag.contradictions().concat();
            let is_dropped = |line: &&str| {
                // All faults share a line.
                let mut parts = line.trim_start_matches("faults: ").split(", ");
                !parts.all(|part| kept.contains(part))
                    && !warnings.contains(&format!("`{line}` is ignored"))
            };
            if let Some(dropped) = by_line.file().lines().find(is_dropped) {
                return Err(format!("the flag for `{line}` drops `{dropped}`"));
            }
        }
        Ok(())
    });
}

/// No fault is involved, and no code knows these bugs. S12 judges the same transition in the log.
#[test]
fn a_handler_throws_if_and_only_if_its_transition_is_invalid() {
    let mut verdicts = [0, 0];
    let states = ["empty", "ongoing", "complete_commit", "complete_abort"];
    for (rules, state, result, epoch, row) in iproduct!(
        [Tv1, Tv2],
        states,
        ["commit", "abort"],
        ["current", "retry"],
        ["begin", "begin_empty"]
    ) {
        let text = format!(
            "P: send p0;faults: resent-request;resend: end_txn;rule: client.end_waits_for_acks=off;answers: at once;\
             rule: end_txn.cell={}:{state}:{result}:{epoch}:{row}",
            rules.name()
        );
        if (rules, epoch) != (Tv1, "retry") {
            let mask = violated(&world(&text, rules), 0, 50_000).expect(&text);
            let throws = mask & Id::S15.bit() != 0;
            assert_eq!(throws, mask & Id::S12.bit() != 0, "{text}");
            verdicts[usize::from(throws)] += 1;
        }
    }
    assert!(verdicts.iter().all(|count| *count >= 4), "{verdicts:?}");
}

/// The oracle reads only the messages: a step of the timer sends the append of a two-phase transaction.
#[test]
fn every_path_on_which_a_timer_aborts_a_two_phase_transaction_violates_s13() {
    let text = "P: send p0;Q: send p0, two-phase;faults: timer, paused-handler;answers: at once";
    for rules in [Tv1, Tv2] {
        let checks = checks().stepping(|model, from, action, to| {
            let is_enabled = model.take_into(from, &action, to);
            if is_enabled && matches!(action, Action::Resume(..)) && from.facts().iter().any(|fact| fact.value.contains("overdue")) {
                let is_abort = |message: &Message| matches!(message, Message::AppendTxnRecord(record) if record.value.is_some_and(|value| value.two_phase));
                let aborts = model.output(from, &action).messages.iter().any(is_abort);
                assert_eq!(model.violated(to) & Id::S13.bit() != 0, aborts);
            }
            is_enabled
        });
        let outcome = run_bfs(&world(text, rules), &checks, &Options::default());
        assert!(outcome.violation("S13").is_some());
    }
}
