//! A new batch that a leader takes for a retry of another one.

use super::names::Names;
use super::row::{Meaning, Row};
use fencepost_spec::actors::partition::{ParkedRequest, Record, RecordKind};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, Produce};
use fencepost_spec::system::{Action, Actors, System, World};

/// Whether a record has the producer ID, epoch and sequence number of a batch, although it is not that batch's record.
pub(crate) fn has_same_sequence(record: &Record, batch: &Produce) -> bool {
    record.kind == RecordKind::Data
        && (record.identity, record.sequence) == (batch.identity, batch.sequence)
        && (record.ghost, record.payload) != (batch.ghost, batch.payload)
}

/// A row for each such batch that a step acknowledges without appending it. `sent` are the step's messages.
pub(super) fn effects(
    world: &System,
    action: Option<&Action>,
    [before, after]: [&Actors; 2],
    sent: &[Row],
) -> Vec<Row> {
    let mut batches = Vec::new();
    if let Some(Action::Deliver {
        message: Message::Produce(batch),
        ..
    }) = action
    {
        batches.push(*batch);
    }
    for parked in before.partitions.iter().flat_map(|it| &it.parked) {
        if let ParkedRequest::Produce(batch) = parked.request {
            batches.push(batch);
        }
    }
    let mut rows = Vec::new();
    for batch in batches {
        let is_acknowledged = sent.iter().any(|row| match row.meaning {
            Meaning::Response(response) => {
                response.error == ErrorCode::None && response.responds_to(&Message::Produce(batch))
            }
            _ => false,
        });
        let log = &after.partition(batch.partition).log;
        // If the batch is appended, its own record is the last one with that sequence number.
        let stored = log.iter().rfind(|it| {
            it.kind == RecordKind::Data
                && (it.identity, it.sequence) == (batch.identity, batch.sequence)
        });
        if is_acknowledged
            && let Some(record) = stored
            && has_same_sequence(record, &batch)
        {
            let text = format!(
                "acknowledges the batch without appending it, because offset {} has the same epoch and sequence {}",
                record.offset.0, record.sequence.0
            );
            rows.push(world.partition(batch.partition).landmark(text));
        }
    }
    rows
}
