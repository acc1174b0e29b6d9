//! The `.txnindex` files, which list each segment's aborted transactions.
//!
//! A wrong entry would expose aborted records or hide committed ones. Kafka's format has no checksum, so the checkpoint holds
//! one per file. A file that does not match is rebuilt from the segment's batches and the producer snapshot before them.

use std::io;

use fencepost::partition::{AbortedIndex, AbortedTxn};
use fencepost::types::Offset;

use super::files::{LogFiles, invalid, is_unusable};
use super::layout::Kind;
use super::segment::Segment;
use super::stored_log::StoredLog;
use crate::findings::Finding;

impl LogFiles<'_> {
    /// The transaction index of the whole log.
    pub(crate) fn aborted(&self, log: &StoredLog) -> io::Result<AbortedIndex> {
        let mut all = AbortedIndex::default();
        for number in 0..log.segments.len() {
            for entry in self.aborted_in(log, number)?.iter() {
                all.append(*entry);
            }
        }
        Ok(all)
    }

    /// The transaction index of the segment with this number.
    pub(super) fn aborted_in(&self, log: &StoredLog, number: usize) -> io::Result<AbortedIndex> {
        let segment = &log.segments[number];
        match self.read_txn_index(segment) {
            Ok(index) if segment.txn_index_crc.is_some() => Ok(index),
            // Formats 1 and 2 stored no checksum. Their file is used only if nothing is left to rebuild it from.
            Ok(unverified) => match self.rebuild_txn_index(log, number) {
                Err(error) if is_unusable(&error) => Ok(unverified),
                rebuilt => rebuilt,
            },
            Err(error) if is_unusable(&error) => {
                let index = self.rebuild_txn_index(log, number)?;
                let message = format!("{error}. It was rebuilt from the records. Check the disk");
                self.found(Finding::new(self.at, message));
                Ok(index)
            }
            Err(error) => Err(error),
        }
    }

    /// Rewrites corrupt transaction indexes and adds missing checksums, for the segments that end after `start`. Returns the
    /// log if its description has changed. Until a checkpoint records that, a restart repeats the repair.
    pub(crate) fn repair_txn_indexes(
        &self,
        log: &StoredLog,
        start: Offset,
    ) -> io::Result<Option<StoredLog>> {
        let mut repaired = None;
        let segments = log.segments.iter().enumerate();
        for (number, segment) in segments.filter(|(_, it)| it.end > start) {
            let stored = self.read_txn_index(segment).ok();
            if stored.is_some() && segment.txn_index_crc.is_some() {
                continue;
            }
            let index = self.aborted_in(log, number)?;
            let bytes = index.to_bytes();
            if stored != Some(index) {
                match self.replace(&Kind::TxnIndex.name(segment.base), &bytes) {
                    // The broker must start on a full disk. The index is rebuilt whenever it is read.
                    Err(error) if error.kind() == io::ErrorKind::StorageFull => continue,
                    written => written?,
                }
                self.sync_names()?;
            }
            repaired.get_or_insert_with(|| log.clone()).segments[number].set_txn_index(&bytes);
        }
        Ok(repaired)
    }

    fn read_txn_index(&self, segment: &Segment) -> io::Result<AbortedIndex> {
        if segment.txn_index_bytes == 0 {
            return Ok(AbortedIndex::default());
        }
        let name = Kind::TxnIndex.name(segment.base);
        let bytes = self.read_front(&name, segment.txn_index_bytes)?;
        if segment
            .txn_index_crc
            .is_some_and(|it| it != crc32c::crc32c(&bytes))
        {
            return Err(invalid(&self.display(&name), "checksum mismatch"));
        }
        AbortedIndex::from_bytes(&bytes).map_err(|it| invalid(&self.display(&name), it))
    }

    fn rebuild_txn_index(&self, log: &StoredLog, number: usize) -> io::Result<AbortedIndex> {
        let mut producers = self.producers_before(log, number)?;
        let mut index = AbortedIndex::default();
        self.scan(&log.segments[number], |batch| {
            let completed = producers.apply(&batch).map_err(io::Error::other)?;
            if let Some(entry) = completed.and_then(|it| AbortedTxn::of(it, &producers)) {
                index.append(entry);
            }
            Ok(())
        })?;
        Ok(index)
    }
}
