//! Prepared transactions that a new producer instance resumes, with a new epoch to end them.
//!
//! InitProducerId version 6 with `keep_prepared_txn` fences the original producer, while the records and markers keep their
//! producer ID. Source: KIP-939. Kafka 4.4 does not support it, so cases that the KIP leaves open are decided here.

use std::sync::Arc;

use super::Coordinator;
use super::decision::raised;
use super::effect::{Effects, ErrorForm, Then};
use super::led_partition::Write;
use super::producer_ids::ProducerIds;
use super::requests::{Correlation, InitProducerId};
use super::responses::InitializedProducer;
use super::state_transitions::TransactionState;
use super::transaction_metadata::TransactionMetadata;
use crate::error_code::ErrorCode;
use crate::types::{ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TransactionalId};

/// The client's next epoch, or a new producer ID if epochs are exhausted.
pub(super) fn identity_after_clients(
    stored: &TransactionMetadata,
    producer_ids: &mut ProducerIds,
    now: Timestamp,
    effects: &mut Effects,
) -> Result<(ProducerId, Option<ProducerEpoch>), ErrorCode> {
    let epoch = stored.client_producer_epoch();
    if epoch.is_some_and(ProducerEpoch::is_exhausted) {
        return Ok((
            producer_ids.generate(now, effects)?,
            Some(ProducerEpoch::ZERO),
        ));
    }
    Ok((stored.client_producer_id(), raised(epoch)))
}

impl Coordinator {
    /// Leaves the transaction unchanged and issues the client's next epoch, which fences all earlier instances.
    pub(super) fn keep_ongoing(
        &mut self,
        to: Correlation,
        id: &TransactionalId,
        request: &InitProducerId,
        stored: Arc<TransactionMetadata>,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let (producer_id, producer_epoch) =
            identity_after_clients(&stored, &mut self.producer_ids, now, effects)?;
        let producer_epoch = producer_epoch.ok_or(ErrorCode::UnknownServerError)?;
        let kept = TransactionMetadata {
            next_producer_id: Some(producer_id),
            next_producer_epoch: Some(producer_epoch),
            // As usual, the new instance sets the timeout.
            timeout: request.timeout(),
            ..stored.changed(TransactionState::Ongoing, now)
        };
        let producer = ProducerIdAndEpoch {
            producer_id,
            producer_epoch,
        };
        let response = InitializedProducer {
            producer,
            ongoing: stored.producer(),
        };
        let form = ErrorForm::since(4, request.version);
        let then = Then::AnswerInitProducerId(to, form, response);
        let write = Write {
            now,
            level: self.transaction_version,
            then,
        };
        self.owner_mut(id)?.begin(id, stored, kept, write, effects)
    }
}
