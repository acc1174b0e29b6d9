//! Compares every output of each step with the vectors: responses, log records and markers.

use fencepost::protocol_fixes::ProtocolFixes;
use serde_json::{Value, json};

use super::example::{kafka_fields, list};
use super::harness::{Harness, Outputs};
use super::records;

/// Runs the executions that hold for Fencepost, and returns their number. Panics at the first
/// difference.
pub(super) fn replay(vectors: &str, fixes: ProtocolFixes) -> usize {
    let mut passed = 0;
    for line in vectors.lines() {
        let execution: Value = serde_json::from_str(line).expect("a line of JSON");
        if list(&execution["brokers"]).contains(&json!("fencepost")) {
            run(&execution, fixes);
            passed += 1;
        }
    }
    passed
}

fn run(execution: &Value, fixes: ProtocolFixes) {
    let id = &execution["id"];
    let mut harness = Harness::start(execution, fixes);
    for (index, step) in (1..).zip(list(&execution["steps"])) {
        let cell = &step["cell"];
        let actual = sorted(harness.step(&step["input"]));
        let expected = sorted(expected(&step["expect"]));
        assert_eq!(actual, expected, "{id}, step {index}, cell {cell}");
    }
}

fn expected(expect: &Value) -> Outputs {
    let appends = list(&expect["appends"]).iter();
    Outputs {
        responses: kafka_fields(&expect["responses"]),
        appends: appends.map(records::encode).map(records::decode).collect(),
        requests: kafka_fields(&expect["requests"]),
    }
}

/// The order within each list is free.
fn sorted(mut outputs: Outputs) -> Outputs {
    outputs.responses.sort_by_key(Value::to_string);
    outputs.appends.sort_by_key(|(key, _)| key.clone());
    outputs.requests.sort_by_key(Value::to_string);
    outputs
}
