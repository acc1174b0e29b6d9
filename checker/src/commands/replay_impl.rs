//! `fencepost replay --on impl`: replays a trace on the production state machines, in lockstep with the model.

use super::conform_divergence;
use fencepost_junit::{Case, Outcome, Verdict};
use fencepost_lockstep::{self as lockstep, Divergence, GroupCase, ReplayError};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::{Source, split_line};
use fencepost_model::output::bold;
use fencepost_model::reports::{self, Destination};
use fencepost_model::traces::{self, Trace};
use fencepost_spec_models::mutants;
use fencepost_spec_models::trace_file::TraceFile;
use serde::Serialize;
use std::path::Path;

/// The fields of `--json` for a trace of any model.
#[derive(Serialize)]
pub(super) struct Report<'a> {
    trace: String,
    on: &'static str,
    story: &'a str,
    scenario: &'a str,
    pub rules: &'static str,
    mutant: Option<&'static str>,
    steps: usize,
    /// The number of steps on which both sides agreed.
    agreed: usize,
    happened: String,
}

impl<'a> Report<'a> {
    pub(super) fn new(path: &Path, trace: &'a Trace, agreed: usize, happened: String) -> Self {
        Self {
            trace: path.display().to_string(),
            on: "impl",
            story: &trace.description,
            scenario: &trace.target.scenario.name,
            rules: trace.target.rules.name(),
            mutant: trace.target.mutant_id(),
            steps: trace.lines.len(),
            agreed,
            happened,
        }
    }

    /// The outcome, given whether the replay ended as the trace's rules predict.
    pub(super) fn outcome(&self, is_expected: bool) -> Outcome {
        let verdict = if is_expected {
            Verdict::Held
        } else {
            Verdict::Differs
        };
        let case = Case::new(&self.trace, verdict, &self.happened);
        Outcome::new("fencepost replay", vec![case])
    }

    /// The line that says how far the two sides agreed.
    pub(super) fn summary(&self) -> String {
        let (agreed, steps) = (self.agreed, self.steps);
        format!("  {agreed} of {steps} steps agree. {}\n", self.happened)
    }
}

/// The fields of `--json` for a replay in lockstep.
#[derive(Serialize)]
struct Json<'a> {
    #[serde(flatten)]
    report: &'a Report<'a>,
    divergence: Option<&'a Divergence>,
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

/// How a replay ends.
enum Ending {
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
    Some(TraceFile {
        story: trace.description.clone(),
        scenario: scenario.clone(),
        rules,
        mutant: trace.target.mutant_id().and_then(mutants::find),
        expect: trace.expect.clone(),
        lines: trace
            .lines
            .iter()
            .map(|(at, text)| (*at, split_line(text)))
            .collect(),
    })
}

/// Runs the command.
pub(super) fn run(path: &Path, trace: &Trace, json: bool) -> Result<Exit, Failure> {
    let happened = match trace_file(trace) {
        Some(file) => ending(lockstep::replay(&file), Some(&file)),
        None => of_another_model(trace)?,
    };
    let report = Report::new(
        path,
        trace,
        agreed(trace, &happened),
        sentence(trace, &happened),
    );
    let outcome = report.outcome(is_expected(trace, &happened));
    let (divergence, deviation) = match &happened {
        Ending::Diverged(divergence) => (Some(&**divergence), None),
        Ending::LeftOut(difference) => (None, Some(*difference)),
        Ending::Agreed(_) | Ending::NotEnabled { .. } => (None, None),
    };
    let fields = Json {
        report: &report,
        divergence,
        deviation,
    };
    reports::publish(&outcome, Destination::stdout(json), &fields, || {
        Ok(text(trace, &happened, &report) + conclusion(&outcome))
    })
}

/// The last line of a replay's report.
pub(super) fn conclusion(outcome: &Outcome) -> &'static str {
    match outcome.is_ok() {
        true => "  As expected.\n",
        false => "  NOT AS EXPECTED.\n",
    }
}

/// The ending for the replicas model or a group's model.
fn of_another_model(trace: &Trace) -> Result<Ending, Failure> {
    let (scenario, rules) = (&trace.target.scenario, trace.target.rules);
    let run = traces::replay(trace)
        .map_err(|error| Failure::Usage(format!("the model rejects the trace: {error}")))?;
    // Lockstep takes from these models much of what their mutants change, so agreement would mean nothing.
    let result = match (
        &scenario.source,
        GroupCase::find(&scenario.name),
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
    Ok(ending(result, None))
}

fn ending(result: Result<usize, ReplayError>, file: Option<&TraceFile>) -> Ending {
    match result {
        Ok(_) => Ending::Agreed(file.and_then(lockstep::out_of_sight)),
        Err(ReplayError::Differs(divergence)) => Ending::Diverged(divergence),
        Err(ReplayError::Excluded { step, what, reason }) => {
            let deviation = file.and_then(|file| lockstep::deviation_at(file, step, what));
            let (rule, reason) = deviation.map_or((what, reason), |it| (it.rule, it.reason));
            Ending::LeftOut(Difference { step, rule, reason })
        }
        Err(ReplayError::NotEnabled(disabled)) => Ending::NotEnabled {
            step: disabled.step,
            why: disabled.to_string(),
        },
    }
}

/// A trace under unmodified rules must agree. A mutant's trace must diverge from production where the mutated rule applies,
/// unless that rule belongs to a component for which both sides use the model.
fn is_expected(file: &Trace, happened: &Ending) -> bool {
    match happened {
        Ending::Agreed(unseen) => file.target.mutant.is_none() || unseen.is_some(),
        Ending::Diverged(_) => file.target.mutant.is_some(),
        // The difference is deliberate, and every step before it agreed.
        Ending::LeftOut(_) => true,
        Ending::NotEnabled { .. } => false,
    }
}

fn agreed(file: &Trace, happened: &Ending) -> usize {
    match happened {
        Ending::Agreed(_) => file.lines.len(),
        Ending::Diverged(divergence) if divergence.waiting.is_some() => divergence.steps,
        Ending::Diverged(divergence) => divergence.steps.saturating_sub(1),
        Ending::LeftOut(Difference { step, .. }) | Ending::NotEnabled { step, .. } => step - 1,
    }
}

fn sentence(file: &Trace, happened: &Ending) -> String {
    if let Ending::Agreed(Some(why)) = happened {
        return format!("The implementation takes every step: {why}.");
    }
    let changes = file.target.without_our_rules().changed_rules();
    match (happened, file.target.mutant) {
        (Ending::Agreed(_), None) => {
            "The implementation matches the model at every step.".to_owned()
        }
        (Ending::Agreed(_), Some(mutant)) => {
            format!(
                "The implementation takes every step, so it has the bug of {}.",
                mutant.id
            )
        }
        (Ending::Diverged(_), None) if !changes.is_empty() => format!(
            "The model and the implementation diverge. The trace changes the model's rules, which the implementation need not follow: {}.",
            changes.join(", ")
        ),
        (Ending::Diverged(_), None) => "The model and the implementation diverge.".to_owned(),
        (Ending::Diverged(_), Some(mutant)) => {
            format!(
                "The implementation diverges here because it does not have mutant {}.",
                mutant.id
            )
        }
        (Ending::LeftOut(Difference { step, rule, reason }), _) => {
            format!(
                "At step {step} the implementation differs by design, so the rest was not compared: {rule} ({reason})."
            )
        }
        (Ending::NotEnabled { why, .. }, _) => format!("The model rejects the trace: {why}."),
    }
}

fn text(file: &Trace, happened: &Ending, report: &Report<'_>) -> String {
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
    let agreed = report.agreed;
    let mut next_step = None;
    if let Ending::Diverged(divergence) = happened {
        text += &conform_divergence::steps(None, divergence);
    } else if let Ok(run) = traces::replay(file) {
        let mut execution = run.execution.without_remarks();
        next_step = execution
            .steps
            .drain(agreed.min(execution.steps.len())..)
            .next();
        text += &traces::text::all_steps(&execution, None);
    }
    text += &report.summary();
    if let (Ending::Agreed(None), Ok(run)) = (happened, traces::replay(file)) {
        for property in run.execution.violated {
            text += &format!(
                "  Under the trace's rules, it violates {} too.\n",
                file.target.labels([property.name()])
            );
        }
        for (step, fix) in trace_file(file).iter().flat_map(lockstep::disabled_fixes) {
            text += &format!(
                "  To follow the trace, the replay turned off our broker's fix {}, which changes step {step}.\n",
                fix.rule
            );
        }
    }
    if matches!(happened, Ending::Agreed(None) | Ending::LeftOut(_)) {
        for (step, unapplied) in trace_file(file).iter().flat_map(lockstep::unapplied_rules) {
            text += &format!(
                "  The replay does not apply our broker's rule {}, which changes step {step}: {}.\n",
                unapplied.rule, unapplied.reason
            );
        }
    }
    if let Some(step) = next_step {
        let step = step.event.headline;
        text.push_str(&format!("  That is step {}: {step}\n", agreed + 1));
    }
    text
}
