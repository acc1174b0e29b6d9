//! Splits a scenario into its `key: value` lines.

use crate::protocol::short_list::ShortList;
use crate::spelling;
use crate::syntax::{Unreadable, header_line, lines};

/// The keys of a scenario, each with an example value.
pub const KEYS: &[(&str, &str)] = &[
    ("scenario", "two-instances"),
    ("says", "A one-sentence description."),
    ("like", "late"),
    ("rules", "tv1, tv2"),
    ("breaks", "tv1 S2 S4"),
    ("P", "id 0, 2 transactions, send p0, commit offset"),
    ("Q", "id 0, send p0, after crash of P"),
    ("R", "no id, send p0, 2 in flight"),
    ("S", "id 1, 1 input, fetch offset, send p0, commit offset"),
    ("ids", "1"),
    ("brokers", "2"),
    ("partitions", "2"),
    ("group", "yes"),
    ("reader", "p0 read_committed, 1 seek"),
    ("start", "id 0 at 42/32764, next producer id 73"),
    ("faults", "timer 1, election 1"),
    ("resend", "txn_offset_commit"),
    ("answers", "at once"),
    ("retriable", "sent"),
    ("unawaited", "kept"),
    ("replication", "in steps"),
    ("application", "in steps"),
    ("follower", "yes"),
    ("routing", "stale"),
    ("rule", "log.timer_bumps_epoch=off"),
    ("invariant", "no overflow: id 0 epoch >= 0"),
];

/// Enough to set every rule and every cell of EndTxn's table, one per line.
const MAX_LINES: usize = 300;
/// Enough for every cell on one line.
const MAX_LINE_BYTES: usize = 8_192;

/// One line.
#[derive(Clone, Copy, Debug)]
pub(in crate::scenario) struct Field<'a> {
    pub line: usize,
    pub key: &'static str,
    pub value: &'a str,
}

/// Parses the lines, with their keys in canonical spelling.
pub(in crate::scenario) fn fields(text: &str) -> Result<Vec<Field<'_>>, Unreadable> {
    let keys = || KEYS.iter().map(|(key, _)| *key);
    let read = |(line, text): (usize, &'_ str)| -> Result<_, Unreadable> {
        let wrong = |what: String, expected: String| Unreadable {
            line,
            what,
            expected,
        };
        let (key, value) = header_line(text).ok_or_else(|| {
            wrong(
                format!("`{text}` is not KEY: VALUE"),
                "as in `faults: timer 1`".to_owned(),
            )
        })?;
        let known = keys().find(|known| known.eq_ignore_ascii_case(key));
        let known = known.ok_or_else(|| {
            wrong(
                format!("no key `{key}`"),
                spelling::expected("a scenario's key", key, keys()),
            )
        })?;
        Ok((line, known, value.len()))
    };
    let mut fields = Vec::new();
    for (line, text) in lines(text) {
        if fields.len() == MAX_LINES || text.len() > MAX_LINE_BYTES {
            return Err(Unreadable {
                line,
                what: "the scenario is too large".to_owned(),
                expected: format!(
                    "at most {MAX_LINES} lines of {MAX_LINE_BYTES} bytes, not counting comments"
                ),
            });
        }
        let (line, key, length) = read((line, text))?;
        fields.push(Field {
            line,
            key,
            value: &text[text.len() - length..],
        });
    }
    // Sort by key, so that each line comes after those that it depends on.
    fields.sort_short_by_key(|it| keys().position(|key| key == it.key));
    Ok(fields)
}
