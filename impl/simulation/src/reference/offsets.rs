//! The committed and pending offsets of all groups.

use std::collections::BTreeMap;

use fencepost::records::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use fencepost::types::LeaderEpoch;
use fencepost_storage::Position;

use super::batch::{Batch, Record};
use super::timeline::Timeline;

/// A group, a topic and a partition.
pub(crate) type OffsetKey = (String, String, i32);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Committed {
    pub offset: i64,
    pub leader_epoch: i32,
    pub metadata: String,
}

/// The key and value of a record of `__consumer_offsets`, unless it is about a group's members.
pub(crate) fn decode_offset(record: &Record) -> Option<(OffsetKey, Option<Committed>)> {
    let key = OffsetCommitKey::decode(record.key.as_ref()?).ok()?;
    let value = record.value.as_ref().map(|bytes| {
        let value = OffsetCommitValue::decode(bytes).expect("an offset can be decoded");
        Committed {
            offset: value.offset.get(),
            leader_epoch: LeaderEpoch::to_wire(value.leader_epoch),
            metadata: value.metadata,
        }
    });
    let (group, topic) = (key.group.as_str(), key.partition.topic.as_str());
    Some((
        (group.to_owned(), topic.to_owned(), key.partition.partition),
        value,
    ))
}

#[derive(Clone, Debug)]
pub(crate) struct Commit {
    pub value: Committed,
    pub time: i64,
    pub position: Position,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct OffsetState {
    pub committed: Option<Commit>,
    /// By producer ID.
    pub pending: BTreeMap<i64, Commit>,
    pub changed_at: i64,
}

#[derive(Debug, Default)]
pub(crate) struct Offsets {
    pub keys: BTreeMap<OffsetKey, Timeline<OffsetState>>,
    /// The partition of `__consumer_offsets` that holds each group.
    partitions: BTreeMap<String, i32>,
}

impl Offsets {
    pub(super) fn apply(&mut self, partition: i32, batch: &Batch, position: Position) {
        let (producer, time) = (batch.producer().map(|it| it.0), batch.max_timestamp());
        if let Some((id, commits)) = producer.zip(batch.marker()) {
            for (key, timeline) in &mut self.keys {
                if self.partitions[&key.0] == partition
                    && timeline.latest().pending.contains_key(&id)
                {
                    let mut state = timeline.latest().clone();
                    let ended = state.pending.remove(&id).filter(|_| commits);
                    // The later record wins, whichever transaction ends last.
                    state.committed = state
                        .committed
                        .into_iter()
                        .chain(ended)
                        .max_by_key(|it| it.position);
                    state.changed_at = time;
                    timeline.push(position, state);
                }
            }
            return;
        }
        for (key, value) in batch.records().iter().filter_map(decode_offset) {
            self.partitions.insert(key.0.clone(), partition);
            let timeline = self
                .keys
                .entry(key)
                .or_insert_with(|| Timeline::new(OffsetState::default()));
            let mut state = timeline.latest().clone();
            match (
                value.map(|value| Commit {
                    value,
                    time,
                    position,
                }),
                producer,
            ) {
                (Some(commit), Some(id)) => _ = state.pending.insert(id, commit),
                (Some(commit), None) => state.committed = Some(commit),
                (None, _) => state = OffsetState::default(),
            }
            state.changed_at = time;
            timeline.push(position, state);
        }
    }
}
