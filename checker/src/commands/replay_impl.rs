//! `fencepost replay --on impl`: replays a trace on the production state machines, in lockstep with the model.

use fencepost_lockstep::{self as lockstep, Divergence, GroupCase, ReplayError};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::Source;
use fencepost_model::output::{bold, print_json, print_text};
use fencepost_model::traces::{self, Trace};
use fencepost_spec::mutants;
use fencepost_spec::trace::{Expect, Line, TraceFile};
use serde::Serialize;
use std::path::Path;

#[derive(Serialize)]
struct Report {
    trace: String,
    on: &'static str,
    story: String,
    scenario: &'static str,
    rules: &'static str,
    mutant: Option<&'static str>,
    steps: usize,
    /// The number of steps on which both sides agreed.
    agreed: usize,
    happened: String,
    divergence: Option<Divergence>,
    /// The deliberate difference at which the replay stopped.
    deviation: Option<Difference>,
}

/// A step that Fencepost deliberately takes differently, or not at all.
#[derive(Clone, Copy, Serialize)]
struct Difference {
    step: usize,
    /// Fencepost's rule, or else a description of the step.
    rule: &'static str,
    reason: &'static str,
}

/// The outcome of a replay.
enum Outcome {
    /// Both sides agreed on every step. For a mutant, this says why production cannot be expected to differ.
    Agreed(Option<&'static str>),
    /// The sides diverged.
    Diverged(Box<Divergence>),
    /// A step is excluded from lockstep testing.
    LeftOut(Difference),
    /// A step is not enabled in the model.
    NotEnabled { step: usize, why: String },
}

/// The form of a protocol trace that lockstep and the wire suite take; `None` for the other models.
pub(super) fn trace_file(trace: &Trace) -> Option<TraceFile> {
    let (scenario, rules) = trace.target.entry()?;
    // The replay matches each line with an enabled action, so no word needs validation here.
    let line = |text: &str| {
        let mut words = text.split_whitespace();
        let field = |word: &str| {
            let (key, value) = word.split_once('=').unwrap_or((word, ""));
            (key.to_owned(), value.to_owned())
        };
        Line {
            actor: words.next().unwrap_or_default().to_owned(),
            verb: words.next().unwrap_or_default().to_owned(),
            fields: words.map(field).collect(),
        }
    };
    Some(TraceFile {
        story: trace.description.clone(),
        scenario,
        rules,
        mutant: trace.target.mutant_id().and_then(mutants::find),
        // Only a lasso affects a replay, and the released type has every property of those.
        expect: trace.expect.released().unwrap_or(Expect::Holds),
        lines: trace
            .lines
            .iter()
            .map(|(at, text)| (*at, line(text)))
            .collect(),
    })
}

/// Runs the command.
pub(super) fn run(path: &Path, trace: &Trace, json: bool) -> Result<Exit, Failure> {
    let happened = match trace_file(trace) {
        Some(file) => outcome(lockstep::replay(&file), Some(&file)),
        None => of_another_model(trace)?,
    };
    let ok = is_expected(trace, &happened);
    if json {
        print_json(ok, &report(path, trace, happened))?;
    } else {
        print_text(&text(trace, &happened, ok))?;
    }
    Ok(Exit::of_report(ok))
}

/// The outcome for the replicas model or a group's model.
fn of_another_model(trace: &Trace) -> Result<Outcome, Failure> {
    let (scenario, rules) = (trace.target.scenario, trace.target.rules);
    let run = traces::replay(trace)
        .map_err(|error| Failure::Usage(format!("the model rejects the trace: {error}")))?;
    // Lockstep takes from these models much of what their mutants change, so agreement would mean nothing.
    let result = match (
        scenario.source,
        GroupCase::find(scenario.name),
        trace.target.mutant,
    ) {
        (Source::Replicas(entry), _, None) => lockstep::replay_replicas(entry, rules, &run.choices),
        (_, Some(case), None) => case.replay(rules, &run.choices),
        _ => {
            return Err(Failure::Usage(format!(
                "--on impl takes traces of the protocol and shards models, and those of the replicas and group models without a mutant; \
             `fencepost conform {}` compares this scenario",
                scenario.name
            )));
        }
    };
    Ok(outcome(result, None))
}

fn outcome(result: Result<usize, ReplayError>, file: Option<&TraceFile>) -> Outcome {
    match result {
        Ok(_) => Outcome::Agreed(file.and_then(lockstep::out_of_sight)),
        Err(ReplayError::Differs(divergence)) => Outcome::Diverged(divergence),
        Err(ReplayError::Excluded { step, what, reason }) => {
            let deviation = file.and_then(|file| lockstep::deviation_at(file, step, what));
            let (rule, reason) = deviation.map_or((what, reason), |it| (it.rule, it.reason));
            Outcome::LeftOut(Difference { step, rule, reason })
        }
        Err(ReplayError::NotEnabled(disabled)) => Outcome::NotEnabled {
            step: disabled.step,
            why: disabled.to_string(),
        },
    }
}

/// A trace under unmodified rules must agree. A mutant's trace must diverge from production where the mutated rule applies,
/// unless that rule belongs to a component for which both sides use the model.
fn is_expected(file: &Trace, happened: &Outcome) -> bool {
    match happened {
        Outcome::Agreed(unseen) => file.target.mutant.is_none() || unseen.is_some(),
        Outcome::Diverged(_) => file.target.mutant.is_some(),
        // The difference is deliberate, and every step before it agreed.
        Outcome::LeftOut(_) => true,
        Outcome::NotEnabled { .. } => false,
    }
}

fn agreed(file: &Trace, happened: &Outcome) -> usize {
    match happened {
        Outcome::Agreed(_) => file.lines.len(),
        Outcome::Diverged(divergence) if divergence.waiting.is_some() => divergence.steps,
        Outcome::Diverged(divergence) => divergence.steps.saturating_sub(1),
        Outcome::LeftOut(Difference { step, .. }) | Outcome::NotEnabled { step, .. } => step - 1,
    }
}

fn sentence(file: &Trace, happened: &Outcome) -> String {
    if let Outcome::Agreed(Some(why)) = happened {
        return format!("The implementation takes every step: {why}.");
    }
    match (happened, file.target.mutant) {
        (Outcome::Agreed(_), None) => {
            "The implementation matches the model at every step.".to_owned()
        }
        (Outcome::Agreed(_), Some(mutant)) => {
            format!(
                "The implementation takes every step, so it has the bug of {}.",
                mutant.id
            )
        }
        (Outcome::Diverged(_), None) if !file.target.changed_rules().is_empty() => format!(
            "The model and the implementation diverge. The trace changes the model's rules, which the implementation need not follow: {}.",
            file.target.changed_rules().join(", ")
        ),
        (Outcome::Diverged(_), None) => "The model and the implementation diverge.".to_owned(),
        (Outcome::Diverged(_), Some(mutant)) => {
            format!(
                "The implementation diverges here because it does not have mutant {}.",
                mutant.id
            )
        }
        (Outcome::LeftOut(Difference { step, rule, reason }), _) => {
            format!(
                "At step {step} the implementation differs by design, so the rest was not compared: {rule} ({reason})."
            )
        }
        (Outcome::NotEnabled { why, .. }, _) => format!("The model rejects the trace: {why}."),
    }
}

fn report(trace: &Path, file: &Trace, happened: Outcome) -> Report {
    Report {
        trace: trace.display().to_string(),
        on: "impl",
        story: file.description.clone(),
        scenario: file.target.scenario.name,
        rules: file.target.rules.name(),
        mutant: file.target.mutant.map(|mutant| mutant.id),
        steps: file.lines.len(),
        agreed: agreed(file, &happened),
        happened: sentence(file, &happened),
        deviation: match happened {
            Outcome::LeftOut(difference) => Some(difference),
            Outcome::Agreed(_) | Outcome::Diverged(_) | Outcome::NotEnabled { .. } => None,
        },
        divergence: match happened {
            Outcome::Diverged(divergence) => Some(*divergence),
            Outcome::Agreed(_) | Outcome::LeftOut(_) | Outcome::NotEnabled { .. } => None,
        },
    }
}

fn text(file: &Trace, happened: &Outcome, ok: bool) -> String {
    let mutant = file
        .target
        .mutant
        .map_or_else(String::new, |m| format!(" with {}", m.id));
    let mut text = format!(
        "{}\n  {} under {}{mutant}, on the implementation's state machines\n",
        bold(&file.description),
        file.target.scenario.name,
        file.target.rules_name(),
    );
    let agreed = agreed(file, happened);
    let mut next_step = None;
    if let Ok(run) = traces::replay(file) {
        let mut execution = run.execution.without_remarks();
        next_step = execution
            .steps
            .drain(agreed.min(execution.steps.len())..)
            .next();
        text += &traces::text::all_steps(&execution, None);
    }
    text.push_str(&format!(
        "  {agreed} of {} steps agree. {}\n",
        file.lines.len(),
        sentence(file, happened)
    ));
    if let (Outcome::Agreed(None), Ok(run)) = (happened, traces::replay(file)) {
        for property in run.execution.violated {
            text += &format!(
                "  Under the trace's rules, it violates {} too.\n",
                fencepost_model::output::property_names([property.name()])
            );
        }
        for (step, fix) in trace_file(file).iter().flat_map(lockstep::disabled_fixes) {
            text += &format!(
                "  To follow the trace, the replay turned off our broker's fix {}, which changes step {step}.\n",
                fix.rule
            );
        }
    }
    if matches!(happened, Outcome::Agreed(None) | Outcome::LeftOut(_)) {
        for (step, unapplied) in trace_file(file).iter().flat_map(lockstep::unapplied_rules) {
            text += &format!(
                "  The replay does not apply our broker's rule {}, which changes step {step}: {}.\n",
                unapplied.rule, unapplied.reason
            );
        }
    }
    if let Outcome::Diverged(divergence) = happened {
        let comments = divergence.to_string();
        let comments = comments.lines().filter_map(|line| line.strip_prefix("# "));
        text.extend(comments.map(|line| format!("  {line}\n")));
    }
    if let Some(step) = next_step {
        let step = step.event.headline;
        text.push_str(&format!("  That is step {}: {step}\n", agreed + 1));
    }
    text.push_str(if ok {
        "  As expected.\n"
    } else {
        "  NOT AS EXPECTED.\n"
    });
    text
}
