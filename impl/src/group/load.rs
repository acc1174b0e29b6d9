//! Loads the log in chunks after an election. Compaction can remove any earlier record, so replay assumes no order (KAFKA-17306).
//! Unknown record types are skipped, as in Kafka. Corruption fails the load, because a missing offset would reset its consumer.

use im::OrdMap;
use thiserror::Error;

use super::consumer::ConsumerGroups;
use super::generation::{Group, GroupPhase};
use super::group_record::group;
use super::offsets::{CommittedOffset, Offsets};
use super::timeline::Timeline;
use crate::batch::{BatchError, ControlRecord, Decompress, Record, RecordBatch};
use crate::records::RecordError;
use crate::records::classic_member::ClassicMember;
use crate::records::consumer_group::{ConsumerGroupKey, ConsumerGroupValue, MemberValue};
use crate::records::group_metadata::{GroupMetadataKey, GroupMetadataValue};
use crate::records::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use crate::types::{GroupId, MemberId, Offset, ProducerId, Timestamp};

/// Why a log cannot be loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum LoadError {
    /// A batch cannot be opened, or its records or its marker are malformed.
    #[error("the batch at offset {offset}: {error}")]
    Batch {
        /// Its first offset.
        offset: Offset,
        /// The cause.
        error: BatchError,
    },
    /// A record cannot be decoded.
    #[error("the record at offset {offset}: {error}")]
    Record {
        /// Its offset.
        offset: Offset,
        /// The cause.
        error: RecordError,
    },
}

/// The state replayed so far.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Loading {
    pub(super) offsets: Timeline<Offsets>,
    pub(super) groups: OrdMap<GroupId, Group>,
    pub(super) consumers: ConsumerGroups,
    pub(super) skipped_records: usize,
}

impl Default for Loading {
    fn default() -> Self {
        Self {
            offsets: Timeline::new(Offsets::default()),
            groups: OrdMap::new(),
            consumers: ConsumerGroups::default(),
            skipped_records: 0,
        }
    }
}

impl Loading {
    /// Replays the next batch. After an error the state is unusable.
    pub(super) fn replay(
        &mut self,
        batch: &RecordBatch,
        decompress: Decompress<'_>,
        high_watermark: Offset,
    ) -> Result<(), LoadError> {
        let (groups, consumers) = (&mut self.groups, &mut self.consumers);
        let follow_group = |record, at| match record {
            GroupRecord::Classic(key, None) => {
                groups.remove(&key.group);
            }
            GroupRecord::Classic(key, Some(value)) => {
                groups.insert(key.group, group(value, at));
            }
            GroupRecord::Consumer(key, value) => consumers.follow(key, value),
            GroupRecord::Member(group, id, value) => consumers.follow_member(group, id, value),
        };
        let end = batch.next_offset();
        let is_replicated = end <= high_watermark;
        self.skipped_records += match self.offsets.only_version().filter(|_| is_replicated) {
            Some(offsets) => replay(batch, decompress, offsets, follow_group)?,
            None => {
                let mut latest = self.offsets.latest().clone();
                let skipped = replay(batch, decompress, &mut latest, follow_group)?;
                self.offsets.push(end, latest);
                self.offsets.replicate(high_watermark);
                skipped
            }
        };
        Ok(())
    }

    /// Completes loading and starts the session timeouts.
    pub(super) fn finish(
        mut self,
        consumer_session_ms: impl Fn(&GroupId) -> i32,
        now: Timestamp,
    ) -> Self {
        self.consumers.finish(consumer_session_ms, now);
        let with_members: Vec<GroupId> = self
            .groups
            .iter()
            .filter(|(_, group)| !group.members.is_empty())
            .map(|(id, _)| id.clone())
            .collect();
        for id in with_members {
            if let Some(group) = self.groups.get_mut(&id) {
                group
                    .members
                    .values_mut()
                    .for_each(|member| member.heard_from(now));
                if group.phase == GroupPhase::PreparingRebalance {
                    group.await_members(now);
                }
            }
        }
        self
    }
}

/// Applies one batch, both after an append and during a load. Returns the number of records of unknown type.
pub(super) fn replay(
    batch: &RecordBatch,
    decompress: Decompress<'_>,
    offsets: &mut Offsets,
    mut follow_group: impl FnMut(GroupRecord, Offset),
) -> Result<usize, LoadError> {
    let corrupt = |error| LoadError::Batch {
        offset: batch.base_offset(),
        error,
    };
    let producer_id = batch.producer().map(|producer| producer.producer_id);
    if batch.header().is_control {
        if let (Some(id), Some(ControlRecord::EndTxn(marker))) =
            (producer_id, batch.control_record().map_err(corrupt)?)
        {
            offsets.end_txn(id, marker.result);
        }
        return Ok(0);
    }
    let staged_by = producer_id.filter(|_| batch.header().is_transactional);
    let mut skipped = 0;
    for record in batch.open(decompress).map_err(corrupt)?.iter() {
        let record = record.map_err(corrupt)?;
        let offset = record.offset;
        match read(&record).map_err(|error| LoadError::Record { offset, error })? {
            Entry::Offset(key, value) => follow_offset(key, value, offset, staged_by, offsets),
            Entry::Group(record) => follow_group(record, offset),
            Entry::Unknown => skipped += 1,
        }
    }
    Ok(skipped)
}

/// A decoded group record; `None` is a tombstone.
pub(super) enum GroupRecord {
    Classic(GroupMetadataKey, Option<GroupMetadataValue>),
    Consumer(ConsumerGroupKey, Option<ConsumerGroupValue>),
    Member(GroupId, MemberId, (MemberValue, Option<ClassicMember>)),
}

/// A record of `__consumer_offsets`; `None` is a tombstone.
enum Entry {
    Offset(OffsetCommitKey, Option<OffsetCommitValue>),
    Group(GroupRecord),
    /// From a newer Kafka, or of an unsupported group type.
    Unknown,
}

fn read(record: &Record<'_>) -> Result<Entry, RecordError> {
    let key = record.key.ok_or(RecordError::InvalidField("key"))?;
    match OffsetCommitKey::decode(key) {
        Err(RecordError::UnknownVersion(_)) => {}
        key => {
            let value = record.value.map(OffsetCommitValue::decode);
            return Ok(Entry::Offset(key?, value.transpose()?));
        }
    }
    match GroupMetadataKey::decode(key) {
        Err(RecordError::UnknownVersion(_)) => {}
        key => {
            let value = record.value.map(GroupMetadataValue::decode).transpose()?;
            return Ok(Entry::Group(GroupRecord::Classic(key?, value)));
        }
    }
    match ConsumerGroupKey::decode(key) {
        Err(RecordError::UnknownVersion(_)) => Ok(Entry::Unknown),
        key => {
            let group = match (key?, record.value) {
                (ConsumerGroupKey::Member(group, id), Some(value)) => {
                    GroupRecord::Member(group, id, MemberValue::decode(value)?)
                }
                (key, value) => {
                    let value = value.map(|it| key.decode_value(it)).transpose()?;
                    GroupRecord::Consumer(key, value)
                }
            };
            Ok(Entry::Group(group))
        }
    }
}

fn follow_offset(
    key: OffsetCommitKey,
    value: Option<OffsetCommitValue>,
    record_offset: Offset,
    staged_by: Option<ProducerId>,
    offsets: &mut Offsets,
) {
    let Some(value) = value else {
        offsets.remove(&key);
        return;
    };
    let offset = CommittedOffset {
        record_offset,
        value,
    };
    match staged_by {
        Some(producer_id) => offsets.stage(producer_id, key, offset),
        None => offsets.commit(key, offset),
    }
}
