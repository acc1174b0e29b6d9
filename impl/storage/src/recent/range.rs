//! Recently written batches that a fetch has selected, and that are still only in their file.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::partition::Outline;
use fencepost::types::Offset;

use super::watch::FileWatch;

/// A batch's base offset, length, leader epoch, format version and checksum. The checksum covers everything after them.
const HEAD_BYTES: usize = 21;

/// A batch's place in its segment, and enough of its content to recognize it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Placed {
    outline: Outline,
    previous_end: Offset,
    /// A segment has less than 2 GiB.
    position: u32,
    bytes: u32,
    head_checksum: u32,
    last_byte: u8,
}

impl Placed {
    pub(super) fn of(batch: &RecordBatch, position: u64, previous_end: Offset) -> Self {
        let bytes = batch.bytes();
        Self {
            outline: Outline::of(batch),
            previous_end,
            position: position as u32,
            bytes: bytes.len() as u32,
            head_checksum: head_checksum(batch),
            last_byte: bytes[bytes.len() - 1],
        }
    }

    pub(super) fn next_offset(&self) -> Offset {
        self.outline.next_offset()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes as usize
    }

    /// Whether no earlier batch of the segment ends after this offset.
    pub(super) fn is_first_after(&self, offset: Offset) -> bool {
        self.previous_end <= offset
    }

    pub(super) fn follows(&self, other: &Self) -> bool {
        self.position == other.position + other.bytes
    }

    fn verify(&self, bytes: Bytes) -> io::Result<RecordBatch> {
        match RecordBatch::parse(bytes) {
            Ok(batch) if head_checksum(&batch) == self.head_checksum => Ok(batch),
            _ => Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the segment no longer has the batch that was written to it",
            )),
        }
    }
}

fn head_checksum(batch: &RecordBatch) -> u32 {
    crc32c::crc32c(&batch.bytes()[..HEAD_BYTES])
}

/// One or more consecutive batches of a segment file.
#[derive(Clone, Debug)]
pub struct RecentRange {
    watch: Arc<FileWatch>,
    batches: Arc<[Placed]>,
}

impl PartialEq for RecentRange {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.batches, &other.batches)
    }
}

impl RecentRange {
    /// `None` if there are no batches, or their file is in doubt.
    pub(super) fn new(watch: &Arc<FileWatch>, batches: Vec<Placed>) -> Option<Self> {
        if batches.is_empty() || !watch.is_intact() {
            return None;
        }
        Some(Self {
            watch: Arc::clone(watch),
            batches: batches.into(),
        })
    }

    /// The size of the batches.
    #[must_use]
    pub fn bytes(&self) -> usize {
        (self.last().position + self.last().bytes - self.batches[0].position) as usize
    }

    /// The offset after the last record.
    #[must_use]
    pub fn next_offset(&self) -> Offset {
        self.last().next_offset()
    }

    /// What a partition must know of each batch.
    #[must_use]
    pub fn outlines(&self) -> Vec<Outline> {
        self.batches.iter().map(|it| it.outline).collect()
    }

    /// The last byte of the last batch. Sent from memory, it completes the batches only after the others have proved right.
    #[must_use]
    pub fn last_byte(&self) -> u8 {
        self.last().last_byte
    }

    fn last(&self) -> &Placed {
        &self.batches[self.batches.len() - 1]
    }

    /// Lets `send` take bytes from the file, in which the batches begin at the given position. Afterwards, ask
    /// [`Self::is_intact`] whether it took the right ones.
    ///
    /// # Errors
    /// Those of `send`, or the file cannot be opened.
    pub fn lend<T>(&self, send: impl FnOnce(&File, u64) -> io::Result<T>) -> io::Result<T> {
        let position = self.batches[0].position.into();
        self.watch.read(|file| send(file, position))
    }

    /// Whether all that was taken from the file so far is what the broker wrote. If not, only [`Self::read`] can tell.
    #[must_use]
    pub fn is_intact(&self) -> bool {
        self.watch.is_intact()
    }

    /// Reads the batches, and verifies every byte.
    ///
    /// # Errors
    /// An I/O error, or `InvalidData` if the file no longer has these batches. No later fetch then selects batches of this file
    /// as recent, so [`crate::Reader::read`] finds and reports the cause.
    pub fn read(&self) -> io::Result<Vec<RecordBatch>> {
        let read = self.lend(|file, position| {
            let mut bytes = vec![0; self.bytes()];
            file.read_exact_at(&mut bytes, position)?;
            let mut rest = Bytes::from(bytes);
            let batches = self.batches.iter();
            batches
                .map(|it| it.verify(rest.split_to(it.bytes())))
                .collect()
        });
        read.inspect_err(|_| self.watch.doubt())
    }
}
