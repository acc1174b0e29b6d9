//! The cases for `txn audit` and `explain`, which read the same log as segments and as a dump.

use fastrand::Rng;
use serde_json::Value;

use crate::evidence::corruption::corrupt_log;
use crate::evidence::history::{Batch, History};
use crate::evidence::oracle::{committed, is_plausible, stable};
use crate::evidence::segments::{dump, segment};
use crate::evidence::tools::{Report, audit, explain};

/// Runs both tools, and returns the dump too.
fn inspect(rng: &mut Rng, log: &[Batch]) -> (Report, Report, String) {
    let (first, second) = log.split_at(rng.usize(..=log.len()));
    let text = dump(log, rng.bool());
    (
        audit(&[segment(first), segment(second)]),
        explain(&text),
        text,
    )
}

fn findings(report: &Report) -> Vec<[&Value; 3]> {
    let all = report.json["findings"].as_array().into_iter().flatten();
    // These two need the markers' results, which a dump may omit.
    all.filter(|it| it["kind"] != "split" && it["kind"] != "overridden")
        .map(|it| ["kind", "first_offset", "producer_id"].map(|field| &it[field]))
        .collect()
}

/// With retention and compaction, and while transactions are open.
pub(crate) fn a_valid_log_has_no_findings(rng: &mut Rng) -> Result<bool, String> {
    let history = History::random(rng);
    let mut log = match rng.bool() {
        true => history.compacted(rng),
        false => history.log.clone(),
    };
    let start = history.log_start(rng);
    log.retain(|it| it.offset >= start);
    if rng.u8(..4) == 0 {
        log.truncate(rng.usize(1..=log.len()));
    }
    let (audited, explained, text) = inspect(rng, &log);
    audited.require(audited.code == 0, "no finding", &text)?;
    let is_open = stable(&log) < log.len();
    let is_clear = !explained.has("/findings") && explained.has("/open") == is_open;
    explained.require(is_clear && explained.verdict() == 0, "no finding", &text)?;
    Ok(true)
}

/// The log is valid, but a segment in its middle was not copied.
pub(crate) fn a_missing_segment_is_not_blamed_on_the_broker(rng: &mut Rng) -> Result<bool, String> {
    let log = History::random(rng).log;
    if log.len() < 3 {
        return Ok(false);
    }
    let start = rng.usize(1..log.len() - 1);
    let end = (start + rng.usize(1..4)).min(log.len() - 1);
    let (first, last) = (&log[..start], &log[end..]);
    let text = dump(first, true) + &dump(last, true);
    let audited = audit(&[segment(first), segment(last)]);
    let explained = explain(&text);
    for (report, gap) in [
        (&audited, "/partitions/0/missing_offsets"),
        (&explained, "/missing_offsets"),
    ] {
        let mut findings = report.json["findings"].as_array().into_iter().flatten();
        let is_qualified = report.verdict() != 1 && findings.all(|it| it["inconclusive"] == true);
        report.require(is_qualified && report.has(gap), "no accusation", &text)?;
    }
    // The last batches' lines are malformed, as in a shortened paste.
    let malformed = dump(&log[..end], true) + &dump(last, true).replace("producerId", "...");
    for (report, text) in [(explained, &text), (explain(&malformed), &malformed)] {
        let is_right = stable(&log) < log.len() || !report.mentions("is held open");
        report.require(is_right, "no open transaction", text)?;
    }
    Ok(true)
}

pub(crate) fn a_corrupt_log_is_reported_by_both_tools(rng: &mut Rng) -> Result<bool, String> {
    let history = History::random(rng);
    let log = corrupt_log(rng, &history.log);
    if committed(&log) == committed(&history.log) {
        return Ok(false);
    }
    let (audited, explained, text) = inspect(rng, &log);
    let signs = [
        (
            &audited,
            ["/partitions/0/open", "/partitions/0/missing_offsets"],
        ),
        (&explained, ["/open", "/missing_offsets"]),
    ];
    for (report, signs) in signs {
        match !log.is_empty() && is_plausible(&log) {
            true => {
                let is_qualified = report.mentions("cannot show") || report.has("/findings");
                report.require(is_qualified, "the limits of a log", &text)?;
            }
            false => {
                let is_reported = report.verdict() != 0 || signs.iter().any(|it| report.has(it));
                report.require(is_reported, "a report", &text)?;
            }
        }
    }
    let expected = findings(&audited);
    explained.require(
        findings(&explained) == expected,
        &format!("{expected:?}"),
        &text,
    )?;
    Ok(true)
}

/// A segment, a dump or a table that ends in the middle of a batch or row.
pub(crate) fn a_truncated_file_is_reported(rng: &mut Rng) -> Result<bool, String> {
    let log = History::random(rng).log;
    let (whole, cut) = log.split_at(rng.usize(..log.len()));
    let partial = segment(&cut[..1]);
    // A batch begins with zeros, which alone are preallocated space.
    let partial = &partial[..rng.usize(12..partial.len())];
    let report = audit(&[[&segment(whole), partial].concat()]);
    report.require(report.code == 2, "inconclusive", &dump(whole, false))?;

    let mut text = dump(&log[..=whole.len()], false);
    let line = text.rfind("baseOffset").expect("a batch");
    text.truncate(rng.usize(line + 1..=text.rfind("isControl").expect("a batch")));
    let report = explain(&text);
    report.require(
        report.verdict() == 2 || report.has("/skipped_lines"),
        "a skipped line",
        &text,
    )?;

    let head = "ProducerId\tProducerEpoch\tLatestCoordinatorEpoch\tLastSequence\tLastTimestamp\tCurrentTransactionStartOffset\t\n\
                8\t0\t0\t4\t1767261600000\tNone\t\n";
    let row = "7\t3\t0\t12\t1767261600000\t41\t\n";
    let text = format!("{head}{}", &row[..rng.usize(1..row.len())]);
    let report = explain(&text);
    report.require(
        report.verdict() == 2 || report.has("/open"),
        "no all-clear",
        &text,
    )?;
    Ok(true)
}
