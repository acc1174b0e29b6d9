//! Rebuilds missing indexes and snapshots from the log. Without indexes, reads would scan whole segments and appends would
//! fail.

use std::collections::BTreeSet;
use std::io;

use fencepost::types::Offset;

use super::files::{LogFiles, is_unusable, unless_full};
use super::layout::{DELETED, Kind, is_broker_owned};
use super::segment::Segment;
use super::stored_log::StoredLog;
use crate::findings::Finding;

/// The indexes that follow from the batches of one segment alone.
const KINDS: [Kind; 2] = [Kind::OffsetIndex, Kind::TimeIndex];

impl LogFiles<'_> {
    /// `names` lists the existing files. Segments that end at or before `start` are deleted and are skipped.
    pub(crate) fn mend(
        &self,
        log: &StoredLog,
        start: Offset,
        names: &BTreeSet<String>,
        index_interval: u64,
    ) -> io::Result<()> {
        // As in Kafka, a restart ends `file.delete.delay.ms`.
        for name in names
            .iter()
            .filter(|it| it.strip_suffix(DELETED).is_some_and(is_broker_owned))
        {
            self.disk.remove(&self.path(name))?;
        }
        let mut mended = self.mend_snapshots(log, start, names)?;
        let segments = log.segments.iter().enumerate();
        for (number, segment) in segments.filter(|(_, it)| it.end > start) {
            let is_last = number + 1 == log.segments.len();
            for kind in KINDS {
                if self.lacks(segment, kind, names, is_last)? {
                    self.index_again(segment, kind, index_interval)?;
                    mended += 1;
                }
            }
        }
        if mended > 0 {
            let description = format!(
                "{mended} files in {} were missing or truncated, and were rebuilt from the log. Check the disk",
                self.display("")
            );
            self.found(Finding::new(self.at, description));
        }
        Ok(())
    }

    /// Returns the number rebuilt. The first segment's snapshot cannot be, and is rarely needed.
    fn mend_snapshots(
        &self,
        log: &StoredLog,
        start: Offset,
        names: &BTreeSet<String>,
    ) -> io::Result<usize> {
        let mut mended = 0;
        let segments = log.segments.iter().enumerate().skip(1);
        for (number, segment) in segments.filter(|(_, it)| it.end > start) {
            let name = Kind::Snapshot.name(segment.base);
            if !names.contains(&name) {
                let error = io::Error::new(io::ErrorKind::NotFound, name);
                match self.take_again(log, number, segment.base, &error) {
                    Ok(_) => mended += 1,
                    Err(error) if is_unusable(&error) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(mended)
    }

    /// Only the last segment's indexes are measured: to the others nothing is added.
    fn lacks(
        &self,
        segment: &Segment,
        kind: Kind,
        names: &BTreeSet<String>,
        is_last: bool,
    ) -> io::Result<bool> {
        let (name, stored) = (kind.name(segment.base), segment.bytes(kind));
        Ok(match names.contains(&name) {
            true => is_last && self.open(&name)?.1 < stored,
            false => stored > 0,
        })
    }

    /// Rebuilds an index, padded or truncated to its checkpointed length in case the interval has changed.
    fn index_again(&self, segment: &Segment, kind: Kind, index_interval: u64) -> io::Result<()> {
        let mut again = Segment::new(segment.base);
        let (mut bytes, mut compacted) = (Vec::new(), Segment::new(segment.base));
        let mut every_batch = Vec::new();
        let scanned = self.scan(segment, |batch| {
            let entry = compacted.push_indexed(&batch, index_interval).offset;
            every_batch.extend(entry.iter().flatten());
            let entries = again.push(&batch, index_interval);
            match kind {
                Kind::OffsetIndex => bytes.extend(entries.offset.iter().flatten()),
                _ => bytes.extend(entries.time.iter().flatten()),
            }
            Ok(())
        });
        match scanned {
            Err(error) if !is_unusable(&error) => return Err(error),
            // Indexing stops at a corrupt batch, and lookups scan from the last entry.
            Ok(()) | Err(_) => {}
        }
        if kind == Kind::TimeIndex {
            // A closed segment has one more.
            bytes.extend(again.index_time().iter().flatten());
        }
        let size = match kind {
            Kind::OffsetIndex => super::segment::OFFSET_ENTRY,
            _ => super::segment::TIME_ENTRY,
        };
        let stored = segment.bytes(kind) as usize;
        // Only compaction indexes every batch. An empty index would be padded with zeros, which contradict the first batch.
        if kind == Kind::OffsetIndex && (every_batch.len() == stored || bytes.is_empty()) {
            bytes = every_batch;
        }
        while bytes.len() < stored {
            let last = bytes.len().checked_sub(size);
            let last = last.map_or_else(|| vec![0; size], |at| bytes[at..].to_vec());
            bytes.extend(last);
        }
        bytes.truncate(stored);
        unless_full(self.replace(&kind.name(segment.base), &bytes))
    }
}
