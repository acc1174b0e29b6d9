//! Removes files that the last checkpoint no longer references. Failed removals are retried.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::io;
use std::sync::{Arc, Weak};

use fencepost::types::Timestamp;
use uuid::Uuid;

use crate::checkpoint::Checkpoint;
use crate::journal::{self, FileName, Position};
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
    delayed: BTreeMap<String, Timestamp>,
    /// The same for deleted topics.
    delayed_topics: BTreeMap<Uuid, Timestamp>,
    /// The positions of the topic deletions that a restart would replay.
    deletions: BTreeMap<Uuid, Position>,
    /// The files that each compaction in progress is writing.
    unfinished: BTreeMap<PartitionId, Vec<String>>,
    /// The checkpoints that are being exported, whose files must stay.
    exports: Vec<Weak<Checkpoint>>,
    /// Those of them that belong to backups.
    backups: Vec<Weak<Checkpoint>>,
    /// Whether the next removal ignores `file.delete.delay.ms`.
    pub(crate) is_urgent: bool,
    /// The last error, which is not reported twice.
    reported: Option<String>,
}

impl Leftovers {
    pub(crate) fn is_empty(&self) -> bool {
        self.topics.is_empty()
            && self.logs.is_empty()
            && self.journal.is_none()
            && self.delayed.is_empty()
            && self.delayed_topics.is_empty()
    }

    /// Keeps a checkpoint's files until it is dropped.
    pub(crate) fn keep(&mut self, checkpoint: &Arc<Checkpoint>) {
        self.exports.retain(|export| export.strong_count() > 0);
        self.exports.push(Arc::downgrade(checkpoint));
    }

    /// Lets [`Self::release_backups`] end what [`Self::keep`] has begun.
    pub(crate) fn mark_as_backup(&mut self, checkpoint: &Arc<Checkpoint>) {
        self.backups.retain(|backup| backup.strong_count() > 0);
        self.backups.push(Arc::downgrade(checkpoint));
    }

    pub(crate) fn backups(&self) -> impl Iterator<Item = Arc<Checkpoint>> {
        self.backups.iter().filter_map(Weak::upgrade)
    }

    pub(crate) fn release_backups(&mut self) {
        for backup in std::mem::take(&mut self.backups) {
            self.exports.retain(|export| !export.ptr_eq(&backup));
        }
        self.is_urgent = true;
    }

    pub(crate) fn exports(&self) -> impl Iterator<Item = Arc<Checkpoint>> {
        self.exports.iter().filter_map(Weak::upgrade)
    }

    fn exported_names(&self, at: PartitionId) -> Vec<String> {
        let logs = self
            .exports()
            .filter_map(|export| export.partitions.get(&at).cloned());
        logs.flat_map(|log| log.names()).collect()
    }

    pub(crate) fn topic_deleted(&mut self, topic: Uuid, position: Position) {
        self.topics.insert(topic);
        self.deletions.insert(topic, position);
    }

    /// Notes that replay now starts after this position.
    pub(crate) fn checkpointed(&mut self, position: Position) {
        self.deletions.retain(|_, deleted| *deleted > position);
    }

    /// Whether a deleted topic may still have files, or batches that a restart would replay.
    pub(crate) fn has_topic(&self, topic: Uuid) -> bool {
        self.topics.contains(&topic)
            || self.delayed_topics.contains_key(&topic)
            || self.deletions.contains_key(&topic)
    }

    /// Removes a deleted topic's files, whatever its `file.delete.delay.ms`.
    pub(crate) fn remove_topic_now(&mut self, logs: &Logs, topic: Uuid) -> io::Result<()> {
        segments::remove_topics(logs.disk.as_ref(), &[topic].into())?;
        logs.sync_failure
            .record(logs.disk.sync_dir(segments::DIR))?;
        self.topics.remove(&topic);
        self.delayed_topics.remove(&topic);
        Ok(())
    }

    /// Replaces the set of files that compaction is writing. Those of an abandoned pass become leftovers.
    pub(crate) fn set_unfinished(
        &mut self,
        files: impl IntoIterator<Item = (PartitionId, Vec<String>)>,
    ) {
        let files = files
            .into_iter()
            .filter(|(_, names)| !names.is_empty())
            .collect();
        let before = std::mem::replace(&mut self.unfinished, files);
        self.logs.extend(
            before
                .into_keys()
                .filter(|at| !self.unfinished.contains_key(at)),
        );
    }

    /// Postpones the removal of deleted segments and topics, where `due` gives a time.
    pub(crate) fn delay(&mut self, logs: &Logs, due: impl Fn(PartitionId) -> Option<Timestamp>) {
        for at in self.logs.clone() {
            if let Some((due, log)) = due(at).zip(logs.get(at)) {
                let keep = self.exported_names(at);
                self.delay_files(logs.files(at).mark_deleted(read(&log).stored(), &keep), due);
            }
        }
        // A deleted topic has no configs, so as in Kafka the broker's default applies.
        self.topics.retain(|&topic| {
            let due = due(PartitionId {
                topic,
                partition: 0,
            });
            self.delayed_topics.extend(due.map(|due| (topic, due)));
            due.is_none()
        });
    }

    pub(crate) fn delay_files(&mut self, paths: Vec<String>, due: Timestamp) {
        self.delayed.extend(paths.into_iter().map(|it| (it, due)));
    }

    /// Ends the delays that are over, or without `now` all of them.
    pub(crate) fn remove_delayed(&mut self, logs: &Logs, now: Option<Timestamp>) {
        let is_over = |due: Timestamp| now.is_none_or(|now| now >= due);
        self.delayed
            .retain(|path, due| !is_over(*due) || logs.disk.remove(path).is_err());
        let topics = self.delayed_topics.extract_if(.., |_, due| is_over(*due));
        self.topics.extend(topics.map(|(topic, _)| topic));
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
        let mut topics = self.topics.clone();
        topics.retain(|topic| {
            !self
                .exports()
                .any(|export| export.metadata.topics.contains_key(topic))
        });
        if !topics.is_empty() {
            result = segments::remove_topics(logs.disk.as_ref(), &topics)
                .map(|()| self.topics.retain(|topic| !topics.contains(topic)));
        }
        for at in std::mem::take(&mut self.logs) {
            let mut keep = self.exported_names(at);
            let is_exported = !keep.is_empty();
            keep.extend(self.unfinished.get(&at).into_iter().flatten().cloned());
            let tidied = logs.get(at).map_or(Ok(()), |log| {
                logs.files(at).tidy(read(&log).stored(), &keep)
            });
            if tidied.is_err() || is_exported {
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
