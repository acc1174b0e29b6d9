//! Histories as JSON lines.

use serde_json::{Value as Json, json};

use super::{Event, Kind, What};

/// Serializes a history, one event per line.
#[must_use]
pub fn lines(history: &[Event]) -> String {
    let events = history.iter().enumerate();
    events
        .map(|(index, event)| format!("{}\n", line(index, event)))
        .collect()
}

fn line(index: usize, event: &Event) -> Json {
    let kind = match event.kind {
        Kind::Invoke => "invoke",
        Kind::Ok => "ok",
        Kind::Fail => "fail",
        Kind::Info => "info",
    };
    let (function, value) = match &event.what {
        What::Txn(txn) => {
            let mut value = Vec::new();
            if !txn.polled.is_empty() {
                value.push(json!(["poll", txn.polled]));
            }
            let sent = txn.sent.iter();
            value.extend(sent.map(|it| json!(["send", it.key, [it.offset, it.value]])));
            if !txn.offsets.is_empty() {
                value.push(json!(["offsets", txn.offsets]));
            }
            ("txn", Json::Array(value))
        }
        What::Poll(polled) => ("poll", json!([["poll", polled]])),
        What::Assign {
            offsets,
            is_committed,
        } => {
            let function = if *is_committed { "subscribe" } else { "assign" };
            (function, json!(offsets))
        }
        What::Init { producer_id, epoch } => ("init", json!([producer_id, epoch])),
        What::Crash => ("crash", Json::Null),
        What::Start { leader_epoch } => ("start", json!(leader_epoch)),
        What::Fault(name) => (name.as_str(), Json::Null),
    };
    let process = event.process.map_or(json!("nemesis"), |it| json!(it));
    json!({
        "index": index,
        "time": u64::try_from(event.time.as_nanos()).unwrap_or(u64::MAX),
        "process": process,
        "type": kind,
        "f": function,
        "value": value,
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::history::{Sent, Txn};

    #[test]
    fn events_serialize_to_the_documented_json_lines() {
        let txn = Txn {
            sent: vec![Sent {
                key: "in-0".to_owned(),
                value: 42,
                offset: Some(7),
            }],
            offsets: [("in-1".to_owned(), 9)].into(),
            ..Txn::default()
        };
        let event = |process, kind, what| Event {
            time: Duration::from_micros(120_500),
            process,
            kind,
            what,
        };
        let history = [
            event(Some(1), Kind::Ok, What::Txn(txn)),
            event(None, Kind::Info, What::Fault("kill".to_owned())),
        ];
        let wanted = concat!(
            r#"{"f":"txn","index":0,"process":1,"time":120500000,"type":"ok","value":[["send","in-0",[7,42]],["offsets",{"in-1":9}]]}"#,
            "\n",
            r#"{"f":"kill","index":1,"process":"nemesis","time":120500000,"type":"info","value":null}"#,
            "\n"
        );
        assert_eq!(lines(&history), wanted);
    }
}
