//! Writes batches and their index entries to the end of segments.

use std::io;
use std::sync::Arc;

use fencepost::batch::RecordBatch;
use fencepost::partition::{AbortedIndex, AbortedTxn};
use fencepost::types::{Offset, Timestamp};

use super::files::LogFiles;
use super::layout::Kind;
use super::limits::SegmentLimits;
use super::segment::Segment;
use crate::disk::DiskFile;
use crate::random::Random;
use crate::recent::FileWatch;

/// Bytes that are collected before they are written.
const BUFFER_BYTES: usize = 1 << 20;
/// Written files stay open until their fsync. With small segments, they would use up the journal's descriptors.
const MAX_UNSYNCED_FILES: usize = 12;
/// Free space that preallocation leaves, so that it cannot fill the disk.
const PREALLOCATION_HEADROOM: u64 = 512 << 20;

/// A buffered file appender.
#[derive(Debug)]
struct Output {
    file: Arc<dyn DiskFile>,
    watch: Option<Arc<FileWatch>>,
    offset: u64,
    bytes: Vec<u8>,
    full_bytes: usize,
    has_written: bool,
}

impl Output {
    fn push(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.bytes.extend_from_slice(bytes);
        if self.bytes.len() >= self.full_bytes {
            self.write()?;
        }
        Ok(())
    }

    fn write(&mut self) -> io::Result<()> {
        if !self.bytes.is_empty() {
            let write = || self.file.write_at(&self.bytes, self.offset);
            match &self.watch {
                Some(watch) => watch.write(write)?,
                None => write()?,
            }
            self.offset += self.bytes.len() as u64;
            self.bytes.clear();
            self.has_written = true;
        }
        Ok(())
    }
}

/// Appends to the last segment, and rolls new ones.
#[derive(Debug)]
pub(super) struct SegmentWriter<'a> {
    pub(super) files: LogFiles<'a>,
    limits: SegmentLimits,
    segments: Vec<Segment>,
    /// The last segment as of its last flush, where writing resumes.
    flushed: Option<Segment>,
    /// The files of the last segment that get something, in the order of [`Kind::OF_SEGMENT`].
    outputs: [Option<Output>; 4],
    /// Files that are written and not flushed.
    written: Vec<Arc<dyn DiskFile>>,
    /// Whether this is compaction's output, whose files get the `.swap` suffix.
    is_swapping: bool,
}

impl<'a> SegmentWriter<'a> {
    pub(super) fn new(
        files: LogFiles<'a>,
        limits: SegmentLimits,
        segments: Vec<Segment>,
        is_swapping: bool,
    ) -> Self {
        Self {
            files,
            limits,
            flushed: segments.last().cloned(),
            segments,
            outputs: Default::default(),
            written: Vec::new(),
            is_swapping,
        }
    }

    /// Whether the batch needs a new segment, as in Kafka's `LogSegment.shouldRoll`.
    pub(super) fn is_full(&self, batch: &RecordBatch, now: Timestamp) -> bool {
        let Some(segment) = self.segments.last() else {
            return true;
        };
        let bytes = segment.log_bytes + batch.bytes().len() as u64;
        let span = batch.last_offset().get() - segment.base.get();
        let age = match segment.has_timestamps() {
            true => batch
                .header()
                .max_timestamp
                .as_millis()
                .saturating_sub(segment.first_timestamp),
            false => segment
                .created
                .map_or_else(|| segment.age(now), |it| now.millis_since(it)),
        };
        segment.log_bytes > 0
            && (bytes > self.limits.bytes.min(i32::MAX as u64)
                || span > i64::from(i32::MAX)
                || segment.has_full_index(self.limits.index_bytes)
                || age > self.limits.ms - self.jitter(segment))
    }

    /// Derived from the segment's identity, so that it survives restarts without being stored.
    fn jitter(&self, segment: &Segment) -> i64 {
        let bound = self.limits.jitter_ms.min(self.limits.ms);
        if bound <= 0 {
            return 0;
        }
        let at = self.files.at;
        let parts = [
            at.topic.as_u64_pair().1,
            at.partition as u64,
            segment.base.get() as u64,
        ];
        let hash = parts
            .into_iter()
            .fold(0, |hash, part| Random::new(hash ^ part).number());
        (hash % bound as u64) as i64
    }

    /// Records the clock time of an append, for records without timestamps.
    pub(super) fn appended_at(&mut self, now: Timestamp) {
        // Recovery has no clock.
        if now.as_millis() >= 0 {
            let segment = self.last();
            segment.created.get_or_insert(now);
            segment.written(now.as_millis());
        }
    }

    /// Closes the last segment and begins the next one.
    pub(super) fn roll(&mut self, base: Offset) -> io::Result<()> {
        self.close()?;
        self.discard_interrupted_write()?;
        if self.written.len() >= MAX_UNSYNCED_FILES {
            self.written.drain(..).try_for_each(|file| file.sync())?;
        }
        let mut segment = Segment::new(base);
        segment.is_swapping = self.is_swapping;
        self.flushed = Some(segment.clone());
        self.segments.push(segment);
        // Kafka's tools require the index files next to a log, even if they are empty.
        for kind in Kind::OF_SEGMENT {
            self.output(kind)?;
        }
        let bytes = self.limits.bytes;
        if self.limits.preallocate
            && self.files.disk.available()?.saturating_sub(bytes) > PREALLOCATION_HEADROOM
        {
            self.output(Kind::Log)?.file.preallocate(bytes);
        }
        Ok(())
    }

    /// Cuts the last segment's files to their valid lengths. An interrupted checkpoint may have appended the batches that now
    /// begin a new segment, and tools that read the files would find those twice.
    fn discard_interrupted_write(&mut self) -> io::Result<()> {
        let Some(segment) = self.segments.last().filter(|_| !self.is_swapping) else {
            return Ok(());
        };
        for kind in Kind::OF_SEGMENT {
            let path = self.files.path(&kind.name(segment.base));
            let file = match self.files.disk.open(&path) {
                // A lost index does not stop writes.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                file => file?,
            };
            if file.len()? > segment.bytes(kind) {
                file.set_len(segment.bytes(kind))?;
                self.written.push(file);
            }
        }
        Ok(())
    }

    /// Indexes the latest time of the last segment, which gets nothing more.
    pub(super) fn close(&mut self) -> io::Result<()> {
        if let Some(entry) = self.segments.last_mut().and_then(Segment::index_time) {
            self.output(Kind::TimeIndex)?.push(&entry)?;
        }
        if self.limits.preallocate && !self.segments.is_empty() {
            let log = self.output(Kind::Log)?;
            log.write()?;
            log.file.set_len(log.offset)?;
        }
        self.write_outputs()
    }

    pub(super) fn push(&mut self, batch: &RecordBatch) -> io::Result<()> {
        let interval = self.limits.index_interval;
        self.output(Kind::Log)?.push(batch.bytes())?;
        let segment = self.last();
        segment.recent.push(batch, segment.log_bytes, segment.end);
        let entries = match self.is_swapping {
            true => self.last().push_indexed(batch, interval),
            false => self.last().push(batch, interval),
        };
        if let Some(entry) = entries.offset {
            self.output(Kind::OffsetIndex)?.push(&entry)?;
        }
        if let Some(entry) = entries.time {
            self.output(Kind::TimeIndex)?.push(&entry)?;
        }
        Ok(())
    }

    pub(super) fn push_aborted(&mut self, aborted: AbortedTxn) -> io::Result<()> {
        let mut index = AbortedIndex::default();
        index.append(aborted);
        let entry = index.to_bytes();
        self.last().push_txn_index(&entry);
        self.output(Kind::TxnIndex)?.push(&entry)
    }

    fn last(&mut self) -> &mut Segment {
        let last = self.segments.last_mut();
        last.expect("a segment was begun before anything is written")
    }

    fn output(&mut self, kind: Kind) -> io::Result<&mut Output> {
        let place = Kind::OF_SEGMENT.iter().position(|it| *it == kind);
        let output = &mut self.outputs[place.expect("a kind of file that segments have")];
        match output {
            Some(output) => Ok(output),
            None => {
                let flushed = self.flushed.as_ref().expect("a segment was begun");
                let offset = flushed.bytes(kind);
                let mut name = kind.name(flushed.base);
                if self.is_swapping {
                    name.push_str(super::layout::SWAP);
                }
                let file = self.files.open_end(&name, offset)?;
                let watch = match (kind, self.segments.last_mut()) {
                    (Kind::Log, Some(segment)) if !self.is_swapping => {
                        let begin = || self.files.disk.watch(&self.files.path(&name));
                        segment.recent.watch(begin)
                    }
                    _ => None,
                };
                Ok(output.insert(Output {
                    file,
                    watch,
                    offset,
                    bytes: Vec::new(),
                    full_bytes: self.files.disk.buffer_bytes(BUFFER_BYTES),
                    has_written: false,
                }))
            }
        }
    }

    fn write_outputs(&mut self) -> io::Result<()> {
        for output in &mut self.outputs {
            if let Some(mut output) = output.take() {
                output.write()?;
                if output.has_written && !self.files.defers_sync {
                    self.written.push(output.file);
                }
            }
        }
        if let Some((segment, budget)) = self.segments.last_mut().zip(self.files.recent) {
            segment.recent.finish_run(budget);
        }
        self.flushed = self.segments.last().cloned();
        Ok(())
    }

    /// Fsyncs the files, unless that is deferred. Directory entries are left to the caller.
    pub(super) fn finish(mut self) -> io::Result<Vec<Segment>> {
        self.write_outputs()?;
        for file in &self.written {
            file.sync()?;
        }
        Ok(self.segments)
    }
}
