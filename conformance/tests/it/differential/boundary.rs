//! Replaces one value of a valid request by a boundary value of its type.

use fastrand::Rng;
use serde_json::{Value, json};

use crate::differential::compare::id_kind;
use crate::differential::value::{find, has_repeated_entry, int, visit};

/// Fields in which an arbitrary value would make the outcome depend on timing, or exhaust a broker. The workloads choose their
/// boundary values themselves.
const EXEMPT: [&str; 9] = [
    "Count",
    "DurationFilter",
    "NumPartitions",
    "RebalanceTimeoutMs",
    "RetentionTimeMs",
    "SessionTimeoutMs",
    "TimeoutMs",
    "TransactionTimeoutMs",
    "Attributes",
];

pub(super) const UNKNOWN_TOPIC_ID: &str = "77777777-7777-7777-7777-777777777777";

/// Returns the change as `FIELD=VALUE`.
pub(super) fn mutate(body: &mut Value, rng: &mut Rng) -> String {
    let mut count = 0;
    visit(body, &mut |field, value| {
        count += i32::from(!boundaries(field, value).is_empty())
    });
    let mut remaining = rng.i32(0..count.max(1));
    let mut change = String::new();
    visit(body, &mut |field, value| {
        if let Some(boundary) = rng.choice(boundaries(field, value)) {
            if remaining == 0 {
                *value = boundary;
                change = format!("{field}={value}");
            }
            remaining -= 1;
        }
    });
    change
}

/// Requests that Kafka 4.4 never responds to, or that corrupt its state. `README.md` lists them.
pub(super) fn is_avoided(api: &str, change: &str, body: &Value) -> bool {
    match api {
        "Produce" => {
            let lacks_sequence = find(body, "BaseSequence").iter().any(|it| int(it) < 0);
            find(body, "Records").contains(&Value::Null)
                || body["TransactionalId"].is_string() && lacks_sequence
        }
        "AddPartitionsToTxn" => body
            .get("Transactions")
            .is_some_and(|it| crate::differential::value::items(it).len() != 1),
        "AlterConfigs" | "IncrementalAlterConfigs" | "WriteTxnMarkers" => has_repeated_entry(body),
        "AddRaftVoter" => {
            // The brokers would connect to an address that is not the test's.
            let has_moved = change.starts_with("Host") || change.starts_with("Port");
            let is_unnamed = |it: &Value| it.as_str().is_none_or(str::is_empty);
            has_moved || find(body, "Name").iter().any(is_unnamed)
        }
        "ConsumerGroupHeartbeat" => body["MemberEpoch"] == 0 && change.starts_with("InstanceId"),
        _ => false,
    }
}

fn boundaries(field: &str, value: &Value) -> Vec<Value> {
    match value {
        _ if EXEMPT.contains(&field) => Vec::new(),
        Value::Null | Value::Object(_) => Vec::new(),
        Value::Bool(it) => vec![json!(!it)],
        // A neighbouring identifier could be in use on one broker only.
        Value::Number(_) if id_kind(field).is_some() => vec![json!(-1), json!(i64::MAX)],
        Value::Number(_) => {
            let (below, above) = (int(value).saturating_sub(1), int(value).saturating_add(1));
            [i64::MIN, -2, -1, 0, below, above, i64::MAX]
                .map(Value::from)
                .into()
        }
        Value::String(_) if ["TopicId", "VoterDirectoryId"].contains(&field) => {
            vec![Value::Null, json!(UNKNOWN_TOPIC_ID)]
        }
        Value::String(it) if it.is_empty() => vec![Value::Null, json!("?")],
        Value::String(it) => vec![
            Value::Null,
            json!(""),
            json!(format!("{it}x")),
            json!(format!("{it} é")),
            json!(format!("{it:x<250}")),
        ],
        Value::Array(it) => vec![
            Value::Null,
            json!([]),
            it.iter().chain(it.first()).cloned().collect(),
        ],
    }
}
