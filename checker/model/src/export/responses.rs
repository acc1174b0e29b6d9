//! The responses of a step, for the JSON and ITF exports.

use crate::notation::{Meaning, Row, request_name};
use crate::traces::Step;
use fencepost_spec::message::Message;
use serde_json::{Map, Value, json};

/// The responses that `replay` prints for this step: those to clients, and the errors that brokers return to each other.
pub(super) fn responses(step: &Step) -> Vec<Map<String, Value>> {
    step.event.rows().filter_map(response).collect()
}

fn response(row: &Row) -> Option<Map<String, Value>> {
    let mut fields = Map::new();
    let mut set = |name: &str, value| fields.insert(name.to_owned(), value);
    match &row.meaning {
        Meaning::Response(response) => {
            set("request", json!(request_name(response.request)));
            set("ErrorCode", json!(response.error.number()));
            set("error", json!(response.error.name()));
            if let Message::CoordinatorResponse(sent) = response.message
                && let Some(identity) = sent.identity
            {
                set("ProducerId", json!(identity.producer_id.0));
                set("ProducerEpoch", json!(identity.producer_epoch.0));
            }
        }
        Meaning::OtherResponse { .. } => {}
        _ => return None,
    }
    if let Some(sender) = &row.sender {
        set("from", json!(sender.to_string()));
    }
    set("to", json!(row.actor.to_string()));
    set("text", json!(row.text));
    Some(fields)
}
