//! EndTxn: a producer commits or aborts its transaction; and the coordinator's own abort, which fences the producer.
//!
//! Sent by a producer. The request version selects the rules: [`super::end_txn_tv1`] up to 4, [`super::end_txn_tv2`] from
//! version 5. Coordinator-initiated aborts use the cluster's transaction version. Source: KIP-98, KIP-890.

use super::decision::{known, require, valid_transactional_id};
use super::effect::{Effect, Effects, ErrorForm, Then};
use super::kept_transaction::identity_after_clients;
use super::led_partition::Write;
use super::requests::{Authorization, Correlation, EndTxn};
use super::responses::Response;
use super::state_transitions::TransactionState;
use super::{Coordinator, end_txn_tv1, end_txn_tv2, led_mut, markers};
use crate::error_code::ErrorCode;
use crate::types::{ProducerEpoch, ProducerIdAndEpoch, Timestamp, TransactionalId};

/// The first version that bumps the epoch and returns the next producer ID and epoch.
const FIRST_TV2_VERSION: i16 = 5;

impl Coordinator {
    /// Serves the request.
    pub(super) fn end_txn(
        &mut self,
        to: Correlation,
        request: &EndTxn,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let form = ErrorForm::since(2, request.version);
        let decided = if request.version >= FIRST_TV2_VERSION {
            self.end_txn_tv2(to, request, now, effects)
        } else {
            self.end_txn_tv1(to, request, now, effects)
        };
        let response = match decided {
            Ok(Ended::Appending) => return,
            Ok(Ended::Retry(producer)) => Ok(producer),
            Err(error) => Err(form.for_client(error)),
        };
        effects.push(Effect::Reply(to, Response::EndTxn(response)));
    }

    fn end_txn_tv1(
        &mut self,
        to: Correlation,
        request: &EndTxn,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<Ended, ErrorCode> {
        let id = &request.transactional_id;
        validate(request)?;
        let level = self.transaction_version;
        let led = self.owner_mut(id)?;
        let slot = known(led.get(id))?;
        let stored = slot.current().clone();
        let next = match end_txn_tv1::decide(slot, request.claim, request.result)? {
            end_txn_tv1::Row::Begin(state) => end_txn_tv1::prepared(&stored, state, now),
            end_txn_tv1::Row::AlreadyDone => return Ok(Ended::Retry(None)),
            end_txn_tv1::Row::Reject(error) => return Err(error),
        };
        let then = Then::AnswerEndTxn(to, ErrorForm::since(2, request.version), None);
        led.begin(id, stored, next, Write { now, level, then }, effects)?;
        Ok(Ended::Appending)
    }

    fn end_txn_tv2(
        &mut self,
        to: Correlation,
        request: &EndTxn,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<Ended, ErrorCode> {
        let id = &request.transactional_id;
        validate(request)?;
        let slot = known(self.owner(id)?.get(id))?;
        let stored = slot.current().clone();
        let (state, start) = match end_txn_tv2::decide(slot, request.claim, request.result)? {
            end_txn_tv2::Row::Begin(state) => (state, stored.start_timestamp),
            end_txn_tv2::Row::EmptyAbort => (TransactionState::PrepareAbort, Some(now)),
            end_txn_tv2::Row::AlreadyDone => return Ok(Ended::Retry(stored.producer())),
            end_txn_tv2::Row::Reject(ErrorCode::InvalidTxnState)
                if self.protocol_fixes.late_commit_is_abortable
                    && end_txn_tv2::follows_abort(slot, request.claim) =>
            {
                return Err(ErrorCode::TransactionAbortable);
            }
            end_txn_tv2::Row::Reject(error) => return Err(error),
        };
        let next_identity = identity_after_clients(&stored, &mut self.producer_ids, now, effects)?;
        let next = end_txn_tv2::prepared(&stored, state, next_identity, start, now);
        // KAFKA-18660: the response is the producer ID and epoch of the completed transaction, also after an overflow.
        let promised = markers::completed(&next, now).producer();
        let then = Then::AnswerEndTxn(to, ErrorForm::since(2, request.version), promised);
        let write = Write {
            now,
            level: self.transaction_version,
            then,
        };
        self.owner_mut(id)?
            .begin(id, stored, next, write, effects)?;
        Ok(Ended::Appending)
    }

    /// Aborts an open transaction for a new producer instance or after a timeout, fencing its producer with an epoch that
    /// no client receives.
    ///
    /// # Errors
    /// [`ErrorCode::ConcurrentTransactions`] if a transition is pending, [`ErrorCode::InvalidTxnState`] if no transaction
    /// is open, [`ErrorCode::CoordinatorLoadInProgress`] if a new producer ID is needed and unavailable.
    pub(super) fn fence_and_abort(
        &mut self,
        id: &TransactionalId,
        then: Then,
        own_epoch: Option<ProducerEpoch>,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let partition = self.partition_of(id);
        let led = led_mut(&mut self.partitions, partition)?;
        let slot = known(led.get(id))?;
        require(slot.pending().is_none(), ErrorCode::ConcurrentTransactions)?;
        let stored = slot.current().clone();
        require(
            stored.state == TransactionState::Ongoing,
            ErrorCode::InvalidTxnState,
        )?;
        // A resumed prepared transaction (KIP-939) has issued an epoch that only TV2 can continue from.
        let bumps_epoch = self.transaction_version.supports_epoch_bump() || stored.is_kept();
        let (from, next) = if bumps_epoch {
            // The abort's own bump fences the producer (KAFKA-19367). At the last epoch it needs a new producer ID (KAFKA-20090).
            let next_identity =
                identity_after_clients(&stored, &mut self.producer_ids, now, effects)?;
            let start = stored.start_timestamp;
            let next = end_txn_tv2::prepared(
                &stored,
                TransactionState::PrepareAbort,
                next_identity,
                start,
                now,
            );
            (stored, next)
        } else {
            let fenced = end_txn_tv1::fenced(&stored);
            let mut next = end_txn_tv1::prepared(&fenced, TransactionState::PrepareAbort, now);
            // A producer that has asked for the bump itself retries with its old epoch.
            next.last_producer_epoch = own_epoch;
            (fenced.into(), next)
        };
        led.begin(
            id,
            from,
            next,
            Write {
                now,
                level: self.transaction_version,
                then,
            },
            effects,
        )
    }
}

/// The result of an accepted request.
enum Ended {
    /// Its response waits for an append.
    Appending,
    /// A retry, with the producer ID and epoch if its version returns them.
    Retry(Option<ProducerIdAndEpoch>),
}

fn validate(request: &EndTxn) -> Result<(), ErrorCode> {
    require(
        request.authorization == Authorization::Allowed,
        ErrorCode::TransactionalIdAuthorizationFailed,
    )?;
    valid_transactional_id(&request.transactional_id)
}
