//! Reports the replays of the journal, cluster, shards and connections models on the broker, for `fencepost conform`.

use super::conform_summary::{Coverage, Row};
use fencepost_conformance::journal_replay::Replay;
use fencepost_junit::{Case, Verdict, numbered};
use fencepost_lockstep::Deviation;
use fencepost_model::model::Kind;
use fencepost_model::output::bold;

/// What these runs establish if none has diverged. Empty if there is no run.
pub(super) fn claim(runs: &[Replay]) -> String {
    let compared: usize = runs.iter().map(|it| it.model_states).sum();
    let reachable: usize = runs.iter().map(|it| it.reachable_states).sum();
    let subject = "The broker follows the replayed scenarios";
    match runs.iter().filter(|it| !it.is_complete()).count() {
        _ if runs.is_empty() => String::new(),
        0 => format!("{subject} on every transition between their {reachable} reachable states."),
        sampled => format!(
            "{subject} in {compared} of their {reachable} reachable states; {sampled} of {} runs are samples.",
            runs.len()
        ),
    }
}

pub(super) fn text(run: &Replay) -> String {
    let verdict = match run.divergence {
        Some(_) => "DIVERGED",
        None if run.is_complete() => "agrees",
        None => "agrees on a sample",
    };
    let details: String = std::iter::once(Deviation::describe(&run.deviations))
        .chain(run.exclusions.iter().map(|it| {
            format!(
                "  {} excluded on {} transitions: {}\n",
                it.name, it.transitions, it.reason
            )
        }))
        .chain(run.divergence.iter().map(|it| format!("{it}\n")))
        .collect();
    format!(
        "{} under {}: {verdict}. {} of {} model states and {} of {} transitions replayed on the broker, {} paths, {} crashes, {:.1} s\n{details}",
        bold(run.scenario),
        run.rules,
        run.model_states,
        run.reachable_states,
        run.transitions,
        run.reachable_transitions,
        run.paths,
        run.crashes,
        run.seconds
    )
}

pub(super) fn row(kind: Kind, run: &Replay) -> Row<'_> {
    Row {
        kind,
        is_replay: true,
        scenario: run.scenario,
        coverage: if run.is_complete() {
            Coverage::Complete
        } else {
            Coverage::Partial
        },
        // A replay reaches each state by some histories, not by all.
        is_bisimilar: false,
        states: run.model_states as u64,
        reachable_states: run.reachable_states as u64,
        transitions: run.transitions as u64,
        crashes: run.crashes,
        deviations: &run.deviations,
        exclusions: run
            .exclusions
            .iter()
            .map(|exclusion| exclusion.name)
            .collect(),
    }
}

pub(super) fn case(run: &Replay) -> Case {
    let name = format!("{} {} on the broker", run.scenario, run.rules);
    let Some(divergence) = &run.divergence else {
        return Case::held(name).with_seconds(run.seconds);
    };
    // The steps are indented, and the difference follows them.
    let steps = Vec::from_iter(divergence.lines().map_while(|line| line.strip_prefix("  ")));
    let difference = Vec::from_iter(divergence.lines().skip(steps.len())).join("\n");
    let reason = format!(
        "the broker diverges from the model after {} steps",
        steps.len()
    );
    let case = Case::new(name, Verdict::Differs, &reason).with_seconds(run.seconds);
    case.with_details(&format!("{}{difference}\n", numbered(steps)))
}
