//! A partition's log as files: the `.log` segments of a folder, as Apache Kafka and `fencepost serve` keep them.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use fencepost::batch::{BatchError, RecordBatch};

use super::LogAudit;

/// Bytes up to the end of a batch's length.
const HEAD: usize = 12;
/// Where a length is damaged, no more than this is read for it: the largest batch that a length can announce.
const LARGEST: u64 = i32::MAX as u64;

/// Why a folder cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SegmentError {
    /// The system refuses.
    #[error("{}: {error}", path.display())]
    Io {
        /// Which file or folder.
        path: PathBuf,
        /// Why.
        error: io::Error,
    },
    /// It has no segments.
    #[error("{}: no .log files; expected a partition directory, such as /var/lib/kafka/orders-0", .0.display())]
    NoSegments(PathBuf),
    /// A segment holds something else than batches.
    #[error("{}, byte {at}: not a record batch: {error}", path.display())]
    Damaged {
        /// Which segment.
        path: PathBuf,
        /// Where the batch begins.
        at: u64,
        /// What is wrong with it.
        error: BatchError,
    },
}

/// Reads all segments of a partition's folder, in order.
///
/// # Errors
/// [`SegmentError`].
pub fn read_partition(folder: &Path, audit: &mut LogAudit) -> Result<(), SegmentError> {
    let refused = |error| SegmentError::Io {
        path: folder.to_owned(),
        error,
    };
    let mut segments = Vec::new();
    for entry in folder.read_dir().map_err(refused)? {
        let path = entry.map_err(refused)?.path();
        if path.extension().is_some_and(|it| it == "log") {
            segments.push(path);
        }
    }
    if segments.is_empty() {
        return Err(SegmentError::NoSegments(folder.to_owned()));
    }
    // Their names are their first offsets, with as many digits each.
    segments.sort();
    let last = segments.len() - 1;
    let mut segments = segments.iter().enumerate();
    segments.try_for_each(|(index, path)| segment(path, index == last, audit))
}

/// Only the last segment may end in a batch that is being written, or in the zeros that it was made with.
fn segment(path: &Path, is_last: bool, audit: &mut LogAudit) -> Result<(), SegmentError> {
    let refused = |error| SegmentError::Io {
        path: path.to_owned(),
        error,
    };
    let damaged = |at, error| SegmentError::Damaged {
        path: path.to_owned(),
        at,
        error,
    };
    let mut file = BufReader::with_capacity(1 << 20, File::open(path).map_err(refused)?);
    let mut at = 0;
    loop {
        let batch = next_batch(&mut file).map_err(refused)?;
        if batch.is_empty() {
            return Ok(());
        }
        let end = at + batch.len() as u64;
        let taken = RecordBatch::parse(Bytes::from(batch)).and_then(|batch| audit.take(&batch));
        match taken {
            // Formats of before transactions.
            Ok(()) | Err(BatchError::Magic(0 | 1)) => at = end,
            Err(BatchError::Truncated { .. }) if is_last => return Ok(()),
            Err(BatchError::Length(0)) if is_last => return Ok(()),
            Err(error) => return Err(damaged(at, error)),
        }
    }
}

/// As much as there is of it: nothing at the end of the file.
fn next_batch(file: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut batch = Vec::new();
    file.take(HEAD as u64).read_to_end(&mut batch)?;
    if let Some(length) = batch.get(8..HEAD) {
        let length = length.iter().fold(0, |sum, it| sum << 8 | u64::from(*it));
        file.take(length.min(LARGEST)).read_to_end(&mut batch)?;
    }
    Ok(batch)
}
