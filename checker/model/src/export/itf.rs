//! The Informal Trace Format of Apalache: each state a record of its variables. Each actor is a
//! variable, whose value is the record of its facts; `action` is the step that led to the state,
//! and `responses` are those of that step.

use super::responses::responses;
use crate::traces::{Execution, Step, Trace};
use fencepost_spec::trace::Fact;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// The trace.
pub fn itf(trace: &Trace, run: &Execution) -> Value {
    let mut variables = BTreeSet::from(["action".to_owned(), "responses".to_owned()]);
    variables.extend(run.states.iter().flatten().map(|fact| name(&fact.actor)));
    let states: Vec<_> = run
        .states
        .iter()
        .enumerate()
        .map(|(i, state)| {
            let step = i.checked_sub(1).and_then(|before| run.steps.get(before));
            let action = step.map_or_else(|| "init".to_owned(), |step| step.line.to_string());
            let mut state = one(i, state, &action, &variables);
            state["responses"] = step.map_or_else(Vec::new, response_records).into();
            state
        })
        .collect();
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

fn one(i: usize, state: &[Fact], action: &str, variables: &BTreeSet<String>) -> Value {
    let mut record = Map::new();
    record.insert("#meta".to_owned(), json!({ "index": i }));
    for variable in variables {
        // ITF writes a function as a list of pairs: an actor's facts are one.
        record.insert(variable.clone(), json!({ "#map": [] }));
    }
    record.insert("action".to_owned(), json!(action));
    for fact in state {
        let pairs = record
            .get_mut(&name(&fact.actor))
            .and_then(|map| map.get_mut("#map"))
            .and_then(Value::as_array_mut);
        if let Some(pairs) = pairs {
            pairs.push(json!([fact.field, fact.value]));
        }
    }
    Value::Object(record)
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
