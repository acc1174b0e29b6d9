//! A divergence in lockstep, in the notation of counterexamples.

use fencepost_lockstep::{Divergence, Run};
use fencepost_model::output::{bold, names_among};
use fencepost_model::traces::{Trace, replay, text::all_steps};
use fencepost_model::wrap;
use std::path::Path;

/// A run's [`steps`], with a title and where to find more.
pub(super) fn text(run: &Run, divergence: &Divergence, saved: Option<&Path>) -> String {
    let title = format!("{} under {}: DIVERGED", run.scenario, run.rules);
    let mut text = format!(
        "{} in step {}\n{}",
        bold(&title),
        divergence.steps,
        steps(divergence)
    );
    text += &match saved {
        Some(path) => format!("  Saved with both sides' states: {}\n\n", path.display()),
        None => {
            "  --verbose adds both sides' states, and --traces DIR saves the trace.\n\n".to_owned()
        }
    };
    text
}

/// The model's steps up to the divergence, and what differs after the last one.
pub(super) fn steps(divergence: &Divergence) -> String {
    let trace = Trace::parse(&divergence.trace).ok();
    // The last step may be one that only the implementation can take.
    let Some(replayed) = trace.and_then(|trace| replay(&trace).ok()) else {
        return format!("{divergence}\n");
    };
    // The remarks would point at differences from Kafka, which both sides share.
    let invariants = replayed.execution.invariants.clone();
    let mut text = all_steps(&replayed.execution.without_remarks(), None);
    text += "  In the last step, the model and the implementation (\"production\") differ:\n";
    if let Some(request) = &divergence.waiting {
        text += &wrap::after("  - ", &format!("the model defers this request: {request}"));
    }
    for difference in &divergence.differences {
        text += &wrap::after("  - ", difference);
    }
    if !divergence.broken.is_empty() {
        let properties = names_among(&invariants, &divergence.broken);
        text += &wrap::after("  ", &format!("The implementation violates {properties}."));
    }
    text
}
