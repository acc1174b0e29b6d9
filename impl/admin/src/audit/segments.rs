//! Reads the `.log` segments of a Kafka or Fencepost partition directory.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use fencepost::batch::{BatchError, RecordBatch};

use super::LogAudit;

/// Bytes up to the end of a batch's length.
const HEAD: usize = 12;
/// The largest valid batch length, which bounds the read after a corrupt one.
const LARGEST: u64 = i32::MAX as u64;

/// Why a directory cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SegmentError {
    /// An I/O error.
    #[error("{}: {error}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// It has no segments.
    #[error("{}: no .log files; expected a partition directory, such as /var/lib/kafka/orders-0", .0.display())]
    NoSegments(PathBuf),
    /// A batch is corrupt.
    #[error("{}, byte {at}: not a record batch: {error}", path.display())]
    Damaged {
        /// The segment.
        path: PathBuf,
        /// The batch's byte position.
        at: u64,
        /// The reason.
        error: BatchError,
    },
}

/// Reads all segments of a partition's directory, in order.
///
/// # Errors
/// [`SegmentError`].
pub fn read_partition(folder: &Path, audit: &mut LogAudit) -> Result<(), SegmentError> {
    let io_error = |error| SegmentError::Io {
        path: folder.to_owned(),
        error,
    };
    let mut segments = Vec::new();
    for entry in folder.read_dir().map_err(io_error)? {
        let path = entry.map_err(io_error)?.path();
        if path.extension().is_some_and(|it| it == "log") {
            segments.push(path);
        }
    }
    if segments.is_empty() {
        return Err(SegmentError::NoSegments(folder.to_owned()));
    }
    // The names are zero-padded base offsets.
    segments.sort();
    let last = segments.len() - 1;
    let mut segments = segments.iter().enumerate();
    segments.try_for_each(|(index, path)| segment(path, index == last, audit))
}

/// Only the last segment may end in a partial batch or preallocated zeros.
fn segment(path: &Path, is_last: bool, audit: &mut LogAudit) -> Result<(), SegmentError> {
    let io_error = |error| SegmentError::Io {
        path: path.to_owned(),
        error,
    };
    let corrupt = |at, error| SegmentError::Damaged {
        path: path.to_owned(),
        at,
        error,
    };
    let mut file = BufReader::with_capacity(1 << 20, File::open(path).map_err(io_error)?);
    audit.may_skip();
    if let Some(base) = path.file_stem().and_then(|it| it.to_str()?.parse().ok()) {
        audit.coverage.start_at(base);
    }
    let mut at = 0;
    loop {
        let batch = next_batch(&mut file).map_err(io_error)?;
        if batch.is_empty() {
            return Ok(());
        }
        let end = at + batch.len() as u64;
        // Fewer zeros than a batch's offset and length may be the start of one.
        let is_zero = batch == [0; HEAD];
        let taken = RecordBatch::parse(Bytes::from(batch)).and_then(|batch| audit.take(&batch));
        match taken {
            // These formats predate transactions.
            Ok(()) | Err(BatchError::Magic(0 | 1)) => at = end,
            Err(BatchError::Truncated { .. } | BatchError::Length(0)) if is_last => {
                if !(is_zero && has_only_zeros(&mut file).map_err(io_error)?) {
                    let length = file.get_ref().metadata().map_err(io_error)?.len();
                    audit.coverage.unread_bytes += length.max(end) - at;
                }
                return Ok(());
            }
            Err(error) => return Err(corrupt(at, error)),
        }
    }
}

fn has_only_zeros(file: &mut impl BufRead) -> io::Result<bool> {
    let other = file.bytes().find(|it| !matches!(it, Ok(0)));
    Ok(other.transpose()?.is_none())
}

/// Reads a possibly partial batch, or nothing at the end of the file.
fn next_batch(file: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut batch = Vec::new();
    file.take(HEAD as u64).read_to_end(&mut batch)?;
    if let Some(length) = batch.get(8..HEAD) {
        let length = length.iter().fold(0, |sum, it| sum << 8 | u64::from(*it));
        file.take(length.min(LARGEST)).read_to_end(&mut batch)?;
    }
    Ok(batch)
}
