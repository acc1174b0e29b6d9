//! Requests to the transaction coordinator.

use std::cell::Cell;

use fencepost_client as wire;
use fencepost_client::{CoordinatorKey, ErrorCode, Producer, TransactionToAdd};
use fencepost_spec::error_code::ErrorCode as ModelError;
use fencepost_spec::message::{self, Message};
use fencepost_spec::types::*;
use kafka_protocol::messages::ApiKey;

use crate::oracle::OFFSETS;
use crate::suite::context::format::pair;
use crate::suite::context::{Observed, Outcome, Stop, TestContext};

pub(crate) const DEFAULT_TIMEOUT_MS: i32 = wire::InitProducerId::plain("").timeout_ms;

/// InitProducerId without an expected epoch, in the highest plain version.
pub(crate) fn init(s: &mut TestContext) -> Result<Option<Identity>, Stop> {
    init_version(s, 4, None)
}

/// InitProducerId with an expected epoch (KIP-360).
pub(crate) fn init_expecting(
    s: &mut TestContext,
    expected: Identity,
) -> Result<Option<Identity>, Stop> {
    init_version(s, 4, Some(expected))
}

/// InitProducerId. On success, adopts and returns the producer ID and epoch.
pub(crate) fn init_version(
    s: &mut TestContext,
    version: i16,
    expected: Option<Identity>,
) -> Result<Option<Identity>, Stop> {
    init_timed(s, version, expected, DEFAULT_TIMEOUT_MS)
}

/// InitProducerId with a transaction timeout that the broker accepts.
pub(crate) fn init_timed(
    s: &mut TestContext,
    version: i16,
    expected: Option<Identity>,
    timeout_ms: i32,
) -> Result<Option<Identity>, Stop> {
    let version = s.features.require(ApiKey::InitProducerId, version)?;
    let message = Message::InitProducerId(message::InitProducerId {
        expected,
        ..plain_init(s)
    });
    let sent = expected.map_or(Producer::NONE, |it| s.wire(it));
    let id = s.producers.id();
    let expecting = expected.map_or(String::new(), |it| format!(" expecting {}", pair(it)));
    let timeout = match timeout_ms {
        DEFAULT_TIMEOUT_MS => String::new(),
        _ => format!(", timeout {timeout_ms} ms"),
    };
    let request = format!("InitProducerId v{version}{expecting}{timeout}");
    let init = wire::InitProducerId {
        timeout_ms,
        ..wire::InitProducerId::plain(&id).expecting(sent)
    };
    let observed = s.check(&request, &message, fenced_below(version, 4), |router| {
        send_init(router, version, init)
    })?;
    Ok(adopted(s, &observed))
}

/// Sends InitProducerId to the coordinator of its transactional ID, or without one to any broker.
fn send_init(
    router: &mut wire::Router,
    version: i16,
    request: wire::InitProducerId<'_>,
) -> Result<Observed, wire::WireError> {
    let broker = match request.transactional_id {
        Some(id) => router.coordinator(CoordinatorKey::Transaction(id))?,
        None => router.any()?,
    };
    let response = broker.init_producer_id(version, request)?;
    Ok(Observed {
        producer: response.producer,
        ..Observed::error(response.error)
    })
}

/// The default request for the active ID.
fn plain_init(s: &mut TestContext) -> message::InitProducerId {
    message::InitProducerId {
        correlation: s.oracle.correlation(),
        transactional_id: Some(s.producers.model_id()),
        expected: None,
        enable_2pc: false,
        keep_prepared_txn: false,
        timeout_in_range: true,
        authorized: true,
    }
}

/// InitProducerId v2 of an idempotent producer.
pub(crate) fn init_idempotent(s: &mut TestContext) -> Result<Identity, Stop> {
    s.features.require(ApiKey::InitProducerId, 2)?;
    let message = Message::InitProducerId(message::InitProducerId {
        transactional_id: None,
        ..plain_init(s)
    });
    let plain = wire::InitProducerId {
        transactional_id: None,
        ..wire::InitProducerId::plain("")
    };
    let request = "InitProducerId v2 without transactional ID";
    let observed = s.check(
        request,
        &message,
        |error| error,
        |router| send_init(router, 2, plain),
    )?;
    match s.oracle.named(observed.producer.id) {
        Some(id) => Ok(Identity::new(id, ProducerEpoch(observed.producer.epoch))),
        None => Err(Stop::Unclear(format!("{request}: {}", observed.error))),
    }
}

/// InitProducerId v6 with enable2Pc, keeping a prepared transaction or not (KIP-939). The case is skipped where the broker
/// does not have the flag, or an external broker does not allow it.
pub(crate) fn init_two_phase(
    s: &mut TestContext,
    keep_prepared_txn: bool,
) -> Result<Option<Identity>, Stop> {
    s.features.require(ApiKey::InitProducerId, 6)?;
    let message = Message::InitProducerId(message::InitProducerId {
        enable_2pc: true,
        keep_prepared_txn,
        ..plain_init(s)
    });
    let id = s.producers.id();
    let flags = wire::InitProducerId {
        enable_2pc: true,
        keep_prepared: keep_prepared_txn,
        ..wire::InitProducerId::plain(&id)
    };
    let request = format!("InitProducerId v6 enable2Pc keepPreparedTxn {keep_prepared_txn}");
    let is_managed = s.faults.configuration().is_some();
    let mut lacking = None;
    let outcome = s.check(
        &request,
        &message,
        |error| error,
        |router| {
            let observed = send_init(router, 6, flags)?;
            lacking = lacks_two_phase(observed.error, is_managed);
            Ok(observed)
        },
    );
    if let Some(reason) = lacking {
        return Err(s.skip_instead(reason));
    }
    Ok(adopted(s, &outcome?))
}

/// InitProducerId that asks for a transaction timeout: in range from 1 ms to
/// `transaction.max.timeout.ms`, which no broker sets to `i32::MAX`.
pub(crate) fn init_with_timeout(s: &mut TestContext, timeout_ms: i32) -> Outcome {
    let version = s.features.require(ApiKey::InitProducerId, 4)?;
    let message = Message::InitProducerId(message::InitProducerId {
        timeout_in_range: (1..i32::MAX).contains(&timeout_ms),
        ..plain_init(s)
    });
    let id = s.producers.id();
    let plain = wire::InitProducerId {
        timeout_ms,
        ..wire::InitProducerId::plain(&id)
    };
    let request = format!("InitProducerId v{version}, timeout {timeout_ms} ms");
    let observed = s.check(
        &request,
        &message,
        |error| error,
        |router| send_init(router, version, plain),
    )?;
    adopted(s, &observed);
    Ok(())
}

/// An InitProducerId whose error the model does not cover.
pub(crate) fn init_rejected(
    s: &mut TestContext,
    request: wire::InitProducerId<'_>,
    allowed: &[&str],
    source: &'static str,
) -> Outcome {
    let version = s.features.require(ApiKey::InitProducerId, 4)?;
    let is_allowed = |error: ErrorCode| allowed.contains(&&*error.to_string());
    let response = s.retry_unless(is_allowed, |router| {
        router.any()?.init_producer_id(version, request)
    })?;
    if request.transactional_id == Some("")
        && response.error == ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    {
        return Err(Stop::Skip(
            "the principal may not use the empty transactional ID".to_owned(),
        ));
    }
    s.history.waive();
    let id = request.transactional_id.unwrap_or("(none)");
    let words = format!(
        "InitProducerId v{version} of id {id:?}, timeout {} ms, expecting ({},{})",
        request.timeout_ms, request.expected.id, request.expected.epoch
    );
    s.expect(&words, &response.error.to_string(), allowed, source)
}

/// AddPartitionsToTxn as clients send it, v0 to v3.
pub(crate) fn add(s: &mut TestContext, version: i16, who: Identity) -> Outcome {
    check_add(s, version, who, None)
}

/// AddPartitionsToTxn, unless a batched request has already returned a result for the active partition. A retry is sent alone.
pub(crate) fn check_add(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    mut received: Option<ErrorCode>,
) -> Outcome {
    let version = s.features.require(ApiKey::AddPartitionsToTxn, version)?;
    let message = Message::AddPartitionsToTxn(addition(s, who, PartitionIndex(s.topics.index())));
    let (id, sent, partition) = (s.producers.id(), s.wire(who), s.topics.partition());
    let request = format!(
        "AddPartitionsToTxn v{version} {} partition {}",
        pair(who),
        s.topics.index()
    );
    s.check(&request, &message, fenced_below(version, 2), |router| {
        if let Some(error) = received.take() {
            return Ok(Observed::error(error));
        }
        let errors = router
            .coordinator(CoordinatorKey::Transaction(&id))?
            .add_partitions_to_txn(version, &id, sent, std::slice::from_ref(&partition))?;
        first_error(&errors).map(Observed::error)
    })?;
    Ok(())
}

/// AddOffsetsToTxn for the case's group.
pub(crate) fn add_offsets(s: &mut TestContext, version: i16, who: Identity) -> Outcome {
    let version = s.features.require(ApiKey::AddOffsetsToTxn, version)?;
    let message = Message::AddOffsetsToTxn(addition(s, who, OFFSETS));
    let (id, sent, group) = (s.producers.id(), s.wire(who), s.group.id());
    let request = format!("AddOffsetsToTxn v{version} {}", pair(who));
    s.check(&request, &message, fenced_below(version, 2), |router| {
        let coordinator = router.coordinator(CoordinatorKey::Transaction(&id))?;
        let error = coordinator.add_offsets_to_txn(version, &id, sent, &group)?;
        Ok(Observed::error(error))
    })?;
    Ok(())
}

fn addition(
    s: &mut TestContext,
    who: Identity,
    partition: PartitionIndex,
) -> message::AddPartitionsToTxn {
    message::AddPartitionsToTxn {
        correlation: s.oracle.correlation(),
        transactional_id: s.producers.model_id(),
        identity: who,
        partition,
        ghost: Ghost::NONE,
    }
}

/// AddPartitionsToTxn as brokers send it, v4 and later: verify only.
pub(crate) fn verify(s: &mut TestContext, version: i16, who: Identity) -> Outcome {
    by_broker(s, version, who, true)
}

/// AddPartitionsToTxn as brokers send it, v4 and later: add.
pub(crate) fn add_by_broker(s: &mut TestContext, version: i16, who: Identity) -> Outcome {
    by_broker(s, version, who, false)
}

fn by_broker(s: &mut TestContext, version: i16, who: Identity, verify_only: bool) -> Outcome {
    let version = s.features.require(ApiKey::AddPartitionsToTxn, version)?;
    let message = Message::VerifyPartition(message::VerifyPartition {
        partition: PartitionIndex(s.topics.index()),
        transactional_id: s.producers.model_id(),
        identity: who,
        sequence: Sequence(-1),
        verify_only,
        ghost: Ghost::NONE,
    });
    let (id, sent, partition) = (s.producers.id(), s.wire(who), s.topics.partition());
    let verb = if verify_only { "verifyOnly" } else { "adding" };
    let request = format!(
        "AddPartitionsToTxn v{version} (broker, {verb}) {} partition {}",
        pair(who),
        s.topics.index()
    );
    // The schema introduces TRANSACTION_ABORTABLE in v5, but Kafka 3.8 and later also return it in v4.
    let uses_old_code = Cell::new(false);
    let to_wire = |error| match error {
        ModelError::TransactionAbortable if uses_old_code.get() => ModelError::InvalidTxnState,
        error => error,
    };
    s.check(&request, &message, to_wire, |router| {
        let transaction = TransactionToAdd {
            transactional_id: &id,
            producer: sent,
            verify_only,
            partitions: vec![partition.clone()],
        };
        let (error, results) = router
            .coordinator(CoordinatorKey::Transaction(&id))?
            .add_partitions_to_txn_batched(version, &[transaction])?;
        if error != ErrorCode::NONE {
            return Ok(Observed::error(error));
        }
        let errors = results.first().map(|(_, errors)| errors.as_slice());
        let error = first_error(errors.unwrap_or_default())?;
        uses_old_code.set(version < 5 && error.0 == ModelError::InvalidTxnState.number());
        Ok(Observed::error(error))
    })?;
    Ok(())
}

/// EndTxn. Adopts the producer ID and epoch of a v5 response.
pub(crate) fn end(
    s: &mut TestContext,
    version: i16,
    who: Identity,
    result: TransactionResult,
) -> Outcome {
    let version = s.features.require(ApiKey::EndTxn, version)?;
    if version >= 5 && !s.features.accepts_tv2() {
        return Err(Stop::Skip(
            "EndTxn v5 is rejected at transaction.version 0".to_owned(),
        ));
    }
    let table = if version >= 5 {
        TransactionVersion::Tv2
    } else {
        TransactionVersion::Tv1
    };
    let message = Message::EndTxn(message::EndTxn {
        correlation: s.oracle.correlation(),
        transactional_id: s.producers.model_id(),
        identity: who,
        result,
        version: table,
        ghost: Ghost::NONE,
    });
    let (id, sent) = (s.producers.id(), s.wire(who));
    let on_wire = on_wire(result);
    let request = format!("EndTxn v{version} {result} {}", pair(who));
    let observed = s.check(&request, &message, fenced_below(version, 2), |router| {
        let response = router
            .coordinator(CoordinatorKey::Transaction(&id))?
            .end_txn(version, &id, sent, on_wire)?;
        Ok(Observed {
            producer: response.producer,
            ..Observed::error(response.error)
        })
    })?;
    adopted(s, &observed);
    Ok(())
}

/// Adopts the producer ID and epoch of a response.
fn adopted(s: &mut TestContext, observed: &Observed) -> Option<Identity> {
    if observed.error != ErrorCode::NONE {
        return None;
    }
    let id = s.oracle.named(observed.producer.id)?;
    s.producers
        .adopt(Identity::new(id, ProducerEpoch(observed.producer.epoch)));
    Some(s.me())
}

/// The skip reason for this response to enable2Pc. A broker that the suite started must support it.
pub(crate) fn lacks_two_phase(error: ErrorCode, is_managed: bool) -> Option<&'static str> {
    const NOT_ALLOWED: &str =
        "transaction.two.phase.commit.enable is off, or this client may not use two-phase commit";
    match error {
        ErrorCode::UNSUPPORTED_VERSION => Some("the broker lacks two-phase commit"),
        ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED if !is_managed => Some(NOT_ALLOWED),
        _ => None,
    }
}

/// Converts to the wire value.
pub(super) fn on_wire(result: TransactionResult) -> wire::TransactionResult {
    match result {
        TransactionResult::Commit => wire::TransactionResult::Commit,
        TransactionResult::Abort => wire::TransactionResult::Abort,
    }
}

/// Versions below `first` know no PRODUCER_FENCED and get INVALID_PRODUCER_EPOCH.
fn fenced_below(version: i16, first: i16) -> impl Fn(ModelError) -> ModelError {
    move |error| match error {
        ModelError::ProducerFenced if version < first => ModelError::InvalidProducerEpoch,
        error => error,
    }
}

fn first_error(errors: &[(wire::TopicPartition, ErrorCode)]) -> Result<ErrorCode, wire::WireError> {
    errors
        .first()
        .map(|(_, error)| *error)
        .ok_or_else(|| wire::WireError::Malformed("no partition in the response".to_owned()))
}
