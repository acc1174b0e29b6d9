//! The variables of the partitions and the group.

use super::field::{Field, View, fields};
use super::kind::{Enumeration, Kind, Type};
use super::value::*;
use crate::actors::partition::{Partition, ProducerEntry, RecordKind, decided};
use crate::protocol::types::*;
use std::borrow::Cow;

fields! {
    PARTITION: |view, Object::Partition(index)| let partition = view.partition(index)?;
    /// The offset after its last record.
    "log end" | "log end offset": Type::Number => partition.log_end,
    /// Every record below it is replicated.
    "high watermark" | "HW": Type::Number => partition.high_watermark,
    /// Every record below it is decided; unset while the leader reloads the log.
    "last stable offset" | "LSO": Type::Number => (!partition.recovering).then(|| partition.last_stable_offset()),
    /// Whether a transaction has records here, and no marker.
    "has an open transaction" | "open transaction": Type::Flag =>
        producer_states(view, partition).iter().any(|entry| entry.open.is_some()),
    /// Its log, markers included. `p0 record 2` is the one at offset 2.
    "records": Type::List(Kind::Record) =>
        Value::list(partition.log.iter().map(|record| Object::Record(index, record.offset))),
    /// Its state of each producer ID. `p0 producer 1` is that of ID 1, and `p0 producer P` that of P's present ID.
    "producers": Type::List(Kind::ProducerState) =>
        Value::list(producer_states(view, partition).iter().map(|it| Object::ProducerState(index, it.producer_id))),
    /// Its index of aborted transactions.
    "aborted transactions": Type::List(Kind::Aborted) =>
        Value::list(partition.aborted.iter().map(|range| Object::Aborted(index, range.first))),
    /// Whether a new leader is reloading the log.
    "recovering": Type::Flag => partition.recovering,
    /// Whether its topic is deleted.
    "deleted": Type::Flag => partition.deleted,
}

fields! {
    RECORD: |view, Object::Record(index, offset)| let record = view.partition(index)?.record_at(offset)?;
    /// Emptied is a batch whose record compaction has removed.
    "type" | "kind": Type::Enum(&RECORD_TYPES) => RecordType::of(record.kind),
    /// Whether it is a CommitMarker or an AbortMarker.
    "marker": Type::Flag => matches!(record.kind, RecordKind::Marker(_)),
    /// Its offset.
    "offset": Type::Number => offset,
    /// Its producer ID.
    "ProducerId": Type::Number => record.identity.producer_id,
    /// Its producer epoch.
    "epoch" | "ProducerEpoch": Type::Number => record.identity.producer_epoch,
    /// Its sequence number; unset in a marker.
    "sequence": Type::Number => (!matches!(record.kind, RecordKind::Marker(_))).then_some(record.sequence),
    /// A marker's coordinator epoch.
    "coordinator epoch": Type::Number => record.coordinator_epoch,
    /// Whether its batch has the transactional flag.
    "transactional": Type::Flag => record.transactional,
    /// The transaction that wrote it, or that the marker was meant for.
    "transaction": Type::Object(Kind::Transaction) => view.transaction(record.ghost),
    /// A marker's result, or that of the marker which ends this data; unset while there is none.
    "result": Type::Enum(&RESULTS) => match record.kind {
        RecordKind::Marker(result) => Some(result),
        RecordKind::Data | RecordKind::Emptied => decided(&view.partition(index)?.log, record),
    },
}

fields! {
    PRODUCER_STATE: |view, Object::ProducerState(index, id)| let entry = producer_state(view, index, id)?;
    /// The producer ID.
    "ProducerId": Type::Number => id,
    /// The epoch of its last batch or marker.
    "epoch" | "ProducerEpoch": Type::Number => entry.epoch,
    /// The sequence number of its last batch in that epoch.
    "last sequence": Type::Number => entry.batches.last()?.sequence,
    /// The coordinator epoch of its last marker.
    "coordinator epoch": Type::Number => entry.coordinator_epoch,
    /// Whether it has records here, and no marker.
    "has an open transaction" | "open transaction": Type::Flag => entry.open.is_some(),
    /// The first offset of that transaction.
    "first offset" | "CurrentTxnFirstOffset": Type::Number => entry.open,
}

fields! {
    ABORTED: |view, Object::Aborted(index, first)|
        let range = view.partition(index)?.aborted.iter().find(|range| range.first == first)?;
    /// Its producer ID.
    "ProducerId": Type::Number => range.producer_id,
    /// The offset of its first record.
    "first offset": Type::Number => first,
    /// The offset of its marker.
    "last offset": Type::Number => range.last,
}

fields! {
    GROUP: |view, Object::Group| let (group, offsets) = view.group()?;
    /// Whether it is between two generations.
    "state": Type::Enum(&GROUP_STATES) => group.state,
    /// Its generation.
    "generation": Type::Number => group.generation,
    /// The member that owns the input.
    "member": Type::Object(Kind::Producer) => group.member,
    /// 0 if there is none; unset while the leader reloads the log.
    "committed offset": Type::Number => (!offsets.recovering).then_some(group.committed),
    /// The offsets of transactions whose marker it has not applied.
    "pending offsets": Type::List(Kind::PendingOffset) => Value::list(
        group.staged.iter().filter(|it| !it.is_tombstone()).map(|it| Object::PendingOffset(it.identity, it.offset))
    ),
}

fields! {
    PENDING_OFFSET: |_, Object::PendingOffset(committer, offset)|
    /// The offset.
    "offset": Type::Number => offset,
    /// The committer's producer ID.
    "ProducerId": Type::Number => committer.producer_id,
    /// The committer's epoch.
    "epoch" | "ProducerEpoch": Type::Number => committer.producer_epoch,
}

enum RecordType {
    Data,
    CommitMarker,
    AbortMarker,
    Emptied,
}

enumerations! {
    RECORD_TYPES "a record type": RecordType { Data, CommitMarker, AbortMarker, Emptied }
}

impl RecordType {
    fn of(kind: RecordKind) -> Self {
        match kind {
            RecordKind::Data => Self::Data,
            RecordKind::Marker(TransactionResult::Commit) => Self::CommitMarker,
            RecordKind::Marker(TransactionResult::Abort) => Self::AbortMarker,
            RecordKind::Emptied => Self::Emptied,
        }
    }
}

/// A new leader has no producer state yet, but the transactions are in its log.
fn producer_states<'a>(view: &dyn View, partition: &'a Partition) -> Cow<'a, [ProducerEntry]> {
    if !partition.recovering {
        return Cow::Borrowed(&partition.producers);
    }
    let replayed = Partition::from_log(view.rules(), partition);
    Cow::Owned(replayed.producers.to_vec())
}

fn producer_state(view: &dyn View, index: PartitionIndex, id: ProducerId) -> Option<ProducerEntry> {
    let states = producer_states(view, view.partition(index)?);
    states.iter().find(|it| it.producer_id == id).cloned()
}
