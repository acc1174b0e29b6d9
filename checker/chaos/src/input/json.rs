//! Input records as JSON objects.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use fencepost::batch::NewHeader;
use serde::Deserialize;
use serde_json::Value;

use super::record::InputRecord;
use crate::error::{Error, Result};

const MAX_PARTITIONS: i32 = 100;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with a value")]
struct Fields {
    topic: Option<String>,
    partition: Option<i32>,
    timestamp: Option<i64>,
    key: Option<Value>,
    key_base64: Option<String>,
    value: Option<Value>,
    value_base64: Option<String>,
    #[serde(default)]
    headers: BTreeMap<String, Option<Value>>,
    #[serde(default)]
    headers_base64: BTreeMap<String, String>,
}

impl InputRecord {
    /// Parses a sequence of JSON objects, usually one per line.
    ///
    /// The fields are optional: `topic`, `partition`, `timestamp` (milliseconds), `key`, `value` and `headers` (an object).
    /// A string stands for its UTF-8 bytes, and other JSON for its text. `key_base64`, `value_base64` and `headers_base64`
    /// hold binary data.
    ///
    /// # Errors
    /// If a record is malformed. The message names its line.
    pub fn from_json(text: &str) -> Result<Vec<Self>> {
        let mut stream = serde_json::Deserializer::from_str(text).into_iter::<Fields>();
        let mut records = Vec::new();
        while let Some(fields) = stream.next() {
            let fields = fields.map_err(|error| Error::Setup(error.to_string()))?;
            records.push(record(fields).map_err(|problem| {
                let line = text[..stream.byte_offset()].lines().count();
                Error::Setup(format!("{problem} at line {line}"))
            })?);
        }
        Ok(records)
    }
}

fn record(fields: Fields) -> std::result::Result<InputRecord, String> {
    if fields
        .partition
        .is_some_and(|it| !(0..MAX_PARTITIONS).contains(&it))
    {
        return Err(format!(
            "expected a partition from 0 to {}",
            MAX_PARTITIONS - 1
        ));
    }
    if fields.timestamp.is_some_and(|it| it < 0) {
        return Err("expected a timestamp in milliseconds since 1970".to_owned());
    }
    let plain = fields
        .headers
        .into_iter()
        .map(|(name, it)| (name, it, None));
    let binary = fields.headers_base64.into_iter();
    let headers = plain.chain(binary.map(|(name, it)| (name, None, Some(it))));
    let headers = headers.map(|(name, plain, binary)| {
        let value = bytes("headers", plain, binary)?;
        Ok(NewHeader {
            key: name.into(),
            value,
        })
    });
    Ok(InputRecord {
        topic: fields.topic,
        partition: fields.partition,
        timestamp: fields.timestamp,
        key: bytes("key", fields.key, fields.key_base64)?,
        value: bytes("value", fields.value, fields.value_base64)?,
        headers: headers.collect::<std::result::Result<_, String>>()?,
    })
}

fn bytes(
    field: &str,
    plain: Option<Value>,
    binary: Option<String>,
) -> std::result::Result<Option<Bytes>, String> {
    match (plain, binary) {
        (None, None) => Ok(None),
        (Some(Value::String(text)), None) => Ok(Some(text.into())),
        (Some(json), None) => Ok(Some(json.to_string().into())),
        (None, Some(text)) => match STANDARD.decode(text.trim()) {
            Ok(bytes) => Ok(Some(bytes.into())),
            Err(error) => Err(format!("{field}_base64 is not Base64 ({error})")),
        },
        (Some(_), Some(_)) => Err(format!("expected {field} or {field}_base64, not both")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn binary_records_survive_and_corrupted_text_never_panics() {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..500 {
            let [key, header] = [0, 1].map(|_| (0..rng.usize(..9)).map(|_| rng.u8(..)).collect());
            let (key, header): (Bytes, Bytes) = (key, header);
            let value: String = (0..rng.usize(..9)).map(|_| rng.char(..)).collect();
            let (partition, timestamp) = (rng.i32(0..100), rng.i64(0..));
            let text = json!({
                "topic": "t", "partition": partition, "timestamp": timestamp, "value": value,
                "key_base64": STANDARD.encode(&key), "headers_base64": {"h": STANDARD.encode(&header)},
            });
            let expected = InputRecord {
                topic: Some("t".to_owned()),
                partition: Some(partition),
                timestamp: Some(timestamp),
                headers: vec![NewHeader {
                    key: "h".into(),
                    value: Some(header),
                }],
                ..InputRecord::new(key, value)
            };
            let text = format!("{text}\n\n{text:#}");
            assert_eq!(InputRecord::from_json(&text).unwrap(), vec![expected; 2]);
            let mut corrupted: Vec<_> = text.chars().collect();
            corrupted.remove(rng.usize(..corrupted.len()));
            if let Err(error) = InputRecord::from_json(&String::from_iter(corrupted)) {
                assert!(error.to_string().contains(" at line "), "{error}");
            }
        }
    }

    #[test]
    fn null_is_absent_and_other_json_is_its_text() {
        let records = InputRecord::from_json(r#"{"key": null, "value": {"a": [1]}}"#).unwrap();
        assert_eq!(records[0].key, None);
        assert_eq!(records[0].value, Some(r#"{"a":[1]}"#.into()));
    }

    #[test]
    fn an_error_names_the_field_and_the_line() {
        for (record, expected) in [
            (r#"{"payload": 1}"#, "unknown field `payload`"),
            (r#"{"key": 1, "key_base64": ""}"#, "not both"),
            (r#"{"value_base64": "!"}"#, "value_base64"),
            (r#"{"partition": -1}"#, "partition"),
            (r#"{"timestamp": -1}"#, "timestamp"),
        ] {
            let error = InputRecord::from_json(&format!("{{}}\n{record}\n")).unwrap_err();
            let error = error.to_string();
            assert!(
                error.contains(expected) && error.contains("line 2"),
                "{error}"
            );
        }
    }
}
