//! Tables of a partition leader.

use super::prepared::*;
use super::{Row, row};
use fencepost_spec::actors::partition::{Batch, ProducerEntry};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, Produce, WriteTxnMarkers};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::system::{State, System};
use fencepost_spec::types::*;

/// The producer states: unknown, with an open transaction, or with a decided one. The last batches have sequences 0 and 1.
fn prepared(initial: &State) -> [(&'static str, State); 4] {
    let batch = |index: u8| Batch {
        sequence: Sequence(index.into()),
        offset: Offset(index),
    };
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
            batches: (0..2).map(batch).collect(),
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
    let verified = given.map(|(name, batch)| (name.to_owned(), batch, None));
    let rejected = [
        ErrorCode::InvalidTxnState,
        ErrorCode::InvalidProducerIdMapping,
        ErrorCode::ProducerFenced,
        ErrorCode::ConcurrentTransactions,
        ErrorCode::TransactionAbortable,
    ];
    let rejected = rejected.map(|error| (format!("the coordinator says {}", error.name()), error));
    let silent = (
        "the coordinator does not answer".to_owned(),
        ErrorCode::NotEnoughReplicas,
    );
    let errors = rejected.into_iter().chain([silent]);
    let unverified = errors.map(|(name, error)| (name, batch(NEWER, 0), Some(error)));
    let mut rows = Vec::new();
    for (name, batch, error) in verified.into_iter().chain(unverified) {
        for (after, state) in prepared(&world.initial()) {
            let (name, request) = (format!("{name}{after}"), Message::Produce(batch));
            rows.extend(written(&world, &state, &name, request, error));
        }
    }
    rows
}

/// Delivers a write and, if it awaits verification, the coordinator's response: this error, or else the result for the write's
/// producer ID and epoch. `None` if there is an error, but the leader does not ask for it.
pub(super) fn written(
    world: &System,
    state: &State,
    name: &str,
    request: Message,
    rejection: Option<ErrorCode>,
) -> Option<Row> {
    let (mut cell, mut next) = deliver(world, state, request, None)?;
    let mut effects = Vec::new();
    if cell.is_none() {
        let asked = next.network.iter().find_map(|message| match message {
            Message::VerifyPartition(asked) => Some(asked),
            _ => None,
        })?;
        let response = Message::VerifyResponse {
            partition: asked.partition,
            identity: asked.identity,
            sequence: asked.sequence,
            error: rejection.unwrap_or(match asked.identity {
                OLDER => ErrorCode::ProducerFenced,
                _ => ErrorCode::None,
            }),
            coordinator_epoch: CoordinatorEpoch(0),
        };
        (cell, next) = deliver(world, &next, response, None)?;
        effects.push("asks the coordinator");
    } else if rejection.is_some() {
        return None;
    }
    let mut partitions = state.partitions.iter().zip(&next.partitions);
    if partitions.any(|(old, new)| new.log.len() > old.log.len()) {
        effects.push("appends");
    }
    Some(row(cell?, name.to_owned(), effects.join(", ")))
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
            let (name, request) = (format!("{name}{after}"), Message::WriteTxnMarkers(request));
            rows.extend(written(&world, &state, &name, request, None));
        }
    }
    rows
}
