//! AddOffsetsToTxn: the offsets of a group become part of a transaction.
//!
//! Sent by a TV1 client before TxnOffsetCommit. It adds the group's `__consumer_offsets` partition to the transaction, so
//! that the marker reaches the pending offsets. Source: KIP-98.

use super::add_partitions_to_txn::Addition;
use super::effect::{Effect, Effects, ErrorForm, Then};
use super::requests::{AddOffsetsToTxn, Authorization, Correlation};
use super::responses::Response;
use super::{Coordinator, partition_for};
use crate::error_code::ErrorCode;
use crate::types::{Timestamp, TopicPartition, TransactionVersion};

/// The topic that holds committed offsets.
const OFFSETS_TOPIC: &str = "__consumer_offsets";

impl Coordinator {
    /// Serves the request.
    pub(super) fn add_offsets_to_txn(
        &mut self,
        to: Correlation,
        request: &AddOffsetsToTxn,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let form = ErrorForm::since(2, request.version);
        let response = match self.add_offsets(to, request, form, now, effects) {
            Ok(None) => return,
            Ok(Some(())) => Ok(()),
            Err(error) => Err(form.for_client(error)),
        };
        effects.push(Effect::Reply(to, Response::AddOffsetsToTxn(response)));
    }

    fn add_offsets(
        &mut self,
        to: Correlation,
        request: &AddOffsetsToTxn,
        form: ErrorForm,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<Option<()>, ErrorCode> {
        if request.authorization == Authorization::Denied {
            return Err(ErrorCode::TransactionalIdAuthorizationFailed);
        }
        if request.group_authorization == Authorization::Denied {
            return Err(ErrorCode::GroupAuthorizationFailed);
        }
        let partition = partition_for(request.group_id.as_str(), self.config.offsets_partitions);
        let partitions = [TopicPartition::new(OFFSETS_TOPIC, partition)];
        let then = Then::AnswerAddOffsetsToTxn(to, form);
        let addition = Addition {
            id: &request.transactional_id,
            claim: request.claim,
            partitions: &partitions,
            client: TransactionVersion::V0,
        };
        self.add_partitions(addition, then, now, effects)
    }
}
