//! Scans a log file for its valid prefix, and distinguishes a torn write from corruption.

use bytes::Bytes;

use super::error::BatchError;
use super::record_batch::RecordBatch;
use crate::types::Offset;

/// How the bytes of a log end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ScanEnd {
    /// With the last whole batch.
    Clean,
    /// A torn write: no valid batch follows, so the log can be truncated here.
    TornTail(BatchError),
    /// Corruption: valid batches follow, so truncating here would lose data.
    Damaged(BatchError),
}

/// The result of a scan.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Scan {
    /// The whole batches up to the end or to the first bad one.
    pub batches: Vec<RecordBatch>,
    /// Bytes that those batches take.
    pub valid_bytes: usize,
    /// How the bytes end.
    pub end: ScanEnd,
}

/// Reads consecutive batches. A batch that overlaps its predecessor's offsets counts as corrupt.
#[must_use]
pub fn scan(bytes: Bytes) -> Scan {
    let mut batches: Vec<RecordBatch> = Vec::new();
    let mut rest = bytes.clone();
    let end = loop {
        if rest.is_empty() {
            break ScanEnd::Clean;
        }
        let expected = batches.last().map(RecordBatch::next_offset);
        let read = RecordBatch::parse_first(rest.clone()).and_then(|(batch, after)| {
            if expected.is_some_and(|expected| batch.base_offset() < expected) {
                return Err(BatchError::OffsetRange);
            }
            Ok((batch, after))
        });
        match read {
            Ok((batch, after)) => {
                batches.push(batch);
                rest = after;
            }
            Err(error) if is_torn(&rest, expected) => break ScanEnd::TornTail(error),
            Err(error) => break ScanEnd::Damaged(error),
        }
    };
    Scan {
        batches,
        valid_bytes: bytes.len() - rest.len(),
        end,
    }
}

/// No valid batch follows a torn write, so one with a later offset indicates corruption. A record value that contains such
/// a batch makes a torn write look like corruption, which is the safe mistake.
fn is_torn(rest: &Bytes, expected: Option<Offset>) -> bool {
    !(1..rest.len()).any(|at| {
        RecordBatch::parse_first(rest.slice(at..))
            .is_ok_and(|(batch, _)| Some(batch.base_offset()) > expected)
    })
}
