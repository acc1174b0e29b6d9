//! The Informal Trace Format of Apalache: each state a record of its variables. Each actor is a
//! variable, whose value is the record of its facts; `action` is the step that led to the state,
//! and `responses` are those of that step.

use super::responses::responses;
use crate::traces::{Execution, Step, Trace};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The trace.
pub fn itf(trace: &Trace, run: &Execution) -> Value {
    let mut variables = BTreeSet::from(["action".to_owned(), "responses".to_owned()]);
    variables.extend(run.states.iter().flatten().map(|fact| name(&fact.actor)));
    let mut states = Vec::new();
    for (index, facts) in run.states.iter().enumerate() {
        let mut state = json!({ "#meta": { "index": index } });
        for variable in &variables {
            // ITF writes a function as a list of pairs: an actor's facts are one.
            let own = facts.iter().filter(|fact| name(&fact.actor) == *variable);
            let pairs = Vec::from_iter(own.map(|fact| [&fact.field, &fact.value]));
            state[variable] = json!({ "#map": pairs });
        }
        let step = index.checked_sub(1).map(|before| &run.steps[before]);
        state["action"] = json!(step.map_or("init".to_owned(), |step| step.line.to_string()));
        state["responses"] = step.map_or_else(Vec::new, response_records).into();
        states.push(state);
    }
    let mut itf = json!({
        "#meta": {
            "format": "ITF",
            "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
            "description": trace.description,
            "scenario": trace.target.scenario.name,
            "rules": trace.target.rules.name(),
            "mutant": trace.target.mutant_id(),
        },
        "vars": variables,
        "states": states,
    });
    if let Some(start) = trace.loop_start() {
        itf["loop"] = start.into();
    }
    itf
}

/// ITF writes every integer as a `#bigint`.
fn response_records(step: &Step) -> Vec<Value> {
    let mut records = responses(step);
    for value in records.iter_mut().flat_map(Map::values_mut) {
        if value.is_number() {
            *value = json!({ "#bigint": value.to_string() });
        }
    }
    records.into_iter().map(Value::Object).collect()
}

/// An actor's name as a variable: TLA+ identifiers have no slash.
fn name(actor: &str) -> String {
    actor.replace('/', "_")
}
