//! The inputs that both coordinators get.

use super::records::{DATA, OFFSETS, UNKNOWN_ID, request_epochs};
use fencepost::error_code::ErrorCode;
use fencepost_spec::actors::coordinator::{Slot, Stage, TransactionMetadata};
use fencepost_spec::message::*;
use fencepost_spec::types::*;

pub(super) const ID: TransactionalId = TransactionalId(0);
pub(super) const BROKER: BrokerId = BrokerId(0);
pub(super) const COORDINATOR_EPOCH: CoordinatorEpoch = CoordinatorEpoch(3);

const CORRELATION: Correlation = Correlation {
    producer: ProducerIndex(0),
    number: 0,
    attempt: 0,
};

const INIT: InitProducerId = InitProducerId {
    correlation: CORRELATION,
    transactional_id: Some(ID),
    expected: None,
    enable_2pc: false,
    keep_prepared_txn: false,
    timeout_in_range: true,
    authorized: true,
};

/// The success of the pending append.
pub(super) const WRITTEN: Input = Input::AppendResult(ErrorCode::None);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Input {
    Request(Message),
    AppendResult(ErrorCode),
    MarkerResult(PartitionIndex, MarkerResult),
    /// The check for timed-out transactions, after any timeout has passed.
    Timeout,
    /// The check for idle transactional IDs, after the expiration time has passed.
    Expiry,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MarkerResult {
    Response(ErrorCode),
    /// The cluster's metadata lacks the partition.
    TopicDeleted,
    Disconnected,
    NoLeader,
}

/// Every input that the induction compares in this state of the model.
pub(super) fn all(slot: &Slot, level: TransactionVersion) -> Vec<Input> {
    let mut inputs = vec![Input::Timeout, Input::Expiry];
    if is_appending(slot) {
        let failures = [ErrorCode::NotEnoughReplicas, ErrorCode::NotLeaderOrFollower];
        inputs.push(WRITTEN);
        inputs.extend(failures.map(Input::AppendResult));
    }
    let has_markers =
        |it: TransactionMetadata| it.state.prepared().is_some() && !it.partitions.is_empty();
    if slot.metadata.is_some_and(has_markers) {
        add_marker_results(&mut inputs);
    }
    add_init_requests(&mut inputs, level);
    // Without a record, the epoch that the first one will have is the only one to compare with.
    let first = TransactionMetadata::created(slot.created.unwrap_or(UNKNOWN_ID), false);
    let record = slot.metadata.unwrap_or(first);
    let mut epochs = Vec::from_iter(request_epochs(&record));
    if !epochs.contains(&record.producer_epoch) {
        epochs.push(record.producer_epoch);
    }
    let mut ids = vec![UNKNOWN_ID];
    for record in [record]
        .into_iter()
        .chain(slot.pending.and_then(|it| it.to))
    {
        ids.extend([record.producer_id, record.prev_producer_id]);
        ids.extend(record.next.map(|next| next.producer_id));
    }
    ids.sort_unstable();
    ids.dedup();
    for id in ids {
        for epoch in &epochs {
            let producer = Identity::new(id, *epoch);
            add_requests_of(&mut inputs, producer, TransactionVersion::Tv1);
            add_requests_of(&mut inputs, producer, TransactionVersion::Tv2);
        }
    }
    inputs
}

pub(super) fn is_appending(slot: &Slot) -> bool {
    matches!(slot.pending.map(|it| it.stage), Some(Stage::Appending(_)))
}

/// The timers, and the requests of a new instance and of the record's client, at its epoch and at the one before.
pub(super) fn of_sweep(record: &TransactionMetadata) -> Vec<Input> {
    let mut inputs = vec![Input::Timeout, Input::Expiry, init(INIT)];
    if record.client_version == TransactionVersion::Tv2 {
        inputs.push(init(InitProducerId {
            enable_2pc: true,
            keep_prepared_txn: true,
            ..INIT
        }));
    }
    let client = record.client_identity();
    for epoch in [client.producer_epoch]
        .into_iter()
        .chain(record.last_producer_epoch)
    {
        let producer = Identity::new(client.producer_id, epoch);
        add_requests_of(&mut inputs, producer, record.client_version);
    }
    inputs
}

/// The success that the pending transition waits for, if there is one.
pub(super) fn towards_completion(slot: &Slot) -> Option<Input> {
    match slot.pending?.stage {
        Stage::Appending(_) => Some(WRITTEN),
        Stage::WritingMarkers { awaiting, .. } => {
            let written = MarkerResult::Response(ErrorCode::None);
            Some(Input::MarkerResult(awaiting.iter().next()?, written))
        }
        Stage::Abandoned => None,
    }
}

fn init(request: InitProducerId) -> Input {
    Input::Request(Message::InitProducerId(request))
}

fn add_marker_results(inputs: &mut Vec<Input>) {
    let others = [
        MarkerResult::TopicDeleted,
        MarkerResult::Disconnected,
        MarkerResult::NoLeader,
    ];
    let responses = ErrorCode::ALL.into_iter().map(MarkerResult::Response);
    for result in responses.chain(others) {
        inputs.extend([DATA, OFFSETS].map(|partition| Input::MarkerResult(partition, result)));
    }
}

/// InitProducerId without an expected producer ID and epoch, and its invalid forms.
fn add_init_requests(inputs: &mut Vec<Input>, level: TransactionVersion) {
    let mut add = |request| inputs.push(init(request));
    for enable_2pc in [false, true] {
        let plain = InitProducerId { enable_2pc, ..INIT };
        let keeping = InitProducerId {
            keep_prepared_txn: true,
            ..plain
        };
        add(plain);
        add(InitProducerId {
            timeout_in_range: false,
            ..plain
        });
        add(InitProducerId {
            expected: Some(Identity::new(UNKNOWN_ID, ProducerEpoch::FIRST)),
            ..keeping
        });
        // Below level 2 production returns UNSUPPORTED_VERSION, which Kafka's rules do not.
        if level == TransactionVersion::Tv2 {
            add(keeping);
        }
    }
    add(InitProducerId {
        authorized: false,
        ..INIT
    });
    // Its response shows whether both sides would allocate the same producer ID next.
    add(InitProducerId {
        transactional_id: None,
        ..INIT
    });
}

/// The requests that carry a producer ID and epoch, from a client of this version or from a partition leader on its behalf.
fn add_requests_of(inputs: &mut Vec<Input>, identity: Identity, version: TransactionVersion) {
    let (correlation, transactional_id, ghost) = (CORRELATION, ID, Ghost::NONE);
    let is_tv1 = version == TransactionVersion::Tv1;
    let mut add = |message| inputs.push(Input::Request(message));
    // The coordinator cannot tell a client's version from an epoch bump, so the two versions share its two forms.
    add(Message::InitProducerId(InitProducerId {
        expected: Some(identity),
        enable_2pc: !is_tv1,
        ..INIT
    }));
    for result in [TransactionResult::Commit, TransactionResult::Abort] {
        add(Message::EndTxn(EndTxn {
            correlation,
            transactional_id,
            identity,
            result,
            version,
            ghost,
        }));
    }
    for partition in [DATA, OFFSETS] {
        let [of_client, verification, of_leader] = additions(identity, partition);
        if is_tv1 {
            add(verification);
            add(of_client);
        } else {
            add(of_leader);
        }
    }
    if is_tv1 {
        add(Message::AddOffsetsToTxn(addition(identity, OFFSETS)));
    }
}

/// AddPartitionsToTxn from a TV1 client, from a partition leader that only verifies, and from one that adds.
pub(super) fn additions(identity: Identity, partition: PartitionIndex) -> [Message; 3] {
    let of_leader = |verify_only| {
        Message::VerifyPartition(VerifyPartition {
            partition,
            transactional_id: ID,
            identity,
            sequence: Sequence::FIRST,
            verify_only,
            ghost: Ghost::NONE,
        })
    };
    let of_client = Message::AddPartitionsToTxn(addition(identity, partition));
    [of_client, of_leader(true), of_leader(false)]
}

fn addition(identity: Identity, partition: PartitionIndex) -> AddPartitionsToTxn {
    AddPartitionsToTxn {
        correlation: CORRELATION,
        transactional_id: ID,
        identity,
        partition,
        ghost: Ghost::NONE,
    }
}
