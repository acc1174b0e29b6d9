//! Parses histories from JSON lines.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde_json::{Map, Value as Json};

use super::{Event, Key, Kind, Polled, Sent, Txn, Value, What};

/// A line that is not a valid event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unreadable {
    /// The line number, starting at 1.
    pub line: usize,
    /// What is wrong with it.
    pub why: String,
}

impl fmt::Display for Unreadable {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "line {}: {}", self.line, self.why)
    }
}

impl std::error::Error for Unreadable {}

/// Parses a history in the format that [`lines`](super::lines) writes.
///
/// # Errors
/// The first line that is not a valid event, or is inconsistent with earlier lines.
pub fn read(text: &str) -> Result<Vec<Event>, Unreadable> {
    let lines = text.lines().enumerate();
    let lines = lines.filter(|(_, line)| !line.trim().is_empty());
    let mut before = Before::default();
    let read = |(at, line): (usize, &str)| {
        let json = serde_json::from_str(line).map_err(|error| error.to_string());
        let event = json.and_then(|json| event(&json));
        let event = event.and_then(|event| before.allows(&event).map(|()| event));
        event.map_err(|why| Unreadable { line: at + 1, why })
    };
    lines.map(read).collect()
}

/// State accumulated from earlier lines.
#[derive(Default)]
struct Before {
    /// Every record that was sent.
    sent: BTreeSet<Value>,
    /// The processes with an open transaction.
    open: BTreeSet<Option<u32>>,
}

impl Before {
    /// A transaction must be invoked before it completes. Values must be unique, or a read could not be attributed to one send.
    fn allows(&mut self, event: &Event) -> Result<(), String> {
        let What::Txn(txn) = &event.what else {
            return Ok(());
        };
        if event.kind != Kind::Invoke {
            return match self.open.remove(&event.process) {
                true => Ok(()),
                false => Err(
                    "a transaction completes without a preceding line of type invoke".to_owned(),
                ),
            };
        }
        self.open.insert(event.process);
        match txn.sent.iter().find(|it| !self.sent.insert(it.value)) {
            None => Ok(()),
            Some(again) => Err(format!(
                "{} is sent twice; each record needs a unique value, even when a client resends an aborted record",
                again.value
            )),
        }
    }
}

fn event(json: &Json) -> Result<Event, String> {
    let kind = match json["type"].as_str() {
        Some("invoke") => Kind::Invoke,
        Some("ok") => Kind::Ok,
        Some("fail") => Kind::Fail,
        Some("info") => Kind::Info,
        _ => return Err(expected("type", "invoke, ok, fail or info", &json["type"])),
    };
    let process = match &json["process"] {
        Json::String(_) => None,
        number => Some(whole(number, "process")?),
    };
    let function = json["f"].as_str();
    let function = function.ok_or_else(|| expected("f", "a string", &json["f"]))?;
    let value = &json["value"];
    let what = match function {
        "txn" | "send" => What::Txn(txn(value)?),
        "poll" => What::Poll(txn(value)?.polled),
        "assign" | "subscribe" => What::Assign {
            offsets: offsets(value)?,
            is_committed: function == "subscribe",
        },
        "init" => What::Init {
            producer_id: whole(&value[0], "a producer ID")?,
            epoch: whole(&value[1], "an epoch")?,
        },
        "start" => What::Start {
            leader_epoch: whole(value, "a leader epoch")?,
        },
        "crash" => What::Crash,
        fault if process.is_none() => What::Fault(fault.to_owned()),
        _ => {
            let known = "txn, send, poll, assign, subscribe, init or crash";
            return Err(expected("f", known, &json["f"]));
        }
    };
    Ok(Event {
        time: Duration::from_nanos(json["time"].as_u64().unwrap_or(0)),
        process,
        kind,
        what,
    })
}

fn expected(name: &str, what: &str, found: &Json) -> String {
    format!("{name} is {found}; expected {what}")
}

fn whole<T: TryFrom<i64>>(json: &Json, name: &str) -> Result<T, String> {
    let number = json.as_i64().and_then(|it| T::try_from(it).ok());
    number.ok_or_else(|| expected(name, "a number", json))
}

fn map(json: &Json) -> Result<&Map<String, Json>, String> {
    json.as_object()
        .ok_or_else(|| expected("value", "an object keyed by partition", json))
}

fn list(json: &Json) -> Result<&Vec<Json>, String> {
    json.as_array()
        .ok_or_else(|| expected("value", "a list", json))
}

fn txn(json: &Json) -> Result<Txn, String> {
    let mut txn = Txn::default();
    for part in list(json)? {
        match part[0].as_str() {
            Some("send") => txn.sent.push(sent(&part[1], &part[2])?),
            Some("poll") => txn.polled.extend(polled(&part[1])?),
            Some("offsets") => txn.offsets.extend(offsets(&part[1])?),
            _ => {
                return Err(expected(
                    "an operation in value",
                    "send, poll or offsets",
                    part,
                ));
            }
        }
    }
    Ok(txn)
}

fn sent(key: &Json, record: &Json) -> Result<Sent, String> {
    let (offset, value) = match record.as_array() {
        Some(_) => (&record[0], &record[1]),
        None => (&Json::Null, record),
    };
    Ok(Sent {
        key: match key {
            Json::String(key) => key.clone(),
            Json::Number(key) => key.to_string(),
            _ => return Err(expected("a partition", "a name or a number", key)),
        },
        value: whole(value, "a record")?,
        offset: match offset {
            Json::Null => None,
            offset => Some(whole(offset, "an offset")?),
        },
    })
}

fn polled(json: &Json) -> Result<Polled, String> {
    let mut polled = Polled::new();
    for (key, records) in map(json)? {
        let record = |it: &Json| Ok((whole(&it[0], "an offset")?, whole(&it[1], "a record")?));
        let records: Result<Vec<(i64, Value)>, String> =
            list(records)?.iter().map(record).collect();
        polled.insert(key.clone(), records?);
    }
    Ok(polled)
}

fn offsets(json: &Json) -> Result<BTreeMap<Key, i64>, String> {
    if json.is_null() {
        return Ok(BTreeMap::new());
    }
    let offset = |(key, it): (&Key, &Json)| Ok((key.clone(), whole(it, "an offset")?));
    map(json)?.iter().map(offset).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::lines;
    use crate::{Plan, simulate};

    #[test]
    fn a_history_round_trips_through_json() {
        let history = simulate(&Plan::new(3)).history;
        assert!(history.len() > 50);
        assert_eq!(read(&lines(&history)), Ok(history));
    }

    #[test]
    fn a_send_without_an_offset_may_be_a_bare_value() {
        let line = r#"{"process":1,"type":"invoke","f":"txn","value":[["send","in-0",42]]}"#;
        let history = read(line).expect("an event");
        let What::Txn(txn) = &history[0].what else {
            panic!("{history:?}");
        };
        assert_eq!((txn.sent[0].value, txn.sent[0].offset), (42, None));
    }

    #[test]
    fn a_missing_invoke_or_a_reused_value_is_rejected() {
        let line = |process: u8, kind: &str| {
            format!(r#"{{"process":{process},"type":"{kind}","f":"txn","value":[["send",0,7]]}}"#)
                + "\n"
        };
        let good = line(1, "invoke") + &line(1, "fail");
        assert_eq!(read(&good).map(|it| it.len()), Ok(2));
        let why = |text: &str| read(text).expect_err("an invalid history").to_string();
        let again = why(&(good.clone() + &line(2, "invoke")));
        assert!(again.starts_with("line 3: 7 is sent twice"), "{again}");
        let ended = why(&(good + &line(2, "ok")));
        assert!(
            ended.starts_with("line 3: a transaction completes"),
            "{ended}"
        );
    }

    #[test]
    fn a_malformed_line_is_reported_with_its_number() {
        for (line, why) in [
            ("{", "EOF"),
            ("{}", "type is null; expected invoke, ok, fail or info"),
            (r#"{"type":"ok","process":1}"#, "f is null"),
            (
                r#"{"type":"ok","process":1,"f":"poll","value":[["poll",{"in-0":[[1,"x"]]}]]}"#,
                "a record is \"x\"; expected a number",
            ),
            (
                r#"{"type":"ok","process":1,"f":"txm","value":[]}"#,
                "f is \"txm\"; expected txn",
            ),
        ] {
            let text = format!("\n{line}\n");
            let unreadable = read(&text).expect_err("a malformed line");
            assert_eq!(unreadable.line, 2, "{line}");
            assert!(unreadable.why.contains(why), "{unreadable}");
        }
    }
}
