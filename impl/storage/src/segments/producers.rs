//! Producer snapshots, which are derived from the log.
//!
//! A missing or corrupt file is rebuilt from the previous snapshot and the batches after it.

use std::io;
use std::ops::Deref;

use fencepost::partition::{ProducerStates, Snapshot};
use fencepost::types::Offset;

use super::files::{LogFiles, invalid, is_unusable, unless_full};
use super::layout::Kind;
use super::stored_log::StoredLog;
use crate::findings::Finding;

impl LogFiles<'_> {
    /// The producers at the end of the log.
    pub(crate) fn producers(&self, log: &StoredLog) -> io::Result<ProducerStates> {
        let at_end = |at| self.producers_at(log, log.segments.len(), at);
        log.snapshot
            .map_or_else(|| Ok(ProducerStates::default()), at_end)
    }

    /// The producers when the segment with this number began.
    pub(super) fn producers_before(
        &self,
        log: &StoredLog,
        number: usize,
    ) -> io::Result<ProducerStates> {
        self.producers_at(log, number, log.segments[number].base)
    }

    /// The producer state after the first `count` segments, from the snapshot there.
    fn producers_at(
        &self,
        log: &StoredLog,
        count: usize,
        at: Offset,
    ) -> io::Result<ProducerStates> {
        let error = match self.snapshot(at) {
            Err(error) if is_unusable(&error) => error,
            other => return other,
        };
        let producers = self.take_again(log, count, at, &error)?;
        let then = match log.segments.is_empty() {
            true => {
                "The log is empty, so it cannot be rebuilt: a producer retry may create a duplicate"
            }
            false => "It was rebuilt from the records before it",
        };
        let description = format!("{error}. {then}. Check the disk");
        self.found(Finding::new(self.at, description));
        Ok(producers)
    }

    /// Rebuilds a snapshot that failed to load with `error`.
    pub(super) fn take_again(
        &self,
        log: &StoredLog,
        count: usize,
        at: Offset,
        error: &io::Error,
    ) -> io::Result<ProducerStates> {
        let producers = self.follow(log, count, error)?;
        // Synced immediately, because its source may be deleted.
        unless_full(self.write_snapshot(at, &producers))?;
        self.sync_names()?;
        Ok(producers)
    }

    /// Replays the log from the last readable snapshot.
    fn follow(
        &self,
        log: &StoredLog,
        count: usize,
        error: &io::Error,
    ) -> io::Result<ProducerStates> {
        let mut from = count;
        let mut producers = loop {
            if from == 0 {
                // Compaction leaves the last batch of each producer.
                let is_whole = log.start == Offset::ZERO;
                // Removing an empty log's snapshot is how an operator gives up its producers.
                let is_removed = log.segments.is_empty() && error.kind() == io::ErrorKind::NotFound;
                if is_whole || is_removed || self.begins_long_ago(log) {
                    break ProducerStates::default();
                }
                let why = "and there is no earlier snapshot to rebuild it from";
                return Err(io::Error::new(error.kind(), format!("{error}, {why}")));
            }
            from -= 1;
            match self.snapshot(log.segments[from].base) {
                Ok(producers) => break producers,
                Err(error) if is_unusable(&error) => {}
                Err(error) => return Err(error),
            }
        };
        for segment in &log.segments[from..count] {
            self.scan(segment, |batch| {
                producers.apply(&batch).map(drop).map_err(io::Error::other)
            })?;
        }
        Ok(producers)
    }

    /// Whether every producer that last wrote before the first segment has expired.
    fn begins_long_ago(&self, log: &StoredLog) -> bool {
        let latest = log.segments.iter().map(|it| it.max_timestamp).max();
        let first = log.segments.first().map(|it| it.first_timestamp);
        first.zip(latest).is_some_and(|(first, latest)| {
            first >= 0 && latest.saturating_sub(first) >= self.producer_expiration_ms
        })
    }

    /// Reads the snapshot at an offset. Offset 0 has no producers.
    fn snapshot(&self, at: Offset) -> io::Result<ProducerStates> {
        if at == Offset::ZERO {
            return Ok(ProducerStates::default());
        }
        let name = Kind::Snapshot.name(at);
        let bytes = self.read_whole(&name)?;
        let snapshot = Snapshot::from_bytes(at, &bytes);
        let snapshot = snapshot.map_err(|it| invalid(&self.display(&name), it))?;
        Ok(snapshot.producers)
    }

    pub(super) fn write_snapshot(&self, at: Offset, producers: &ProducerStates) -> io::Result<()> {
        self.replace(&Kind::Snapshot.name(at), &snapshot_bytes(at, producers))
    }

    /// Like [`Self::write_snapshot`], but saves the fsync if the last snapshot of `log` is identical.
    pub(super) fn update_snapshot(
        &self,
        log: &StoredLog,
        at: Offset,
        producers: &ProducerStates,
    ) -> io::Result<()> {
        if log.snapshot == Some(at)
            && self.holds(&Kind::Snapshot.name(at), &snapshot_bytes(at, producers))
        {
            return Ok(());
        }
        self.write_snapshot(at, producers)
    }
}

fn snapshot_bytes(offset: Offset, producers: &ProducerStates) -> impl Deref<Target = [u8]> {
    let producers = producers.clone();
    Snapshot { offset, producers }.to_bytes()
}
