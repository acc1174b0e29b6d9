//! Records of `__transaction_state`, as `kafka-dump-log.sh --transaction-log-decoder` and TransactionLogMessageFormatter print
//! them: `name=value` pairs in older releases, JSON in newer ones. Each reader returns `None` for text that it cannot parse.

use super::incident::{Incident, Transaction};
use super::lines::{number, value};
use super::rows::STATES;
use serde_json::{Deserializer, Value};

/// Whether a dumped record was decoded as one of the transaction log.
pub(super) fn is_dumped(record: &str) -> bool {
    id_and_payload(record).is_some()
}

fn id_and_payload(record: &str) -> Option<(String, &str)> {
    let record = value(record, " key: ")?;
    let (key, payload) = record.split_once(" payload: ").unwrap_or((record, ""));
    let key = key.trim().trim_start_matches("transaction_metadata::");
    let id = key.strip_prefix("transactionalId=").map(str::to_owned);
    Some((id.or_else(|| json_id(&parsed(key)?))?, payload.trim()))
}

pub(super) fn read_dumped(record: &str, incident: &mut Incident) -> Option<()> {
    let (id, payload) = id_and_payload(record)?;
    let size = number(record, "valueSize:").or(number(record, "valuesize:"));
    if size == Some(-1) || ["null", "NULL", "<DELETE>"].contains(&payload) {
        incident.expire(&id);
        return Some(());
    }
    add(
        id,
        pairs(payload).or_else(|| json(&parsed(payload)?))?,
        incident,
    )
}

pub(super) fn read_metadata(record: &str, incident: &mut Incident) -> Option<()> {
    if let Some(id) = record.trim_end().strip_suffix("::NULL") {
        // The formatter of `__consumer_offsets` prints its tombstones as `[group,topic,0]::NULL`.
        return (!id.starts_with('[')).then(|| incident.expire(id));
    }
    let record = value(record, "(transactionalId=")?;
    let (id, fields) = record.split_at(record.rfind(", producerId=")?);
    add(id.to_owned(), pairs(fields)?, incident)
}

pub(super) fn read_json(records: &str, incident: &mut Incident) -> Option<()> {
    // The formatter writes no line breaks, so the console consumer's summary follows on the same line.
    let records = records.split("Processed a total of ").next()?;
    for record in Deserializer::from_str(records).into_iter::<Value>() {
        let record = record.ok()?;
        let id = json_id(&record["key"])?;
        match record.get("value")? {
            Value::Null => incident.expire(&id),
            value => add(id, json(value)?, incident)?,
        }
    }
    Some(())
}

fn add(id: String, transaction: Transaction, incident: &mut Incident) -> Option<()> {
    let is_known = STATES.contains(&transaction.state.as_str());
    is_known.then(|| {
        incident.is(Transaction {
            id,
            is_dumped: true,
            ..transaction
        })
    })
}

fn json_id(key: &Value) -> Option<String> {
    Some(key["data"]["transactionalId"].as_str()?.to_owned())
}

/// Wrapped JSON may have a space at each former line break. Its names and values contain none, so spaces can be removed.
fn parsed(text: &str) -> Option<Value> {
    let whole = serde_json::from_str(text.trim()).ok();
    whole.or_else(|| serde_json::from_str(&text.replace(' ', "")).ok())
}

fn json(payload: &Value) -> Option<Transaction> {
    let data = payload.get("data")?;
    let number = |name: &str| data[name].as_i64();
    let state = match &data["transactionStatus"] {
        // Kafka 4.1 to 4.3 print its number.
        Value::Number(number) => {
            let number = usize::try_from(number.as_u64()?).ok()?;
            (*STATES.get(number)?).to_owned()
        }
        Value::String(name) => name.clone(),
        _ => return None,
    };
    let topics = data["transactionPartitions"].as_array();
    let partitions = topics.into_iter().flatten().flat_map(|it| {
        let topic = it["topic"].as_str().unwrap_or_default();
        let of_topic = it["partitionIds"].as_array().into_iter().flatten();
        of_topic.map(move |partition| format!("{topic}-{partition}"))
    });
    Some(Transaction {
        state,
        producer: number("producerId"),
        epoch: number("producerEpoch"),
        timeout_ms: number("transactionTimeoutMs"),
        started_ms: number("transactionStartTimestampMs").filter(|it| *it >= 0),
        partitions: Some(partitions.collect()),
        ..Transaction::default()
    })
}

fn pairs(payload: &str) -> Option<Transaction> {
    let (_, state) = payload.split_once("state=")?;
    let (state, _) = state.split_once(',')?;
    // `[a-0]`, `Set(a-0)` or `HashSet(a-0)`.
    let partitions = value(payload, "partitions=").or(value(payload, "topicPartitions="))?;
    let partitions = partitions
        .split_once(['[', '('])?
        .1
        .split_once([']', ')'])?
        .0;
    let partitions = partitions.split(',').map(str::trim);
    let partitions = partitions.filter(|it| !it.is_empty()).map(str::to_owned);
    Some(Transaction {
        state: state.trim().to_owned(),
        producer: number(payload, "producerId:").or(number(payload, "producerId=")),
        epoch: number(payload, "producerEpoch:").or(number(payload, "producerEpoch=")),
        timeout_ms: number(payload, "txnTimeoutMs="),
        started_ms: number(payload, "txnStartTimestamp=").filter(|it| *it >= 0),
        // A dump prints no start time; the first update of a transaction stands in for it.
        updated_ms: number(payload, "txnLastUpdateTimestamp="),
        partitions: Some(partitions.collect()),
        ..Transaction::default()
    })
}
