//! Writes a log as a segment file, and as `kafka-dump-log.sh` prints one.

use std::fmt::Write;

use fencepost::batch::{BatchProducer, EndTxnMarker, NewBatch, NewRecord};
use fencepost::types::{
    CoordinatorEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TransactionResult,
};

use crate::evidence::history::Batch;

const TIME: i64 = 1_767_261_600_000;

pub(crate) fn segment(log: &[Batch]) -> Vec<u8> {
    later_segment(log, 0)
}

/// With timestamps that are later by this many milliseconds.
pub(crate) fn later_segment(log: &[Batch], delay: i64) -> Vec<u8> {
    let time = Timestamp::from_millis(TIME + delay);
    log.iter().flat_map(|it| encoded(it, time)).collect()
}

fn encoded(batch: &Batch, time: Timestamp) -> Vec<u8> {
    let producer = batch.is_transactional().then(|| BatchProducer {
        producer_id: ProducerId::new(batch.producer.0),
        producer_epoch: ProducerEpoch::new(batch.producer.1),
        base_sequence: batch
            .marker
            .is_none()
            .then(|| Sequence::new(batch.sequence)),
    });
    let mut new = match batch.marker.zip(producer) {
        Some((commit, by)) => {
            let marker = EndTxnMarker {
                result: if commit {
                    TransactionResult::Commit
                } else {
                    TransactionResult::Abort
                },
                coordinator_epoch: CoordinatorEpoch::new(0),
            };
            NewBatch::end_txn_marker(by.producer_id, by.producer_epoch, marker, time)
        }
        None => NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer,
            is_transactional: batch.is_transactional(),
            is_control: false,
            records: (0..batch.count)
                .map(|_| NewRecord::new(time, None, None))
                .collect(),
        },
    };
    new.base_offset = Offset::new(batch.offset);
    new.write().expect("a valid batch").bytes().to_vec()
}

/// Only with `--print-data-log` does a dump show whether a marker commits.
pub(crate) fn dump(log: &[Batch], prints_data: bool) -> String {
    let start = log.first().map_or(0, |it| it.offset);
    let mut text =
        format!("Dumping /data/orders-0/{start:020}.log\nLog starting offset: {start}\n");
    for batch in log {
        let Batch {
            offset,
            count,
            sequence,
            ..
        } = *batch;
        let _ = writeln!(
            text,
            "baseOffset: {offset} lastOffset: {} count: {count} baseSequence: {sequence} lastSequence: {} producerId: {} \
             producerEpoch: {} partitionLeaderEpoch: 0 isTransactional: {} isControl: {} deleteHorizonMs: OptionalLong.empty \
             position: 0 CreateTime: {TIME} size: 70 magic: 2 compresscodec: none crc: 1 isvalid: true",
            batch.end() - 1,
            if sequence < 0 {
                -1
            } else {
                sequence + count - 1
            },
            batch.producer.0,
            batch.producer.1,
            batch.is_transactional(),
            batch.marker.is_some(),
        );
        let content = match batch.marker {
            Some(true) => {
                "valueSize: 6 sequence: -1 headerKeys: [] endTxnMarker: COMMIT coordinatorEpoch: 0"
            }
            Some(false) => {
                "valueSize: 6 sequence: -1 headerKeys: [] endTxnMarker: ABORT coordinatorEpoch: 0"
            }
            None => "valueSize: 1 sequence: 0 headerKeys: [] key: k payload: v",
        };
        for offset in (offset..batch.end()).filter(|_| prints_data) {
            let _ = writeln!(
                text,
                "| offset: {offset} CreateTime: {TIME} keySize: 1 {content}"
            );
        }
    }
    text
}
