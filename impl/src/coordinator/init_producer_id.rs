//! InitProducerId: initialises a producer and fences earlier instances of its transactional ID.
//!
//! Sent by a producer to its transaction coordinator, or without a transactional ID to any broker. Source: KIP-98, KIP-360
//! (client-requested epoch bump), KIP-588 (error codes), KIP-939 (two-phase commit, version 6).

use std::sync::Arc;

use super::decision::{
    Guard, GuardInput, no_pending_transition, raised, require, valid_transactional_id,
};
use super::effect::{Effect, Effects, ErrorForm, Then};
use super::led_partition::Write;
use super::partition_set::PartitionSet;
use super::requests::{Authorization, Claim, Correlation, InitProducerId};
use super::responses::{InitializedProducer, Response};
use super::state_transitions::TransactionState;
use super::transaction_metadata::{Slot, TransactionMetadata, TransactionTimeout};
use super::{Config, Coordinator};
use crate::error_code::ErrorCode;
use crate::protocol_fixes::ProtocolFixes;
use crate::types::{
    ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TransactionVersion, TransactionalId,
};

impl InitProducerId {
    fn expected(&self) -> Option<ProducerIdAndEpoch> {
        let producer_id = self.expected_producer_id?;
        let producer_epoch = self.expected_producer_epoch?;
        Some(ProducerIdAndEpoch {
            producer_id,
            producer_epoch,
        })
    }

    pub(super) fn timeout(&self) -> TransactionTimeout {
        if self.enable_2pc {
            TransactionTimeout::Never
        } else {
            TransactionTimeout::Millis(self.transaction_timeout_ms)
        }
    }
}

/// The request, with the context for stateless validation.
struct Received<'a> {
    request: &'a InitProducerId,
    config: &'a Config,
    level: TransactionVersion,
}

type ReceivedGuard = fn(&Received<'_>) -> Result<(), ErrorCode>;

/// Stateless checks, in order of precedence.
const RECEIVED_GUARDS: [ReceivedGuard; 3] = [
    authorized,
    two_phase_commit_authorized,
    whole_expected_identity,
];

/// For a request with a transactional ID, after [`RECEIVED_GUARDS`], in order of precedence.
const TRANSACTIONAL_GUARDS: [ReceivedGuard; 5] = [
    valid_id,
    two_phase_commit_enabled,
    kept_without_expected_identity,
    kept_from_version_2,
    valid_timeout,
];

fn authorized(received: &Received<'_>) -> Result<(), ErrorCode> {
    let rejection = match received.request.transactional_id {
        Some(_) => ErrorCode::TransactionalIdAuthorizationFailed,
        None => ErrorCode::ClusterAuthorizationFailed,
    };
    require(
        received.request.authorization == Authorization::Allowed,
        rejection,
    )
}

fn two_phase_commit_authorized(received: &Received<'_>) -> Result<(), ErrorCode> {
    let request = received.request;
    let requested = request.transactional_id.is_some() && request.enable_2pc;
    let allowed = request.two_phase_commit_authorization == Authorization::Allowed;
    require(
        !requested || allowed,
        ErrorCode::TransactionalIdAuthorizationFailed,
    )
}

fn whole_expected_identity(received: &Received<'_>) -> Result<(), ErrorCode> {
    let request = received.request;
    let whole = request.expected_producer_id.is_some() == request.expected_producer_epoch.is_some();
    require(whole, ErrorCode::InvalidRequest)
}

fn valid_id(received: &Received<'_>) -> Result<(), ErrorCode> {
    received
        .request
        .transactional_id
        .as_ref()
        .map_or(Ok(()), valid_transactional_id)
}

fn two_phase_commit_enabled(received: &Received<'_>) -> Result<(), ErrorCode> {
    let allowed = !received.request.enable_2pc || received.config.two_phase_commit_enable;
    require(allowed, ErrorCode::TransactionalIdAuthorizationFailed)
}

fn kept_without_expected_identity(received: &Received<'_>) -> Result<(), ErrorCode> {
    let both = received.request.keep_prepared_txn && received.request.expected().is_some();
    require(!both, ErrorCode::InvalidRequest)
}

/// `keep_prepared_txn` needs TV2's epoch bumps and flexible log records.
fn kept_from_version_2(received: &Received<'_>) -> Result<(), ErrorCode> {
    let possible = !received.request.keep_prepared_txn || received.level.supports_epoch_bump();
    require(possible, ErrorCode::UnsupportedVersion)
}

fn valid_timeout(received: &Received<'_>) -> Result<(), ErrorCode> {
    let requested = received.request.transaction_timeout_ms;
    let valid = requested > 0 && requested <= received.config.transaction_max_timeout_ms;
    require(
        received.request.enable_2pc || valid,
        ErrorCode::InvalidTransactionTimeout,
    )
}

/// In order of precedence.
pub(super) const GUARDS: [Guard; 2] = [no_pending_transition, expected_producer_id];

/// Unless the transactional ID is new, the expected producer ID must be the current one, or the previous one at its last
/// epoch, because the producer may have missed the rotation.
fn expected_producer_id(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let stored = input.slot.current();
    let Some(expected) = input.claim.producer_id else {
        return Ok(());
    };
    let last_epoch = input.claim.producer_epoch;
    let valid = stored.producer_epoch.is_none()
        || expected == stored.producer_id
        || (Some(expected) == stored.previous_producer_id
            && last_epoch.is_some_and(ProducerEpoch::is_exhausted));
    require(valid, ErrorCode::ProducerFenced)
}

/// The decision for a transaction state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum InitRow {
    /// Issue the next producer ID and epoch.
    NextIdentity,
    /// Fence the current producer, abort its transaction, and have the client retry.
    AbortOngoing,
    /// Keep the open transaction and issue a new epoch to end it with (KIP-939).
    KeepOngoing,
    /// Reject the request.
    Reject(ErrorCode),
}

/// The decision table. `keep` is `keep_prepared_txn`, which matters only with an open transaction.
pub(super) fn init_row(state: TransactionState, keep: bool) -> InitRow {
    match (state, keep) {
        (TransactionState::Empty, true | false) => InitRow::NextIdentity,
        (TransactionState::CompleteCommit, true | false) => InitRow::NextIdentity,
        (TransactionState::CompleteAbort, true | false) => InitRow::NextIdentity,
        (TransactionState::Ongoing, false) => InitRow::AbortOngoing,
        (TransactionState::Ongoing, true) => InitRow::KeepOngoing,
        (TransactionState::PrepareCommit, true | false) => {
            InitRow::Reject(ErrorCode::ConcurrentTransactions)
        }
        (TransactionState::PrepareAbort, true | false) => {
            InitRow::Reject(ErrorCode::ConcurrentTransactions)
        }
        (TransactionState::Dead, true | false) => InitRow::Reject(ErrorCode::UnknownServerError),
        (TransactionState::PrepareEpochFence, true | false) => {
            InitRow::Reject(ErrorCode::UnknownServerError)
        }
    }
}

/// The next producer ID and epoch of a producer without an open transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextIdentity {
    /// A fresh producer ID at epoch 0.
    Rotated,
    /// The next epoch.
    Raised,
    /// Unchanged: the request is a retry.
    Repeated,
    /// Reject the request.
    Reject(ErrorCode),
}

/// Selects the next epoch from the current, previous and expected epochs.
pub(super) fn next_identity(
    stored: &TransactionMetadata,
    expected: Option<ProducerEpoch>,
    fixes: ProtocolFixes,
) -> NextIdentity {
    let exhausted = stored
        .producer_epoch
        .is_some_and(ProducerEpoch::is_exhausted);
    let current = stored.producer_epoch.is_none() || expected == stored.producer_epoch;
    let is_repaired = fixes.last_bump_can_be_retried;
    let is_retry = expected == stored.last_producer_epoch;
    match (exhausted, expected) {
        (true, None) => NextIdentity::Rotated,
        (true, Some(_)) if current => NextIdentity::Rotated,
        // Kafka 4.4 fails here instead of comparing with the last epoch.
        (true, Some(_)) if !is_repaired => NextIdentity::Reject(ErrorCode::UnknownServerError),
        (false, None) => NextIdentity::Raised,
        (false, Some(_)) if current => NextIdentity::Raised,
        // A TV1 abort has used up the epochs, and no client may have this one.
        (true, Some(_)) if is_retry && stored.producer_epoch > Some(ProducerEpoch::LAST_USABLE) => {
            NextIdentity::Rotated
        }
        (true | false, Some(_)) if is_retry => NextIdentity::Repeated,
        (true | false, Some(_)) => NextIdentity::Reject(ErrorCode::ProducerFenced),
    }
}

/// The Empty state with the next producer ID and epoch.
fn initialized(
    stored: &TransactionMetadata,
    timeout: TransactionTimeout,
    identity: (ProducerId, Option<ProducerEpoch>),
    last_producer_epoch: Option<ProducerEpoch>,
    now: Timestamp,
) -> TransactionMetadata {
    TransactionMetadata {
        producer_id: identity.0,
        producer_epoch: identity.1,
        last_producer_epoch,
        timeout,
        partitions: PartitionSet::default(),
        start_timestamp: None,
        ..stored.changed(TransactionState::Empty, now)
    }
}

impl Coordinator {
    /// Serves the request.
    pub(super) fn init_producer_id(
        &mut self,
        to: Correlation,
        request: InitProducerId,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let form = ErrorForm::since(4, request.version);
        let rejected = match &request.transactional_id {
            None => self.init_idempotent(to, &request, now, effects),
            Some(id) => self.init_transactional(to, id, &request, now, effects),
        };
        if let Err(error) = rejected {
            effects.push(Effect::Reply(
                to,
                Response::InitProducerId(Err(form.for_client(error))),
            ));
        }
    }

    /// An idempotent producer gets a new producer ID, and no state is stored.
    fn init_idempotent(
        &mut self,
        to: Correlation,
        request: &InitProducerId,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let received = Received {
            request,
            config: &self.config,
            level: self.transaction_version,
        };
        RECEIVED_GUARDS
            .iter()
            .try_for_each(|guard| guard(&received))?;
        let producer_id = self.producer_ids.generate(now, effects)?;
        let producer = ProducerIdAndEpoch {
            producer_id,
            producer_epoch: ProducerEpoch::ZERO,
        };
        let response = InitializedProducer {
            producer,
            ongoing: None,
        };
        effects.push(Effect::Reply(to, Response::InitProducerId(Ok(response))));
        Ok(())
    }

    fn init_transactional(
        &mut self,
        to: Correlation,
        id: &TransactionalId,
        request: &InitProducerId,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let received = Received {
            request,
            config: &self.config,
            level: self.transaction_version,
        };
        RECEIVED_GUARDS
            .iter()
            .try_for_each(|guard| guard(&received))?;
        TRANSACTIONAL_GUARDS
            .iter()
            .try_for_each(|guard| guard(&received))?;
        if self.protocol_fixes.bump_needs_mapping && request.expected().is_some() {
            // The record that might show the sender to be fenced was deleted. A failed creation leaves a slot without an epoch.
            let is_mapped =
                |slot: &Slot| slot.pending().is_some() || slot.current().producer_epoch.is_some();
            let is_mapped = self.owner(id)?.get(id).is_some_and(is_mapped);
            // librdkafka would retry INVALID_PRODUCER_ID_MAPPING here for ever, and its abort would never return.
            require(is_mapped, ErrorCode::ProducerFenced)?;
        }
        self.create_if_unknown(id, request.timeout(), now, effects)?;
        let slot = self
            .owner(id)?
            .get(id)
            .ok_or(ErrorCode::UnknownServerError)?;
        let claim = Claim {
            producer_id: request.expected_producer_id,
            producer_epoch: request.expected_producer_epoch,
        };
        let input = GuardInput { slot, claim };
        GUARDS.iter().try_for_each(|guard| guard(&input))?;
        let stored = slot.current().clone();
        match init_row(stored.state, request.keep_prepared_txn) {
            InitRow::NextIdentity => self.give_next_identity(to, id, request, stored, now, effects),
            InitRow::KeepOngoing => self.keep_ongoing(to, id, request, stored, now, effects),
            InitRow::AbortOngoing => {
                // Kafka 4.4 aborts first, and fences only the retry.
                let expected = request.expected_producer_epoch;
                let is_stale = expected.is_some() && expected != stored.client_producer_epoch();
                let is_fenced = is_stale && self.protocol_fixes.ongoing_compares_epoch;
                require(!is_fenced, ErrorCode::ProducerFenced)?;
                let form = ErrorForm::since(4, request.version);
                let can_retry = !is_stale && self.protocol_fixes.aborting_bump_can_be_retried;
                let then = Then::AnswerFencedInitProducerId(to, form);
                self.fence_and_abort(id, then, expected.filter(|_| can_retry), now, effects)
            }
            InitRow::Reject(error) => Err(error),
        }
    }

    /// A new transactional ID stays in memory even if its first append fails.
    fn create_if_unknown(
        &mut self,
        id: &TransactionalId,
        timeout: TransactionTimeout,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        if self.owner(id)?.get(id).is_none() {
            let producer_id = self.producer_ids.generate(now, effects)?;
            let metadata = TransactionMetadata::new(producer_id, timeout, now);
            self.owner_mut(id)?.settle(id, Arc::new(metadata));
        }
        Ok(())
    }

    fn give_next_identity(
        &mut self,
        to: Correlation,
        id: &TransactionalId,
        request: &InitProducerId,
        stored: Arc<TransactionMetadata>,
        now: Timestamp,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let expected = request.expected_producer_epoch;
        // Only a request with an expected epoch can be recognised as a retry.
        let before = expected.and(stored.producer_epoch);
        let row = next_identity(&stored, expected, self.protocol_fixes);
        let (identity, last) = match row {
            NextIdentity::Rotated => (
                (
                    self.producer_ids.generate(now, effects)?,
                    Some(ProducerEpoch::ZERO),
                ),
                expected,
            ),
            NextIdentity::Raised => ((stored.producer_id, raised(stored.producer_epoch)), before),
            NextIdentity::Repeated => (
                (stored.producer_id, stored.producer_epoch),
                stored.last_producer_epoch,
            ),
            NextIdentity::Reject(error) => return Err(error),
        };
        let mut next = initialized(&stored, request.timeout(), identity, last, now);
        // Kafka overwrites it, although the next retry of a rotation needs it too.
        if row == NextIdentity::Repeated && self.protocol_fixes.last_bump_can_be_retried {
            next.previous_producer_id = stored.previous_producer_id;
        }
        let producer = next.producer().ok_or(ErrorCode::UnknownServerError)?;
        let response = InitializedProducer {
            producer,
            ongoing: None,
        };
        // The producer has used the epoch since, so this is a delayed copy. Under TV2 the end would have bumped the epoch again.
        let has_ended = stored.state != TransactionState::Empty
            && stored.timeout == next.timeout
            && !stored.client_transaction_version.supports_epoch_bump();
        if row == NextIdentity::Repeated
            && has_ended
            && self.protocol_fixes.retried_bump_keeps_outcome
        {
            effects.push(Effect::Reply(to, Response::InitProducerId(Ok(response))));
            return Ok(());
        }
        let then = Then::AnswerInitProducerId(to, ErrorForm::since(4, request.version), response);
        let write = Write {
            now,
            level: self.transaction_version,
            then,
        };
        self.owner_mut(id)?.begin(id, stored, next, write, effects)
    }
}
