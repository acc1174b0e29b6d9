//! Compares fetched batches with the log, allowing for what compaction may have removed.

use std::collections::BTreeSet;

use kafka_protocol::messages::fetch_response::AbortedTransaction;

use super::view::{Verdict, View, WRONG_RESPONSE, ensure};
use crate::reference::{Appended, Batch, Log, Record, Topic};

const WRONG_RECORDS: &str = "wrong-records";

pub(super) struct Comparison<'a> {
    pub view: &'a View<'a>,
    pub topic: &'a Topic,
    pub partition: i32,
    pub log: &'a Log,
}

impl<'a> Comparison<'a> {
    /// Whether compaction may have removed a record. A marker or tombstone must also outlive what it ends or deletes, which only
    /// [`Self::check`] can tell.
    fn may_remove(&self, appended: &Appended, record: &Record) -> bool {
        let (header, topic) = (appended.batch.raw.header(), self.topic);
        if !topic.was_compacted() || appended.batch.base() >= self.log.bounds.latest().stable {
            return false;
        }
        let has_passed = |since: i64, name, default| {
            self.view.conditions.has_clock_stepped
                || topic
                    .while_compacted(name, default)
                    .any(|it| it == 0 || self.view.now - since >= it)
        };
        let committed = self.log.bounds.at(appended.position).time;
        // A replica or the maintenance thread has the batch slightly before the monitor learns of its commit.
        let is_expired = has_passed(
            committed - super::view::SLACK,
            "delete.retention.ms",
            86_400_000,
        );
        if header.is_control {
            return is_expired;
        }
        has_passed(record.timestamp, "min.compaction.lag.ms", 0)
            && (appended.is_aborted()
                || record.key.is_none()
                || self.log.is_superseded(record)
                || record.value.is_none() && is_expired)
    }

    /// The first batch from `offset` on that compaction cannot have removed. The log's last batch always keeps its header.
    pub(super) fn first_retained(&self, offset: i64) -> Option<&'a Appended> {
        let (end, is_compacted) = (self.log.bounds.latest().end, self.topic.was_compacted());
        let stays = |it: &&Appended| {
            !is_compacted
                || it.batch.next() == end
                || !it
                    .batch
                    .records()
                    .iter()
                    .all(|record| self.may_remove(it, record))
        };
        self.log.from(offset).iter().find(stays)
    }

    /// Checks the batches of a fetch at `offset`.
    pub(super) fn check(&self, offset: i64, fetched: &[Batch]) -> Verdict {
        let at = format_args!("{}-{}", self.topic.name, self.partition);
        let (mut needed_markers, mut keys) = (BTreeSet::new(), BTreeSet::new());
        let mut fetched = fetched.iter().peekable();
        for (index, appended) in self
            .log
            .batches
            .iter()
            .enumerate()
            .skip(self.log.index_of(offset))
        {
            let Some(next) = fetched.peek().map(|it| it.base()) else {
                return Ok(());
            };
            let original = &appended.batch;
            ensure!(
                next >= original.base(),
                WRONG_RECORDS,
                "a fetch at offset {offset} of {at} returns a batch at {next}, where {} is expected",
                original.base()
            );
            let batch = fetched.next_if(|it| it.base() == original.base());
            let is_intact = batch.is_some_and(|it| it.raw.bytes() == original.raw.bytes());
            if !self.topic.was_compacted() {
                ensure!(
                    is_intact,
                    WRONG_RECORDS,
                    "a fetch at offset {offset} of {at} skips or alters the batch at {}",
                    original.base()
                );
                continue;
            }
            let is_same = batch.is_none_or(|it| {
                it.has_identity_of(original) && it.leader_epoch() == original.leader_epoch()
            });
            ensure!(
                is_same,
                WRONG_RECORDS,
                "the header of the batch at offset {} of {at} has changed",
                original.base()
            );
            let left = if is_intact {
                original.records()
            } else {
                batch.map_or(&[][..], Batch::records)
            };
            if let Some(record) = left.iter().find(|it| !original.records().contains(it)) {
                return Err((
                    WRONG_RECORDS,
                    format!("the record at offset {} of {at} has changed", record.offset),
                ));
            }
            for record in original.records() {
                if left.iter().any(|it| it.offset == record.offset) {
                    needed_markers.extend(appended.ended_by.map(|it| it.0));
                    keys.extend(appended.is_committed_data().then_some(&record.key));
                    continue;
                }
                let hides_value = record.value.is_none()
                    && appended.is_committed_data()
                    && keys.contains(&record.key)
                    && !self.log.is_superseded(record);
                let is_needed = hides_value || needed_markers.contains(&index);
                ensure!(
                    !is_needed && self.may_remove(appended, record),
                    WRONG_RECORDS,
                    "a fetch at offset {offset} of {at} lacks the record at {}, which compaction must keep",
                    record.offset
                );
                self.view
                    .reach(match (original.raw.header().is_control, &record.value) {
                        (true, _) => "marker compacted",
                        (false, None) => "tombstone compacted",
                        (false, Some(_)) => "record compacted",
                    });
            }
        }
        ensure!(
            fetched.next().is_none(),
            WRONG_RECORDS,
            "a fetch at offset {offset} of {at} returns a batch that is not in the committed log"
        );
        Ok(())
    }

    /// Filters checked batches as Kafka's consumer does, and requires that exactly the aborted ones are dropped.
    pub(super) fn check_aborted(
        &self,
        fetched: &[Batch],
        aborted: &[AbortedTransaction],
    ) -> Verdict {
        let (mut waiting, mut aborting) = (Vec::from_iter(aborted), BTreeSet::new());
        for batch in fetched.iter().filter(|it| it.raw.header().is_transactional) {
            aborting.extend(
                waiting
                    .extract_if(.., |it| it.first_offset < batch.next())
                    .map(|it| it.producer_id.0),
            );
            let id = batch.producer().map_or(-1, |it| it.0);
            if batch.marker() == Some(false) {
                aborting.remove(&id);
            } else if !batch.raw.header().is_control && batch.raw.header().record_count > 0 {
                let is_aborted = self.log.from(batch.base())[0].is_aborted();
                let fate = if is_aborted {
                    "receives the aborted"
                } else {
                    "drops the committed"
                };
                ensure!(
                    aborting.contains(&id) == is_aborted,
                    WRONG_RESPONSE,
                    "a consumer {fate} batch at offset {} of {}-{}",
                    batch.base(),
                    self.topic.name,
                    self.partition
                );
            }
        }
        Ok(())
    }
}
