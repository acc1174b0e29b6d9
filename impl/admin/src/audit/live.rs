//! Reads a partition's log from its leader.

use std::ops::Range;

use fencepost::batch::{BatchError, RecordBatch};
use fencepost_client::{Connection, ErrorCode, IsolationLevel, TopicPartition, WireError};

use super::LogAudit;

/// The least number of offsets that are read before a time window.
const MIN_CONTEXT: i64 = 1_000;
const MAX_BYTES: usize = 8 * 1024 * 1024;
/// The ListOffsets timestamp for the log start offset.
const EARLIEST: i64 = -2;

/// Why a log cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LiveError {
    /// The response is missing or malformed.
    #[error(transparent)]
    Wire(#[from] WireError),
    /// The broker returned an error.
    #[error("{0}")]
    Refused(ErrorCode),
    /// A batch is corrupt.
    #[error("at offset {offset}: {error}")]
    Damaged {
        /// Its offset.
        offset: i64,
        /// The reason.
        error: BatchError,
    },
}

/// Reads the partition's current batches, optionally from a timestamp in milliseconds. Returns the offset reached.
///
/// # Errors
/// [`LiveError`].
pub fn read_live(
    leader: &mut Connection,
    partition: &TopicPartition,
    since: Option<i64>,
    take: impl FnMut(&RecordBatch) -> Result<(), BatchError>,
) -> Result<i64, LiveError> {
    let window = offsets_since(leader, partition, since)?;
    read_offsets(leader, partition, window, take)
}

/// Audits the partition's current batches, optionally from a timestamp in milliseconds.
///
/// A marker has the broker's time, but the records that it decides may be much older, or carry an event time. The audit
/// therefore reaches back until it has the previous marker of every producer in the window. It reads some context even for an empty
/// window, because a marker in another partition's window may contradict it.
pub(crate) fn audit_live(
    leader: &mut Connection,
    partition: &TopicPartition,
    since: Option<i64>,
) -> Result<LogAudit, LiveError> {
    let window = offsets_since(leader, partition, since)?;
    let log_start = match since {
        Some(_) => offsets_since(leader, partition, None)?.start,
        None => window.start,
    };
    let mut context = MIN_CONTEXT;
    loop {
        let start = window.start.saturating_sub(context).max(log_start);
        let mut audit = LogAudit::of_window(window.start);
        let reached = read_offsets(leader, partition, start..window.end, |it| audit.take(it))?;
        if start == log_start || !audit.lacks_context() {
            audit.lacks_tail(window.end.max(reached).abs_diff(reached));
            return Ok(audit);
        }
        // Geometric growth keeps the total within a small multiple of the last pass.
        context = (window.end - start).saturating_mul(4);
    }
}

/// The offsets from the first record with at least this timestamp to the high watermark.
fn offsets_since(
    leader: &mut Connection,
    partition: &TopicPartition,
    since: Option<i64>,
) -> Result<Range<i64>, LiveError> {
    let (error, end) = leader.latest_offset(partition, IsolationLevel::ReadUncommitted)?;
    accepted(error)?;
    let (error, first) = leader.offset_of_time(partition, since.unwrap_or(EARLIEST))?;
    accepted(error)?;
    // Nothing was written since.
    Ok(if first < 0 { end..end } else { first..end })
}

/// Returns the offset reached.
fn read_offsets(
    leader: &mut Connection,
    partition: &TopicPartition,
    Range {
        start: mut next,
        end,
    }: Range<i64>,
    mut take: impl FnMut(&RecordBatch) -> Result<(), BatchError>,
) -> Result<i64, LiveError> {
    while next < end {
        let (error, mut log) = leader.fetch_log(partition, next, MAX_BYTES)?;
        accepted(error)?;
        let before = next;
        while !log.is_empty() {
            let corrupt = |error| LiveError::Damaged {
                offset: next,
                error,
            };
            match RecordBatch::parse_first(log) {
                Ok((batch, rest)) => {
                    take(&batch).map_err(corrupt)?;
                    (next, log) = (batch.next_offset().get(), rest);
                }
                // A response may end inside a batch.
                Err(BatchError::Truncated { .. }) if next > before => break,
                Err(error) => return Err(corrupt(error)),
            }
        }
        if next <= before {
            // Compaction removed the remaining offsets.
            break;
        }
    }
    Ok(next)
}

fn accepted(error: ErrorCode) -> Result<(), LiveError> {
    match error {
        ErrorCode::NONE => Ok(()),
        code => Err(LiveError::Refused(code)),
    }
}
