//! DescribeTransactions and ListTransactions.
//!
//! Sent by an admin client. A request for several IDs is one input per ID. Source: KIP-664, KIP-994.

use super::Coordinator;
use super::decision::valid_transactional_id;
use super::effect::{Effect, Effects};
use super::ownership::Ownership;
use super::requests::{Authorization, Correlation, DescribeTransactions, ListTransactions};
use super::responses::{Response, TransactionDescription, TransactionListing};
use super::transaction_metadata::TransactionMetadata;
use crate::error_code::ErrorCode;
use crate::types::Timestamp;

impl ListTransactions {
    fn includes(&self, metadata: &TransactionMetadata, now: Timestamp) -> bool {
        let start = metadata
            .start_timestamp
            .unwrap_or(Timestamp::from_millis(-1));
        self.producer_ids
            .as_ref()
            .is_none_or(|ids| ids.contains(&metadata.producer_id))
            && self
                .states
                .as_ref()
                .is_none_or(|states| states.contains(&metadata.state))
            && self
                .longer_than_ms
                .is_none_or(|millis| now.millis_since(start) > millis)
    }
}

impl Coordinator {
    /// Serves DescribeTransactions.
    pub(super) fn describe_transactions(
        &self,
        to: Correlation,
        request: &DescribeTransactions,
        effects: &mut Effects,
    ) {
        effects.push(Effect::Reply(
            to,
            Response::DescribeTransactions(self.describe(request)),
        ));
    }

    fn describe(
        &self,
        request: &DescribeTransactions,
    ) -> Result<TransactionDescription, ErrorCode> {
        if request.authorization == Authorization::Denied {
            return Err(ErrorCode::TransactionalIdAuthorizationFailed);
        }
        let id = &request.transactional_id;
        valid_transactional_id(id)?;
        let slot = self
            .owner(id)?
            .transactions()
            .get(id)
            .ok_or(ErrorCode::TransactionalIdNotFound)?;
        let metadata = slot.current();
        Ok(TransactionDescription {
            state: metadata.state,
            producer_id: metadata.producer_id,
            producer_epoch: metadata.producer_epoch,
            timeout: metadata.timeout,
            start_timestamp: metadata.start_timestamp,
            partitions: metadata.partitions.clone(),
        })
    }

    /// Serves ListTransactions by scanning all IDs.
    pub(super) fn list_transactions(
        &self,
        to: Correlation,
        request: &ListTransactions,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        effects.push(Effect::Reply(
            to,
            Response::ListTransactions(self.list(request, now)),
        ));
    }

    fn list(
        &self,
        request: &ListTransactions,
        now: Timestamp,
    ) -> Result<Vec<TransactionListing>, ErrorCode> {
        let mut listings = Vec::new();
        for ownership in self.partitions.values() {
            let led = match ownership {
                Ownership::Led(led) => led,
                Ownership::Loading(_) => return Err(ErrorCode::CoordinatorLoadInProgress),
            };
            let included = led
                .transactions()
                .iter()
                .filter(|(_, slot)| request.includes(slot.current(), now));
            listings.extend(included.map(|(id, slot)| TransactionListing {
                transactional_id: id.clone(),
                producer_id: slot.current().producer_id,
                state: slot.current().state,
            }));
        }
        Ok(listings)
    }
}
