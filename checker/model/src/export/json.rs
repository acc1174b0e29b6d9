//! Steps, their responses, what each changed, and the state after it, as JSON.

use super::responses::responses;
use crate::traces::{Execution, Trace};
use fencepost_spec::trace::Fact;
use serde_json::{Value, json};

/// The trace.
pub fn json(trace: &Trace, run: &Execution) -> Value {
    let mut steps = Vec::new();
    for (number, step) in (1..).zip(&run.steps) {
        steps.push(json!({
            "step": number,
            "action": step.line.to_string(),
            "actor": step.line.actor,
            "verb": step.line.verb,
            "sentence": step.sentence,
            "responses": responses(step),
            "changes": Vec::from_iter(step.changes.iter().map(ToString::to_string)),
            "state": state(&run.states[number]),
        }));
    }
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
