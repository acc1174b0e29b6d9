//! WriteTxnMarkers: a marker commits or aborts its producer's open transaction on the partition.
//!
//! WHO: coordinator to partition leader. SOURCE: KIP-98 (coordinator epoch); KIP-890 (the marker
//! carries the bumped epoch); KIP-1228 (it must be higher under TV2); KAFKA-19999 (a repeat with
//! nothing open is accepted).

use super::deviations::bug;
use super::{Partition, Record, RecordKind};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{MarkerResponse, Message, WriteTxnMarkers};
use crate::protocol::types::*;

impl Partition {
    /// Handles WriteTxnMarkers: appends the marker and returns its offset, or returns the error.
    pub(crate) fn append_marker(
        &mut self,
        ctx: &Context<'_>,
        request: &WriteTxnMarkers,
    ) -> Result<Offset, ErrorCode> {
        if let Some(error) = self.marker_error(ctx, request) {
            return Err(error);
        }
        Ok(self.append(
            ctx.rules,
            Record {
                offset: self.log_end,
                kind: RecordKind::Marker(request.result),
                identity: request.identity,
                sequence: Sequence::FIRST,
                transactional: true,
                coordinator_epoch: Some(request.coordinator_epoch),
                payload: Payload(0),
                ghost: request.ghost,
            },
        ))
    }

    /// A marker on a data partition: append, then acknowledge once replicated.
    pub fn handle_write_txn_markers(
        &mut self,
        ctx: &Context<'_>,
        request: &WriteTxnMarkers,
        out: &mut Out,
    ) -> Step {
        if self.recovering {
            return Step::NotEnabled;
        }
        match self.append_marker(ctx, request) {
            Ok(offset) => {
                let response = marker_response(request, ErrorCode::None);
                self.respond_when_replicated(ctx.rules, offset, response, out);
            }
            Err(error) => out.send(marker_response(request, error)),
        }
        Step::Handled
    }

    /// Loses the response to `marker`, whether it is in `out` or awaits replication. Other responses are still sent.
    pub(crate) fn discard_marker_response(&mut self, marker: &WriteTxnMarkers, out: &mut Out) {
        let lost = |m: &Message| matches!(m, Message::WriteTxnMarkersResponse(it) if *m == marker_response(marker, it.error));
        out.messages.retain(|m| !lost(m));
        self.waiting.retain(|w| !lost(&w.answer));
    }

    /// The first failing check wins: the producer epoch before the coordinator epoch (observed on Kafka 4.4.0).
    fn marker_error(&self, ctx: &Context<'_>, request: &WriteTxnMarkers) -> Option<ErrorCode> {
        if self.deleted {
            return Some(ErrorCode::UnknownTopicOrPartition);
        }
        let rules = ctx.rules;
        let Some(entry) = self.producer(request.identity.producer_id) else {
            return bug::rejects_marker_of_unknown_producer(rules)
                .then_some(ErrorCode::InvalidProducerEpoch);
        };
        let epoch = request.identity.producer_epoch;
        let strict =
            request.version == TransactionVersion::Tv2 && !bug::accepts_marker_without_bump(rules);
        let repeated =
            epoch == entry.epoch && entry.open.is_none() && !bug::rejects_repeated_marker(rules);
        let too_low = if strict {
            epoch <= entry.epoch && !repeated
        } else {
            epoch < entry.epoch
        };
        if too_low {
            return Some(ErrorCode::InvalidProducerEpoch);
        }
        let fenced = entry
            .coordinator_epoch
            .is_some_and(|e| e > request.coordinator_epoch);
        (fenced && !bug::ignores_coordinator_epoch(rules))
            .then_some(ErrorCode::TransactionCoordinatorFenced)
    }
}

/// Builds the WriteTxnMarkers response.
pub(crate) fn marker_response(request: &WriteTxnMarkers, error: ErrorCode) -> Message {
    Message::WriteTxnMarkersResponse(MarkerResponse {
        broker: request.broker,
        coordinator_epoch: request.coordinator_epoch,
        transactional_id: request.transactional_id,
        round: request.round,
        partition: request.partition,
        error,
    })
}
