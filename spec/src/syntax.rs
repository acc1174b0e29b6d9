//! The syntax that traces and scenario files share.

use crate::protocol::message::RequestKind;
use thiserror::Error;

/// A syntax error in a trace or scenario file.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("line {line}: {what}; expected {expected}")]
pub struct Unreadable {
    /// The line of the file, from 1.
    pub line: usize,
    /// What is wrong.
    pub what: String,
    /// What was expected.
    pub expected: String,
}

/// The non-empty lines, trimmed and without comments, with their numbers (from 1).
pub fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text
        .lines()
        .map(|text| text.split('#').next().unwrap_or_default().trim());
    (1..).zip(lines).filter(|(_, text)| !text.is_empty())
}

/// `key: value`, with any white space around the colon: no word of an action ends with one.
pub fn header_line(text: &str) -> Option<(&str, &str)> {
    let (key, value) = text.split_once(':')?;
    let key = key.trim_end();
    (!key.contains(char::is_whitespace)).then(|| (key, value.trim()))
}

/// A request's keyword in a trace.
pub fn request_word(kind: RequestKind) -> &'static str {
    match kind {
        RequestKind::InitProducerId => "init_producer_id",
        RequestKind::AddPartitionsToTxn => "add_partitions_to_txn",
        RequestKind::AddOffsetsToTxn => "add_offsets_to_txn",
        RequestKind::TxnOffsetCommit => "txn_offset_commit",
        RequestKind::EndTxn => "end_txn",
        RequestKind::OffsetFetch => "offset_fetch",
    }
}
