//! `fencepost replay --on impl`: replays a trace on the production state machines, in lockstep with the model.

use fencepost_lockstep::{self as lockstep, Divergence, ReplayError};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::{bold, say, say_json};
use fencepost_spec::trace::TraceFile;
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
}

/// The outcome of a replay.
enum Happened {
    /// Both sides agreed on every step.
    Agreed,
    /// The sides diverged.
    Diverged(Box<Divergence>),
    /// A step is excluded from lockstep testing.
    LeftOut { step: usize, why: String },
    /// A step is not enabled in the model.
    NotEnabled { step: usize, why: String },
}

/// Runs the command.
pub(super) fn run(trace: &Path, file: &TraceFile, json: bool) -> Result<Exit, Failure> {
    let happened = match lockstep::replay(file) {
        Ok(_) => Happened::Agreed,
        Err(ReplayError::Differs(divergence)) => Happened::Diverged(divergence),
        Err(ReplayError::Excluded { step, what, reason }) => Happened::LeftOut {
            step,
            why: format!("{what} ({reason})"),
        },
        Err(ReplayError::NotEnabled(refused)) => Happened::NotEnabled {
            step: refused.step,
            why: refused.to_string(),
        },
    };
    let ok = is_expected(file, &happened);
    if json {
        say_json(ok, &report(trace, file, happened))?;
    } else {
        say(&text(file, &happened, ok))?;
    }
    Ok(Exit::of_report(ok))
}

/// A trace under unmodified rules must agree. A mutant's trace must diverge from production where the mutated rule applies,
/// unless that rule belongs to a component for which both sides use the model.
fn is_expected(file: &TraceFile, happened: &Happened) -> bool {
    match happened {
        Happened::Agreed => file.mutant.is_none() || lockstep::out_of_sight(file).is_some(),
        Happened::Diverged(_) | Happened::LeftOut { .. } => file.mutant.is_some(),
        Happened::NotEnabled { .. } => false,
    }
}

fn agreed(file: &TraceFile, happened: &Happened) -> usize {
    match happened {
        Happened::Agreed => file.lines.len(),
        Happened::Diverged(divergence) if divergence.waiting.is_some() => divergence.steps,
        Happened::Diverged(divergence) => divergence.steps.saturating_sub(1),
        Happened::LeftOut { step, .. } | Happened::NotEnabled { step, .. } => step - 1,
    }
}

fn sentence(file: &TraceFile, happened: &Happened) -> String {
    if let (Happened::Agreed, Some(why)) = (happened, lockstep::out_of_sight(file)) {
        return format!("The implementation takes every step: {why}.");
    }
    match (happened, file.mutant) {
        (Happened::Agreed, None) => {
            "The implementation matches the model at every step.".to_owned()
        }
        (Happened::Agreed, Some(mutant)) => {
            format!(
                "The implementation takes every step, so it has the bug of {}.",
                mutant.id
            )
        }
        (Happened::Diverged(_), None) => "The model and the implementation diverge.".to_owned(),
        (Happened::Diverged(_), Some(mutant)) => {
            format!(
                "The implementation diverges here because it does not have mutant {}.",
                mutant.id
            )
        }
        (Happened::LeftOut { step, why }, _) => {
            format!("Step {step} has no counterpart in the implementation: {why}.")
        }
        (Happened::NotEnabled { why, .. }, _) => format!("The model rejects the trace: {why}."),
    }
}

fn report(trace: &Path, file: &TraceFile, happened: Happened) -> Report {
    Report {
        trace: trace.display().to_string(),
        on: "impl",
        story: file.story.clone(),
        scenario: file.scenario.name,
        rules: file.rules.name(),
        mutant: file.mutant.map(|mutant| mutant.id),
        steps: file.lines.len(),
        agreed: agreed(file, &happened),
        happened: sentence(file, &happened),
        divergence: match happened {
            Happened::Diverged(divergence) => Some(*divergence),
            Happened::Agreed | Happened::LeftOut { .. } | Happened::NotEnabled { .. } => None,
        },
    }
}

fn text(file: &TraceFile, happened: &Happened, ok: bool) -> String {
    let mutant = file
        .mutant
        .map_or_else(String::new, |m| format!(" with {}", m.id));
    let mut text = format!(
        "{}\n  {} under {}{mutant}, on the implementation's state machines\n",
        bold(&file.story),
        file.scenario.name,
        file.rules.name(),
    );
    let agreed = agreed(file, happened);
    for (number, (_, line)) in (1..).zip(&file.lines).take(agreed) {
        text.push_str(&format!("  {number:>3}. {}\n", line.sentence()));
    }
    text.push_str(&format!(
        "  {agreed} of {} steps agree. {}\n",
        file.lines.len(),
        sentence(file, happened)
    ));
    if let Happened::Diverged(divergence) = happened {
        let comments = divergence.to_string();
        let comments = comments.lines().filter_map(|line| line.strip_prefix("# "));
        text.extend(comments.map(|line| format!("  {line}\n")));
        if let Some((_, line)) = file.lines.get(agreed) {
            text.push_str(&format!(
                "  That is step {}: {}\n",
                agreed + 1,
                line.sentence()
            ));
        }
    }
    text.push_str(if ok {
        "  As expected.\n"
    } else {
        "  NOT AS EXPECTED.\n"
    });
    text
}
