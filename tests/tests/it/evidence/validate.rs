//! The cases for `validate`.

use fastrand::Rng;
use serde_json::Value;

use crate::evidence::corruption::{corrupt, corrupt_log};
use crate::evidence::history::{Batch, History};
use crate::evidence::oracle::{by_producer, committed};
use crate::evidence::recording::Recording;
use crate::evidence::tools::validate;

/// With retention, compaction, size limits, retries, and a recording that starts or stops anywhere.
pub(crate) fn a_valid_recording_is_accepted(rng: &mut Rng) -> Result<bool, String> {
    let history = History::random(rng);
    let mut recording = Recording::of(&history, &history.log, Some(rng));
    let is_compacted = rng.u8(..4) == 0;
    let log = match is_compacted {
        true => history.compacted(rng),
        false => history.log.clone(),
    };
    for _ in 0..rng.u8(1..3) {
        let start = history.log_start(rng);
        recording.consume(rng, &log, start, |_, _| {});
    }
    let all = recording.lines.len();
    let lines = match rng.u8(..4) {
        0 => &recording.lines[rng.usize(..all)..],
        1 => &recording.lines[..rng.usize(..all)],
        _ => &recording.lines[..],
    };
    let text = lines.join("\n");
    let report = validate(&text, history.is_tv2, is_compacted);
    let is_checked = report.has("/judged");
    let starts_late =
        lines.first() != recording.lines.first() && report.has("/unchecked_transactions");
    report.require(
        report.code == if is_checked && !starts_late { 0 } else { 2 },
        "no accusation",
        &text,
    )?;
    let is_whole = lines.len() == all && !is_compacted;
    let has_unfetched = log
        .iter()
        .any(|it| it.marker.is_none() && it.producer.0 >= 0 && !is_fetched(lines, it.offset));
    report.require(
        !is_whole || is_checked && report.has("/limitations") == has_unfetched,
        "a limitation exactly if records were not fetched",
        &text,
    )?;
    Ok(is_checked)
}

fn is_fetched(lines: &[String], offset: i64) -> bool {
    lines.iter().any(|line| {
        let event: Value = line.parse().expect("JSON");
        let batches = event["answer"]["partitions"][0]["batches"].as_array();
        batches.is_some_and(|all| all.iter().any(|it| it["offset"] == offset))
    })
}

/// The broker acknowledges everything, and serves a corrupt log faithfully.
pub(crate) fn a_recording_of_a_corrupt_log_is_not_accepted(rng: &mut Rng) -> Result<bool, String> {
    let history = History::random(rng);
    let log = corrupt_log(rng, &history.log);
    let mut recording = Recording::of(&history, &log, None);
    let received = recording.consume(rng, &log, 0, |_, _| {});
    require_report(rng, &history, 0, &recording, received)
}

/// The log is correct, and one response is not.
pub(crate) fn a_corrupt_fetch_response_is_not_accepted(rng: &mut Rng) -> Result<bool, String> {
    let history = History::random(rng);
    let mut recording = Recording::of(&history, &history.log, None);
    let (start, mut is_corrupted) = (history.log_start(rng), false);
    let received = recording.consume(rng, &history.log, start, |rng, response| {
        if response.batches.len() > 1 && !std::mem::replace(&mut is_corrupted, true) {
            match !response.aborted.is_empty() && rng.bool() {
                true => corrupt(rng, &mut response.aborted),
                false => corrupt(rng, &mut response.batches),
            }
        }
    });
    require_report(rng, &history, start, &recording, received)
}

/// Requires a violation or a stated limitation if the consumer has not received exactly what was committed.
fn require_report(
    rng: &mut Rng,
    history: &History,
    start: i64,
    recording: &Recording,
    received: Vec<Batch>,
) -> Result<bool, String> {
    let mut expected = committed(&history.log);
    expected.retain(|name| history.log[*name].offset >= start);
    if by_producer(received) == expected {
        return Ok(false);
    }
    let text = recording.lines.join("\n");
    let report = validate(&text, history.is_tv2, rng.u8(..4) == 0);
    // The consumer has read to the end, so it is no report that it has not.
    let mut limitations = report.json["limitations"].as_array().into_iter().flatten();
    report.require(
        report.code != 0 || limitations.any(|it| it["kind"] != "unfetched-records"),
        "a report",
        &text,
    )?;
    Ok(true)
}

/// The broker is correct, but the file has lost or repeated a response.
pub(crate) fn a_damaged_recording_is_not_blamed_on_the_broker(
    rng: &mut Rng,
) -> Result<bool, String> {
    let history = History::random(rng);
    let mut recording = Recording::of(&history, &history.log, None);
    recording.consume(rng, &history.log, 0, |_, _| {});
    let mut lines = recording.lines;
    let at = rng.usize(..lines.len()) | 1;
    match rng.u8(..4) {
        0 => drop(lines.remove(at)),
        1 => drop(lines.remove(at - 1)),
        2 => lines.insert(at, lines[at].clone()),
        _ => lines.swap(at - 1, at),
    }
    let text = lines.join("\n");
    let report = validate(&text, history.is_tv2, false);
    let is_noted = report.has("/without_response") || report.has("/unseen");
    report.require(
        report.code == 2 || report.code == 0 && is_noted,
        "a note on the damage",
        &text,
    )?;
    Ok(true)
}

/// One number of a request or response is off by one, or at a limit of its type. The command must neither hang nor panic.
pub(crate) fn a_recording_with_a_wrong_number_gets_a_verdict(
    rng: &mut Rng,
) -> Result<bool, String> {
    let history = History::random(rng);
    let mut recording = Recording::of(&history, &history.log, None);
    recording.consume(rng, &history.log, 0, |_, _| {});
    let events = recording
        .lines
        .iter()
        .map(|it| it.parse::<Value>().expect("JSON"));
    let mut events = Vec::from_iter(events);
    let all = Vec::from_iter(events.iter_mut().flat_map(numbers));
    let number = rng.choice(all).expect("a number");
    let old = number.as_i64().expect("an integer");
    let new = [
        old - 1,
        old + 1,
        -1,
        0,
        i16::MAX.into(),
        i32::MAX.into(),
        i64::MAX,
        i64::MIN,
    ];
    *number = rng.choice(new).into();
    let text = String::from_iter(events.iter().map(|it| format!("{it}\n")));
    let report = validate(&text, history.is_tv2, false);
    report.require(!report.mentions("panicked"), "a verdict", &text)?;
    Ok(report.code == 1)
}

fn numbers(value: &mut Value) -> Vec<&mut Value> {
    match value {
        Value::Number(_) => vec![value],
        Value::Array(items) => items.iter_mut().flat_map(numbers).collect(),
        Value::Object(fields) => fields.values_mut().flat_map(numbers).collect(),
        Value::Null | Value::Bool(_) | Value::String(_) => Vec::new(),
    }
}
