//! The partition's inputs and state in Kafka's terms, with production's offsets and sequence numbers.

use super::input::{Input, Recovery};
use super::units::{self, BaseOffsets};
use crate::equivalence::forms::marker_text;
use crate::equivalence::producers;
use fencepost_spec::actors::partition::{AbortedTxn, ProducerEntry, Record, RecordKind};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, Produce};
use std::fmt;

/// An input, with its offsets converted.
pub(in crate::equivalence) struct Step(Input);

impl Step {
    pub(super) fn new(mut input: Input, offsets: &BaseOffsets) -> Self {
        if let Input::Replicate(offset) | Input::Offload(offset) = &mut input {
            *offset = offsets.get(*offset);
        }
        Self(input)
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Input::Produce(request) if request.transactional => {
                write!(f, "Produce {} ({})", batch(request), request.version)
            }
            Input::Produce(request) => write!(f, "Produce {} (idempotent)", batch(request)),
            Input::Verified(request, ErrorCode::None) => {
                write!(f, "the coordinator verifies {}", batch(request))
            }
            Input::Verified(request, error) => {
                write!(f, "the coordinator rejects {} with {error}", batch(request))
            }
            Input::Marker(marker) => f.write_str(&marker_text(&marker)),
            Input::Replicate(up_to) => write!(f, "the high watermark advances to {}", up_to.0),
            Input::Evict(id) => write!(f, "the expiration time of producer {} passes", id.0),
            Input::EvictAll => write!(f, "the expiration time of every producer passes"),
            Input::Snapshot => write!(f, "a producer snapshot is written"),
            Input::Offload(below) => write!(f, "the batches below offset {} leave memory", below.0),
            Input::NewLeader(retained, recovery) => {
                let log = retained.text();
                let how = match recovery {
                    Recovery::Truncation => "without a restart",
                    Recovery::InMemory => "after a restart that loads it into memory",
                    Recovery::FromSegments => "after a restart that replays its segments",
                };
                write!(f, "a leader with {log} is elected, {how}")
            }
        }
    }
}

fn batch(request: Produce) -> String {
    let first = units::request(request).sequence.0;
    let records = match producers::producer(request.identity.producer_id).batch_size {
        1 => "1 record with value".to_owned(),
        size => format!("{size} records with last value"),
    };
    format!(
        "{} sequence {first}, {records} {}",
        request.identity, request.payload.0
    )
}

pub(super) fn message(message: &Message) -> String {
    if let Message::ProduceResponse {
        identity,
        sequence,
        error,
        ..
    } = message
    {
        return format!(
            "Produce response {error} for {identity} sequence {}",
            sequence.0
        );
    }
    if let Message::VerifyPartition(request) = message {
        let mode = if request.verify_only {
            ", verify only"
        } else {
            ""
        };
        return format!("AddPartitionsToTxn {}{mode}", request.identity);
    }
    if let Message::WriteTxnMarkersResponse(response) = message {
        let (error, id) = (response.error, response.transactional_id.0);
        return format!("WriteTxnMarkers response {error} for producer {id}");
    }
    format!("{message:?}")
}

pub(super) fn record(record: &Record) -> String {
    let content = match record.kind {
        RecordKind::Data | RecordKind::Emptied => {
            let kind = if record.transactional {
                "transactional"
            } else {
                "idempotent"
            };
            format!(
                "{kind} batch, sequence {}, value {}",
                record.sequence.0, record.payload.0
            )
        }
        RecordKind::Marker(result) => {
            let epoch = record.coordinator_epoch.map_or(-1, |it| it.0.into());
            format!("{result} marker, coordinator epoch {epoch}")
        }
    };
    format!("offset {}: {} {content}", record.offset.0, record.identity)
}

pub(super) fn producer(entry: &ProducerEntry) -> String {
    let batches = entry.batches.iter();
    let batches =
        Vec::from_iter(batches.map(|it| format!("sequence {} at {}", it.sequence.0, it.offset.0)));
    let mut text = format!(
        "{}/{} [{}]",
        entry.producer_id.0,
        entry.epoch.0,
        batches.join(", ")
    );
    text.extend(
        entry
            .open
            .map(|first| format!(", open since offset {}", first.0)),
    );
    text.extend(
        entry
            .coordinator_epoch
            .map(|it| format!(", coordinator epoch {}", it.0)),
    );
    text
}

pub(super) fn aborted(aborted: &AbortedTxn) -> String {
    format!(
        "producer {} at offsets {} to {}",
        aborted.producer_id.0, aborted.first.0, aborted.last.0
    )
}
