//! Reads a partition's log from its leader.

use std::ops::Range;

use fencepost::batch::{BatchError, RecordBatch};
use fencepost_wire::{Connection, ErrorCode, IsolationLevel, TopicPartition, WireError};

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
    read_offsets(leader, partition, since, take).map(|unread| unread.start)
}

/// Returns the offsets from the one reached to the high watermark.
pub(crate) fn read_offsets(
    leader: &mut Connection,
    partition: &TopicPartition,
    since: Option<i64>,
    mut take: impl FnMut(&RecordBatch) -> Result<(), BatchError>,
) -> Result<Range<i64>, LiveError> {
    let (error, end) = leader.latest_offset(partition, IsolationLevel::ReadUncommitted)?;
    accepted(error)?;
    let (error, first) = leader.offset_of_time(partition, since.unwrap_or(EARLIEST))?;
    accepted(error)?;
    // Nothing was written since.
    let mut next = if first < 0 { end } else { first };
    while next < end {
        let (error, mut log) = leader.fetch_log(partition, next, MAX_BYTES)?;
        accepted(error)?;
        let before = next;
        while !log.is_empty() {
            let damaged = |error| LiveError::Damaged {
                offset: next,
                error,
            };
            match RecordBatch::parse_first(log) {
                Ok((batch, rest)) => {
                    take(&batch).map_err(damaged)?;
                    (next, log) = (batch.next_offset().get(), rest);
                }
                // A response may end inside a batch.
                Err(BatchError::Truncated { .. }) if next > before => break,
                Err(error) => return Err(damaged(error)),
            }
        }
        if next <= before {
            // Compaction removed the remaining offsets.
            break;
        }
    }
    Ok(next..end.max(next))
}

fn accepted(error: ErrorCode) -> Result<(), LiveError> {
    match error {
        ErrorCode::NONE => Ok(()),
        refused => Err(LiveError::Refused(refused)),
    }
}
