//! Conversion between batches and the model's records.

use super::{LEADERSHIP, now};
use crate::actors::Difference;
use crate::map::{self, Unmapped};
use bytes::Bytes;
use fencepost::batch::{ControlRecord, RecordBatch};
use fencepost_spec::actors::partition as s;
use fencepost_spec::types::*;

/// The key of data records, where they have one.
pub(super) const KEY: &[u8] = b"key";

/// A batch as the model's record.
///
/// # Errors
/// [`Unmapped`] for a batch that no scenario writes.
pub fn abstract_batch(batch: &RecordBatch) -> Result<s::Record, Unmapped> {
    let unmapped = || Unmapped::new("batch", batch);
    let producer = batch.producer().ok_or_else(unmapped)?;
    let identity = Identity::new(
        map::spec_producer_id(producer.producer_id)?,
        map::spec_producer_epoch(producer.producer_epoch),
    );
    let marker = match batch.control_record().map_err(|_| unmapped())? {
        Some(ControlRecord::EndTxn(marker)) => Some(marker),
        Some(ControlRecord::Other(_)) => return Err(unmapped()),
        None => None,
    };
    let (kind, payload) = match marker {
        Some(it) => (
            s::RecordKind::Marker(map::spec_result(it.result)),
            match batch.delete_horizon() {
                Some(_) => s::Record::DELETE_HORIZON,
                None => Payload(0),
            },
        ),
        None if batch.header().record_count == 0 => (s::RecordKind::Emptied, Payload(0)),
        None => (s::RecordKind::Data, payload(batch).ok_or_else(unmapped)?),
    };
    Ok(s::Record {
        offset: map::spec_offset(batch.base_offset())?,
        kind,
        identity,
        sequence: producer
            .base_sequence
            .map_or(Sequence::FIRST, map::spec_sequence),
        transactional: batch.header().is_transactional,
        coordinator_epoch: marker
            .filter(|marker| {
                marker.coordinator_epoch != fencepost::types::CoordinatorEpoch::OPERATOR
            })
            .map(|marker| map::spec_coordinator_epoch(marker.coordinator_epoch))
            .transpose()?,
        payload,
        ghost: Ghost::NONE,
    })
}

/// Batches as the model's records.
pub(super) fn records<'a, Log: FromIterator<s::Record>>(
    batches: impl IntoIterator<Item = &'a RecordBatch>,
) -> Result<Log, Unmapped> {
    batches.into_iter().map(abstract_batch).collect()
}

/// The payload of the batch's last record: a data record's single byte, or an offset commit's offset.
fn payload(batch: &RecordBatch) -> Option<Payload> {
    let record = batch.records().ok()?.last()?.ok()?;
    match (record.key, record.value?) {
        (None | Some(KEY), [byte]) => Some(Payload(*byte)),
        (None, _) => None,
        (Some(_), value) => {
            let value = fencepost::records::offset_commit::OffsetCommitValue::decode(value).ok()?;
            u8::try_from(value.offset.get()).ok().map(Payload)
        }
    }
}

/// The bytes of a seeded record.
pub(super) fn seed_batch(record: &s::Record) -> Result<RecordBatch, Difference> {
    use fencepost::batch::{BatchProducer, NewBatch, NewRecord};
    let batch = NewBatch {
        base_offset: map::offset(record.offset),
        leader_epoch: Some(LEADERSHIP),
        producer: Some(BatchProducer {
            producer_id: map::producer_id(record.identity.producer_id),
            producer_epoch: map::producer_epoch(record.identity.producer_epoch)?,
            base_sequence: Some(map::sequence(record.sequence)?),
        }),
        is_transactional: record.transactional,
        is_control: false,
        records: vec![NewRecord::new(
            now(),
            None,
            Some(Bytes::copy_from_slice(&[record.payload.0])),
        )],
    };
    batch
        .write()
        .map_err(|error| Unmapped::new("batch", error).into())
}
