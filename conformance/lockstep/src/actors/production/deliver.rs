//! Delivers a message to the state machine that it is addressed to.

use super::pre_state::{awaiting, stored};
use super::{Production, StepFrame, StepOutput};
use crate::actors::{ClientInput, ClientOutput, Difference, Outbox};
use crate::map::{Clock, impl_error, marker_outcome, response_to_marker};
use fencepost::coordinator::MarkerOutcome;
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::*;
use fencepost_spec::types::*;
use std::sync::Arc;

impl Production {
    pub(super) fn deliver(
        &mut self,
        frame: &StepFrame<'_>,
        message: &Message,
        broker: Option<BrokerId>,
    ) -> Result<StepOutput, Difference> {
        let mut out = Outbox::default();
        match message {
            Message::InitProducerId(m) => {
                let stored = stored(frame.before, broker, m.transactional_id);
                let keeps = m.keep_prepared_txn;
                let when = |clock: Clock| clock.init_producer_id(keeps, stored.as_ref());
                self.request(frame, message, broker, when, &mut out)?;
            }
            Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::VerifyPartition(_) => {
                self.request(frame, message, broker, Clock::early, &mut out)?;
            }
            Message::EndTxn(m) => {
                let stored = stored(frame.before, broker, Some(m.transactional_id));
                let when = |clock: Clock| clock.end_txn(stored.as_ref());
                self.request(frame, message, broker, when, &mut out)?;
            }
            Message::WriteTxnMarkersResponse(m) => {
                let broker = self.broker(m.broker)?;
                // The marker sender correlates responses with its requests.
                if awaiting(frame.before, m).is_some() {
                    let outcome = marker_outcome(m.error)?;
                    broker.marker_outcome(m.transactional_id, m.partition, outcome, &mut out)?;
                }
            }
            Message::AppendTxnRecordResponse(m) => {
                self.broker(m.broker)?
                    .append_finished(m, frame.blocking, &mut out)?;
            }
            Message::Produce(m) => {
                self.replica(m.partition)?.produce(frame, m, &mut out)?;
            }
            Message::WriteTxnMarkers(m) if frame.is_offsets(m.partition) => {
                self.offsets_mut()?.write_txn_marker(m, &mut out)?;
            }
            Message::WriteTxnMarkers(m) => {
                self.replica(m.partition)?
                    .write_txn_marker(frame, m, &mut out)?;
            }
            Message::VerifyResponse { error, .. } => {
                let response = match impl_error(*error)? {
                    ImplError::None => Ok(()),
                    error => Err(error),
                };
                self.verified(frame, message, response, &mut out)?;
            }
            Message::TxnOffsetCommit(m) => self.offsets_mut()?.txn_offset_commit(m, &mut out)?,
            Message::OffsetFetch(m) => self.offsets_mut()?.offset_fetch(m, &mut out)?,
            Message::CoordinatorResponse(CoordinatorResponse { correlation, .. })
            | Message::ProduceResponse { correlation, .. }
            | Message::TxnOffsetCommitResponse { correlation, .. }
            | Message::OffsetFetchResponse { correlation, .. } => {
                let input = ClientInput::Answer(*message);
                return self.client(frame, correlation.producer, &input);
            }
            Message::AppendTxnRecord(_) => return Ok(StepOutput::Own),
        }
        Ok(StepOutput::Core(out))
    }

    /// Takes a client's step. Responses to arbitrary clients have no recipient.
    pub(super) fn client(
        &mut self,
        frame: &StepFrame<'_>,
        producer: ProducerIndex,
        input: &ClientInput,
    ) -> Result<StepOutput, Difference> {
        if usize::from(producer.0) >= frame.scenario.workloads.len() {
            return Ok(StepOutput::Own);
        }
        // In a scenario that names a client library, only the model has producers.
        let Some(client) = self.clients.get_mut(usize::from(producer.0)) else {
            return Ok(StepOutput::Client(producer, ClientOutput::default()));
        };
        let output = Arc::make_mut(client).step(frame, producer, input)?;
        Ok(StepOutput::Client(producer, output))
    }

    pub(super) fn request(
        &mut self,
        frame: &StepFrame<'_>,
        message: &Message,
        broker: Option<BrokerId>,
        when: impl FnOnce(Clock) -> fencepost::types::Timestamp,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let broker = broker.ok_or_else(|| Difference::Missing("broker".to_owned()))?;
        let broker = self.broker(broker)?;
        let now = broker.now_or(when(broker.clock));
        broker.request(message, now, frame.blocking, out)
    }

    pub(super) fn verified(
        &mut self,
        frame: &StepFrame<'_>,
        message: &Message,
        response: Result<(), ImplError>,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let Message::VerifyResponse {
            partition,
            identity,
            sequence,
            ..
        } = *message
        else {
            return Err(Difference::Missing("verdict".to_owned()));
        };
        let batch = (identity, sequence);
        match frame.is_offsets(partition) {
            true => self.offsets_mut()?.verified(batch, response, out),
            false => self
                .replica(partition)?
                .verified(frame, batch, response, out),
        }
    }

    /// Reports a marker that gets no response, if it belongs to the current completion. A lost one must also still be awaited.
    pub(super) fn marker_failed(
        &mut self,
        frame: &StepFrame<'_>,
        marker: &WriteTxnMarkers,
        outcome: MarkerOutcome,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let broker = self.broker(marker.broker)?;
        let Some(awaited) = awaiting(frame.before, &response_to_marker(marker, ErrorCode::None))
        else {
            return Ok(());
        };
        if outcome == MarkerOutcome::Disconnected && !awaited.contains(marker.partition) {
            return Ok(());
        }
        broker.marker_outcome(marker.transactional_id, marker.partition, outcome, out)
    }
}
