//! Tables of a partition leader.

use super::prepared::*;
use super::{Row, row};
use fencepost_spec::actors::partition::{Batch, ProducerEntry};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, Produce, VerifyPartition, WriteTxnMarkers};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::system::{State, System};
use fencepost_spec::types::*;

/// The producer states: unknown, with an open transaction, or with a decided one. The last batches have sequences 0 and 1.
fn prepared(initial: &State) -> [(&'static str, State); 4] {
    let known = |open| {
        let mut state = initial.clone();
        let partition = &mut state.partitions[0];
        partition.log_end = Offset(2);
        partition.high_watermark = Offset(2);
        partition.applied = Offset(2);
        partition.producers.push(ProducerEntry {
            producer_id: CURRENT.producer_id,
            epoch: CURRENT.producer_epoch,
            coordinator_epoch: Some(CoordinatorEpoch(1)),
            batches: [0, 1]
                .map(|i| Batch {
                    sequence: Sequence(i),
                    offset: Offset(i as u8),
                })
                .into_iter()
                .collect(),
            open,
        });
        state
    };
    let mut deleted = initial.clone();
    deleted.partitions[0].deleted = true;
    [
        ("", initial.clone()),
        ("", known(Some(Offset(0)))),
        ("", known(None)),
        ("; the topic is deleted", deleted),
    ]
}

/// Produce: first with successful verification, then with each verification error.
pub(super) fn produce(rules: &ProtocolRules) -> Vec<Row> {
    let version = rules.transaction_version;
    let world = world(rules);
    let batch = |identity, sequence| Produce {
        correlation: SENDER,
        transactional_id: Some(ID),
        identity,
        partition: DATA,
        sequence: Sequence(sequence),
        transactional: true,
        version,
        payload: Payload(1),
        ghost: Ghost::NONE,
    };
    let plain = Produce {
        transactional: false,
        ..batch(CURRENT, 2)
    };
    let given = [
        ("the next sequence", batch(CURRENT, 2)),
        ("a remembered sequence", batch(CURRENT, 1)),
        ("a gap in the sequence", batch(CURRENT, 4)),
        ("the first sequence of the next epoch", batch(NEWER, 0)),
        ("a later sequence of the next epoch", batch(NEWER, 1)),
        ("the first sequence of an older epoch", batch(OLDER, 0)),
        ("a batch without the transactional flag", plain),
    ];
    let mut rows = Vec::new();
    for (name, request) in given {
        for (after, state) in prepared(&world.initial()) {
            let name = format!("{name}{after}");
            rows.extend(produced(&world, &state, name, request, None));
        }
    }
    for (name, error) in VERIFICATION_ERRORS {
        for (after, state) in prepared(&world.initial()) {
            rows.extend(produced(
                &world,
                &state,
                format!("{name}{after}"),
                batch(NEWER, 0),
                Some(error),
            ));
        }
    }
    rows
}

/// The verification errors that a coordinator can return for a batch.
const VERIFICATION_ERRORS: [(&str, ErrorCode); 6] = [
    (
        "the coordinator says INVALID_TXN_STATE",
        ErrorCode::InvalidTxnState,
    ),
    (
        "the coordinator says INVALID_PRODUCER_ID_MAPPING",
        ErrorCode::InvalidProducerIdMapping,
    ),
    (
        "the coordinator says PRODUCER_FENCED",
        ErrorCode::ProducerFenced,
    ),
    (
        "the coordinator says CONCURRENT_TRANSACTIONS",
        ErrorCode::ConcurrentTransactions,
    ),
    (
        "the coordinator says TRANSACTION_ABORTABLE",
        ErrorCode::TransactionAbortable,
    ),
    (
        "the coordinator does not answer",
        ErrorCode::NotEnoughReplicas,
    ),
];

/// Delivers a batch and, if it awaits verification, the coordinator's response: this error, or else the result for the batch's
/// producer ID and epoch.
fn produced(
    world: &System,
    state: &State,
    name: String,
    request: Produce,
    rejection: Option<ErrorCode>,
) -> Option<Row> {
    let (cell, next) = deliver(world, state, Message::Produce(request), None)?;
    match cell {
        Some(cell) if rejection.is_none() => Some(row(cell, name, appended(state, &next, 0))),
        Some(_) => None,
        None => {
            let verdict = rejection.unwrap_or(coordinators(request.identity));
            let (cell, last) = deliver(world, &next, verdict_on(&next, request, verdict)?, None)?;
            Some(row(
                cell?,
                name,
                verification_request(appended(state, &last, 0)),
            ))
        }
    }
}

/// The coordinator's verification result for a producer ID and epoch, if all other checks pass.
pub(super) fn coordinators(identity: Identity) -> ErrorCode {
    match identity == OLDER {
        true => ErrorCode::ProducerFenced,
        false => ErrorCode::None,
    }
}

/// The response to the pending batch's verification request.
fn verdict_on(state: &State, request: Produce, error: ErrorCode) -> Option<Message> {
    state.network.iter().find_map(|message| match message {
        Message::VerifyPartition(verification) if verification.identity == request.identity => {
            Some(verification_response(verification, error))
        }
        _ => None,
    })
}

/// Whether a record was appended to a partition.
pub(super) fn appended(before: &State, after: &State, partition: usize) -> String {
    let (before, after) = (&before.partitions[partition], &after.partitions[partition]);
    if after.log.len() > before.log.len() {
        "appends".to_owned()
    } else {
        String::new()
    }
}

/// Describes a verification request, followed by its effect.
pub(super) fn verification_request(then: String) -> String {
    if then.is_empty() {
        "asks the coordinator".to_owned()
    } else {
        format!("asks the coordinator, {then}")
    }
}

/// WriteTxnMarkers, under the version's epoch rule.
pub(super) fn write_txn_markers(rules: &ProtocolRules) -> Vec<Row> {
    let version = rules.transaction_version;
    let world = world(rules);
    let marker = |identity, epoch| WriteTxnMarkers {
        broker: BrokerId(0),
        coordinator_epoch: CoordinatorEpoch(epoch),
        transactional_id: ID,
        round: 1,
        partition: DATA,
        identity,
        result: TransactionResult::Commit,
        version,
        ghost: Ghost::NONE,
    };
    let given = [
        ("the next epoch", marker(NEWER, 1)),
        ("the producer's epoch", marker(CURRENT, 1)),
        ("an older epoch", marker(OLDER, 1)),
        (
            "the next epoch, from a coordinator that was replaced",
            marker(NEWER, 0),
        ),
        (
            "the producer's epoch, from a coordinator that was replaced",
            marker(CURRENT, 0),
        ),
    ];
    let mut rows = Vec::new();
    for (name, request) in given {
        for (after, state) in prepared(&world.initial()) {
            let delivered = deliver(&world, &state, Message::WriteTxnMarkers(request), None);
            if let Some((Some(cell), next)) = delivered {
                rows.push(row(
                    cell,
                    format!("{name}{after}"),
                    appended(&state, &next, 0),
                ));
            }
        }
    }
    rows
}

/// The response to a partition leader's verification request.
pub(super) fn verification_response(verification: &VerifyPartition, error: ErrorCode) -> Message {
    Message::VerifyResponse {
        partition: verification.partition,
        identity: verification.identity,
        sequence: verification.sequence,
        error,
        coordinator_epoch: CoordinatorEpoch(0),
    }
}
