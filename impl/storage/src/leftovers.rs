//! Removes files that the last checkpoint no longer references. Failed removals are retried.

use std::collections::{BTreeSet, HashSet};
use std::io;

use fencepost::types::Timestamp;
use uuid::Uuid;

use crate::journal::{self, FileName};
use crate::logs::{Logs, read};
use crate::metadata::PartitionId;
use crate::{reserve, segments};

#[derive(Debug, Default)]
pub(crate) struct Leftovers {
    /// Deleted topics.
    pub(crate) topics: HashSet<Uuid>,
    /// Logs that may have unreferenced files.
    pub(crate) logs: BTreeSet<PartitionId>,
    /// Journal files before this one.
    pub(crate) journal: Option<FileName>,
    /// The paths of deleted segments, each with the end of its `file.delete.delay.ms`.
    delayed: Vec<(String, Timestamp)>,
    /// The last error, which is not reported twice.
    reported: Option<String>,
}

impl Leftovers {
    pub(crate) fn is_empty(&self) -> bool {
        self.topics.is_empty()
            && self.logs.is_empty()
            && self.journal.is_none()
            && self.delayed.is_empty()
    }

    /// Postpones the removal of deleted segments in the logs that have a delay.
    pub(crate) fn delay(
        &mut self,
        logs: &Logs,
        now: Timestamp,
        delay_ms: impl Fn(PartitionId) -> Option<i64>,
    ) {
        for &at in &self.logs {
            if let Some((delay, log)) = delay_ms(at).zip(logs.get(at)) {
                let paths = logs.files(at).mark_deleted(read(&log).stored());
                self.delayed
                    .extend(paths.into_iter().map(|it| (it, now.plus_millis(delay))));
            }
        }
    }

    /// Removes the deleted segments whose delay has ended, or without `now` all of them.
    pub(crate) fn remove_delayed(&mut self, logs: &Logs, now: Option<Timestamp>) {
        self.delayed.retain(|(path, due)| {
            now.is_some_and(|now| now < *due) || logs.disk.remove(path).is_err()
        });
    }

    /// Removes as much as possible. Returns the first error, unless the previous call had the same one.
    pub(crate) fn remove(&mut self, logs: &Logs, journal_file_bytes: u64) -> io::Result<()> {
        let result = self
            .remove_deleted(logs)
            .and(self.free_journal(logs, journal_file_bytes));
        let message = result.as_ref().err().map(ToString::to_string);
        let is_known = message == self.reported;
        self.reported = message;
        if is_known { Ok(()) } else { result }
    }

    /// Removes deleted topics and unreferenced partition files.
    pub(crate) fn remove_deleted(&mut self, logs: &Logs) -> io::Result<()> {
        let mut result = Ok(());
        if !self.topics.is_empty() {
            result = segments::remove_topics(logs.disk.as_ref(), &self.topics)
                .map(|()| self.topics.clear());
        }
        for at in std::mem::take(&mut self.logs) {
            let tidied = logs
                .get(at)
                .map_or(Ok(()), |log| logs.files(at).tidy(read(&log).stored()));
            if tidied.is_err() {
                self.logs.insert(at);
            }
            result = result.and(tidied);
        }
        result
    }

    fn free_journal(&mut self, logs: &Logs, file_bytes: u64) -> io::Result<()> {
        if let Some(first_needed) = self.journal {
            logs.backlog.pass(first_needed);
            journal::reuse(logs.disk.as_ref(), first_needed, file_bytes)?;
            reserve::keep(logs.disk.as_ref(), file_bytes)?;
            self.journal = None;
        }
        Ok(())
    }
}
