//! Steps, their responses, what each changed, and the state after it, as JSON.

use super::responses::responses;
use crate::traces::{Execution, Trace};
use fencepost_spec::trace::Fact;
use serde_json::{Value, json};

/// The trace.
pub fn json(trace: &Trace, run: &Execution) -> Value {
    let steps: Vec<_> = run
        .steps
        .iter()
        .zip(&run.states[1..])
        .enumerate()
        .map(|(i, (step, after))| {
            let line = &step.line;
            let changes: Vec<_> = step.changes.iter().map(ToString::to_string).collect();
            json!({
                "step": i + 1,
                "action": line.to_string(),
                "actor": line.actor,
                "verb": line.verb,
                "sentence": step.sentence,
                "responses": responses(step),
                "changes": changes,
                "state": state(after),
            })
        })
        .collect();
    json!({
        "schema_version": crate::output::SCHEMA_VERSION,
        "ok": true,
        "story": trace.description,
        "scenario": trace.target.scenario.name,
        "rules": trace.target.rules.name(),
        "mutant": trace.target.mutant_id(),
        "expect": trace.expect.to_string(),
        "initial": state(&run.states[0]),
        "steps": steps,
    })
}

fn state(facts: &[Fact]) -> Value {
    let mut actors = json!({});
    for fact in facts {
        actors[&fact.actor][&fact.field] = json!(fact.value);
    }
    actors
}
