//! Produce: one batch.
//!
//! WHO: producer to partition leader. SOURCE: KIP-98 (epoch, sequence, five-batch window);
//! KIP-890 (verification under TV1, implicit add under TV2); KAFKA-14916 (plain batches).
//! The append checks run in Kafka's order: duplicate, epoch (KAFKA-19690), verification, sequence, transactional flag.

use super::deviations::{bug, repair, trunk};
use super::{Parked, ParkedRequest, Partition, Record, RecordKind};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::guard::ProduceGuard;
use crate::protocol::message::{Message, Produce};
use crate::protocol::types::*;

impl Partition {
    /// Handles Produce. The first batch of a transaction is verified with the coordinator.
    pub fn handle_produce(&mut self, ctx: &Context<'_>, request: &Produce, out: &mut Out) -> Step {
        if self.recovering {
            return Step::NotEnabled;
        }
        if self.deleted {
            return reject(request, ErrorCode::UnknownTopicOrPartition, out);
        }
        let verifies = self.must_verify(
            ctx,
            request.identity,
            request.transactional,
            request.version,
        );
        if verifies && let Some(error) = self.epoch_error(request.identity) {
            return reject(request, error, out);
        }
        match (verifies, request.transactional_id) {
            (true, Some(id)) => {
                let parked = ParkedRequest::Produce(*request);
                let verify = self.park(ctx.rules, parked, id, request.version, request.ghost);
                out.send(Message::VerifyPartition(verify));
                Step::Handled
            }
            (true, None) | (false, _) => self.append_batch(ctx, request, true, out),
        }
    }

    /// Whether the batch is the first of its transaction and needs a request to the coordinator. Under TV2 the first
    /// batch always does, because the request also adds the partition.
    pub(crate) fn must_verify(
        &self,
        ctx: &Context<'_>,
        identity: Identity,
        transactional: bool,
        version: TransactionVersion,
    ) -> bool {
        let on = match version {
            // Kafka's `transaction.partition.verification.enable`.
            TransactionVersion::Tv1 => ctx.rules.verification,
            TransactionVersion::Tv2 => true,
        };
        transactional
            && on
            && !bug::skips_verification(ctx.rules)
            && !self.has_open_transaction(ctx.rules, identity)
    }

    /// Resumes a Produce request after its verification.
    pub(crate) fn produce_verified(
        &mut self,
        ctx: &Context<'_>,
        parked: &Parked,
        request: &Produce,
        error: ErrorCode,
        out: &mut Out,
    ) -> Step {
        match verified_error(error, request.version) {
            ErrorCode::None => self.append_batch(ctx, request, parked.guard_stands, out),
            error => reject(request, error, out),
        }
    }

    fn append_batch(
        &mut self,
        ctx: &Context<'_>,
        request: &Produce,
        guard_stands: bool,
        out: &mut Out,
    ) -> Step {
        let error =
            self.append_rejection(&ctx.rules.precedence.produce, ctx, (request, guard_stands));
        // The check for a duplicate ends the checks with NONE.
        if error == Some(ErrorCode::None)
            && let Some(offset) = self.duplicate(ctx, request)
        {
            let response = response_to(request, ErrorCode::None);
            self.respond_when_replicated(ctx.rules, offset, response, out);
            return Step::Handled;
        }
        if let Some(error) = error {
            return reject(request, error, out);
        }
        let record = Record {
            offset: self.log_end,
            kind: RecordKind::Data,
            identity: request.identity,
            sequence: request.sequence,
            transactional: request.transactional,
            coordinator_epoch: None,
            payload: request.payload,
            ghost: request.ghost,
        };
        let offset = self.append(ctx.rules, record);
        let response = response_to(request, ErrorCode::None);
        self.respond_when_replicated(ctx.rules, offset, response, out);
        Step::Handled
    }

    /// Whether the batch is rejected because its sequence has been used. Kafka has no such check.
    pub fn reuses_sequence(&self, ctx: &Context<'_>, request: &Produce) -> bool {
        repair::reuses_sequence(ctx.rules, self, request)
    }

    /// The offset of an identical batch of this epoch, if one is among the cached batches.
    fn duplicate(&self, ctx: &Context<'_>, request: &Produce) -> Option<Offset> {
        let (identity, sequence) = (request.identity, request.sequence);
        let entry = self.producer(identity.producer_id)?;
        if entry.epoch != identity.producer_epoch {
            return None;
        }
        let batch = entry.batches.iter().find(|b| b.sequence == sequence)?;
        if repair::reuses_sequence(ctx.rules, self, request) {
            return None;
        }
        Some(batch.offset)
    }

    /// The error of the first of `guards` that fails.
    pub(crate) fn append_rejection(
        &self,
        guards: &[ProduceGuard],
        ctx: &Context<'_>,
        (request, guard_stands): (&Produce, bool),
    ) -> Option<ErrorCode> {
        let (identity, version) = (request.identity, request.version);
        let rejection = |guard: &ProduceGuard| match guard {
            ProduceGuard::NotWritten => {
                let written = self.duplicate(ctx, request);
                written.map(|_| ErrorCode::None)
            }
            ProduceGuard::CurrentEpoch => self.epoch_error(identity),
            ProduceGuard::SameTransaction => {
                self.guard_error(ctx, identity, request.transactional, version, guard_stands)
            }
            ProduceGuard::NextSequence => self.sequence_error(ctx, request),
            ProduceGuard::NotPlain => self.plain_error(ctx, request),
        };
        guards.iter().find_map(rejection)
    }

    /// Checks that the verification applies to the transaction now being written.
    pub(crate) fn guard_error(
        &self,
        ctx: &Context<'_>,
        identity: Identity,
        transactional: bool,
        version: TransactionVersion,
        guard_stands: bool,
    ) -> Option<ErrorCode> {
        let verifying = self.must_verify(ctx, identity, transactional, version);
        // With verification off, a TV2 write still adds its partition, but Kafka does not compare the guard.
        // SOURCE: `UnifiedLog.batchMissingRequiredVerification`.
        let compares = ctx.rules.verification && !repair::waives_guard(ctx.rules, version);
        (verifying && compares && !guard_stands).then_some(ErrorCode::InvalidTxnState)
    }

    /// Rejects an epoch older than the last one seen on this partition.
    pub(crate) fn epoch_error(&self, identity: Identity) -> Option<ErrorCode> {
        let entry = self.producer(identity.producer_id)?;
        (identity.producer_epoch < entry.epoch).then_some(ErrorCode::InvalidProducerEpoch)
    }

    fn sequence_error(&self, ctx: &Context<'_>, request: &Produce) -> Option<ErrorCode> {
        let gap = Some(ErrorCode::OutOfOrderSequenceNumber);
        let verifying_lower = self.verification.iter().any(|v| {
            v.producer_id == request.identity.producer_id && request.sequence > v.lowest_sequence
        });
        let known = self.producer(request.identity.producer_id);
        let verifying_lower =
            verifying_lower && !(known.is_some() && repair::sequence_follows_state(ctx.rules));
        let remembers_nothing = known.is_none_or(|entry| entry.batches.is_empty());
        let starts_at_0 =
            remembers_nothing && self.is_verifying_under_tv2(request.identity.producer_id);
        let wrong_start = starts_at_0 && request.sequence != Sequence::FIRST;
        if (verifying_lower || wrong_start) && !bug::accepts_any_first_sequence(ctx.rules) {
            return gap;
        }
        if trunk::rejects_start_of_empty_log(ctx.rules, self, request) {
            return gap;
        }
        // After an eviction and a replay, a reused sequence can also be the next one.
        if repair::reuses_sequence(ctx.rules, self, request) {
            return gap;
        }
        let entry = known?;
        let last = entry
            .batches
            .last()
            .filter(|_| entry.epoch == request.identity.producer_epoch);
        let expected = match last {
            None => Sequence::FIRST,
            Some(batch) if bug::sequence_sticks(ctx.rules, batch.sequence) => batch.sequence,
            Some(batch) => batch.sequence.next(),
        };
        if request.sequence == expected {
            None
        } else {
            gap
        }
    }

    /// Whether a TV2 request of this producer has started verification. Its epoch is then new, so its sequences start
    /// at 0.
    fn is_verifying_under_tv2(&self, id: ProducerId) -> bool {
        let mut verifying = self.verification.iter();
        verifying.any(|v| v.producer_id == id && v.version == TransactionVersion::Tv2)
    }

    fn plain_error(&self, ctx: &Context<'_>, request: &Produce) -> Option<ErrorCode> {
        let open = self
            .producer(request.identity.producer_id)
            .is_some_and(|e| e.open.is_some());
        (open && !request.transactional && !bug::accepts_plain_batch(ctx.rules))
            .then_some(ErrorCode::InvalidTxnState)
    }
}

fn reject(request: &Produce, error: ErrorCode, out: &mut Out) -> Step {
    out.send(response_to(request, error));
    Step::Handled
}

/// Maps the coordinator's error to the Produce error. Transient errors become one that every producer retries; a TV2
/// producer handles CONCURRENT_TRANSACTIONS itself.
/// SOURCE: `ReplicaManager.handleProduceAppend`.
fn verified_error(error: ErrorCode, version: TransactionVersion) -> ErrorCode {
    let unknown_to_producers = match error {
        ErrorCode::ConcurrentTransactions => version == TransactionVersion::Tv1,
        ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator => true,
        ErrorCode::None
        | ErrorCode::UnknownTopicOrPartition
        | ErrorCode::NotLeaderOrFollower
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::IllegalGeneration
        | ErrorCode::UnknownMemberId
        | ErrorCode::FencedInstanceId
        | ErrorCode::UnknownServerError
        | ErrorCode::InvalidRequest
        | ErrorCode::KafkaStorageError
        | ErrorCode::UnsupportedVersion
        | ErrorCode::OutOfOrderSequenceNumber
        | ErrorCode::InvalidProducerEpoch
        | ErrorCode::ProducerFenced
        | ErrorCode::InvalidTxnState
        | ErrorCode::InvalidProducerIdMapping
        | ErrorCode::InvalidTransactionTimeout
        | ErrorCode::TransactionCoordinatorFenced
        | ErrorCode::TransactionalIdAuthorizationFailed
        | ErrorCode::UnstableOffsetCommit
        | ErrorCode::TransactionAbortable => false,
    };
    if unknown_to_producers {
        ErrorCode::NotEnoughReplicas
    } else {
        passed_error(error)
    }
}

/// Maps the coordinator's error to the one that a partition leader forwards.
/// SOURCE: `AddPartitionsToTxnManager`.
pub(crate) fn passed_error(error: ErrorCode) -> ErrorCode {
    if error == ErrorCode::ProducerFenced {
        ErrorCode::InvalidProducerEpoch
    } else {
        error
    }
}

/// Builds the Produce response for a batch.
pub(crate) fn response_to(request: &Produce, error: ErrorCode) -> Message {
    Message::ProduceResponse {
        correlation: request.correlation,
        identity: request.identity,
        partition: request.partition,
        sequence: request.sequence,
        error,
    }
}
