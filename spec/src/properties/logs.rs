//! Every data record of a state with its outcome, computed once for all invariants.

use crate::actors::consumer::read_committed_view;
use crate::actors::partition::{Partition, Record, RecordKind, decided};
use crate::protocol::types::*;
use crate::system::{System, World};

/// A record of a data partition, or an offset of the offsets partition.
pub(super) struct DataRecord<'a> {
    pub partition: &'a Partition,
    pub record: &'a Record,
    /// The transaction that wrote it.
    pub transaction: Option<(ProducerIndex, u8)>,
    /// The marker that decides it.
    pub marker: Option<&'a Record>,
    /// A record outside a transaction is committed at once.
    pub result: Option<TransactionResult>,
    /// Whether it is below the last stable offset of a serving leader.
    pub is_stable: bool,
    /// Whether a read_committed consumer receives it.
    pub is_visible: bool,
}

impl DataRecord<'_> {
    pub(super) fn is_committed(&self) -> bool {
        self.result == Some(TransactionResult::Commit)
    }
}

#[derive(Default)]
pub(super) struct Logs<'a>(List<DataRecord<'a>, 8>);

impl<'a> Logs<'a> {
    /// Adds the records of every partition. It fills `self` in place, because returning the list would copy it.
    #[inline]
    pub(super) fn read(&mut self, system: &System, state: &'a impl World) {
        for partition in state.partitions() {
            if partition.log.is_empty() {
                continue;
            }
            let stable = partition.last_stable_offset();
            let is_stable = |record: &Record| !partition.recovering && record.offset < stable;
            let below = partition.log.iter().filter(|record| is_stable(record));
            let visible = read_committed_view(below, &partition.aborted);
            for record in partition
                .log
                .iter()
                .filter(|record| record.kind == RecordKind::Data)
            {
                let marker = deciding_marker(partition, record);
                self.0.push(DataRecord {
                    partition,
                    record,
                    transaction: record.ghost.ghost_reveal(system.scenario.ghost_key),
                    marker,
                    result: match marker.map(|marker| marker.kind) {
                        Some(RecordKind::Marker(result)) => Some(result),
                        Some(RecordKind::Data | RecordKind::Emptied) | None => {
                            (!record.transactional).then_some(TransactionResult::Commit)
                        }
                    },
                    is_stable: is_stable(record),
                    is_visible: visible.iter().any(|other| other.offset == record.offset),
                });
            }
        }
    }

    pub(super) fn records(&self) -> impl Iterator<Item = &DataRecord<'a>> {
        self.0.iter()
    }

    pub(super) fn has_committed(&self, transaction: (ProducerIndex, u8)) -> bool {
        self.records()
            .any(|data| data.is_committed() && data.transaction == Some(transaction))
    }

    pub(super) fn has_aborted(&self, transaction: (ProducerIndex, u8)) -> bool {
        self.records().any(|data| {
            data.result == Some(TransactionResult::Abort)
                && data.transaction == Some(transaction)
                && !repeats_committed(data.partition, data.record)
        })
    }
}

pub(super) fn deciding_marker<'a>(partition: &'a Partition, record: &Record) -> Option<&'a Record> {
    if !record.transactional {
        return None;
    }
    partition.log.iter().find(|r| {
        r.offset > record.offset
            && r.identity.producer_id == record.identity.producer_id
            && matches!(r.kind, RecordKind::Marker(_))
    })
}

/// Whether a record is a late copy of a committed one. Aborting it loses nothing.
fn repeats_committed(partition: &Partition, record: &Record) -> bool {
    let mut earlier = partition.log.iter().filter(|it| it.offset < record.offset);
    earlier.any(|it| {
        Record {
            offset: record.offset,
            ..*it
        } == *record
            && decided(&partition.log, it) == Some(TransactionResult::Commit)
    })
}
