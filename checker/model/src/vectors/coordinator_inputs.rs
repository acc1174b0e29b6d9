//! The inputs that the tour gives a coordinator with one transactional ID, and the states that it tells apart.

use super::coordinator::LoneCoordinator;
use super::domain::{DATA, Domain, EpochClass, ID, OFFSETS, PRODUCER_ID, UNKNOWN_PRODUCER_ID};
use super::step::{Actor, CORRELATION, INIT, Input};
use fencepost_spec::actors::coordinator::{Role, Stage, TransactionMetadata, TransactionState};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{
    AddPartitionsToTxn, EndTxn, InitProducerId, Message, VerifyPartition,
};
use fencepost_spec::types::TransactionVersion::{Tv1, Tv2};
use fencepost_spec::types::*;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    /// With the state in the log.
    NotServing(Role, Option<TransactionState>),
    /// With whether a failed first append has left a producer ID.
    NoMapping(bool),
    Settled {
        state: TransactionState,
        epoch: EpochClass,
        has_last_epoch: bool,
        has_new_producer_id: bool,
        /// Stays true after the next transition, in which the coordinator must forget the earlier producer ID.
        has_overflowed: bool,
        has_next: bool,
        has_failed_fence: bool,
        is_two_phase: bool,
        has_several_partitions: bool,
    },
    Pending {
        from: Option<TransactionState>,
        to: Option<TransactionState>,
        has_next: bool,
        /// `None` during an append.
        awaited_markers: Option<usize>,
    },
}

impl Domain for LoneCoordinator {
    type Class = Class;

    fn inputs(&self, version: TransactionVersion) -> Vec<Option<Input>> {
        all(self, version)
    }

    fn class(&self) -> Class {
        Class::of(self)
    }

    fn coarse_class(&self) -> Class {
        self.class().coarse()
    }
}

impl Class {
    fn of(lone: &LoneCoordinator) -> Self {
        let (coordinator, logged) = (&lone.model, lone.log[0]);
        let state = |metadata: Option<TransactionMetadata>| Some(metadata?.state);
        let slot = &coordinator.slots[0];
        match (coordinator.role, slot.pending, slot.metadata) {
            (role @ (Role::Follower | Role::Loading), ..) => Self::NotServing(role, state(logged)),
            (Role::Leader, Some(pending), metadata) => Self::Pending {
                from: state(metadata),
                to: state(pending.to),
                has_next: metadata.is_some_and(|metadata| metadata.next.is_some()),
                awaited_markers: match pending.stage {
                    Stage::Appending(_) => None,
                    Stage::WritingMarkers { awaiting, .. } => Some(awaiting.iter().count()),
                    Stage::Abandoned => Some(0),
                },
            },
            (Role::Leader, None, None) => Self::NoMapping(slot.created.is_some()),
            (Role::Leader, None, Some(metadata)) => Self::Settled {
                state: metadata.state,
                epoch: EpochClass::of(metadata.client_identity().producer_epoch),
                has_last_epoch: metadata.last_producer_epoch.is_some(),
                has_new_producer_id: metadata.prev_producer_id != metadata.producer_id,
                has_overflowed: retired_producer_id(lone, &metadata).is_some(),
                has_next: metadata.next.is_some(),
                has_failed_fence: slot.has_failed_epoch_fence,
                is_two_phase: metadata.two_phase,
                has_several_partitions: metadata.partitions.iter().count() > 1,
            },
        }
    }

    fn coarse(mut self) -> Self {
        if let Self::Settled {
            epoch,
            has_last_epoch,
            has_several_partitions,
            ..
        } = &mut self
        {
            *epoch = epoch.coarse();
            *has_last_epoch = false;
            *has_several_partitions = false;
        }
        self
    }
}

fn all(coordinator: &LoneCoordinator, version: TransactionVersion) -> Vec<Option<Input>> {
    let slot = &coordinator.model.slots[0];
    let unlogged = TransactionMetadata::created(slot.created.unwrap_or(PRODUCER_ID), false);
    let producers = producers(coordinator, &slot.metadata.unwrap_or(unlogged));
    let mut requests = Vec::from_iter(first_requests(version).into_iter().map(Some));
    // No transactional ID's state affects an idempotent producer, so one state suffices.
    requests.push(match slot.metadata {
        Some(_) => None,
        None => Some(Message::InitProducerId(InitProducerId {
            transactional_id: None,
            ..INIT
        })),
    });
    for (index, producer) in producers.into_iter().enumerate() {
        let is_current = index == 0;
        let identity = producer.unwrap_or(unlogged.identity());
        for request in requests_of(identity, is_current, version) {
            requests.push(producer.and(Some(request)));
        }
    }
    let mut inputs = Vec::from_iter(requests.into_iter().map(|it| it.map(Input::Request)));
    let events = [
        Input::Timeout,
        Input::ExpireIds,
        Input::Resign(coordinator.next_epoch()),
        Input::AppendResult(ID, ErrorCode::NotEnoughReplicas),
        Input::AppendResult(ID, ErrorCode::NotLeaderOrFollower),
    ];
    inputs.extend(events.map(Some));
    for error in [
        ErrorCode::NotLeaderOrFollower,
        ErrorCode::TransactionCoordinatorFenced,
    ] {
        inputs.push(match coordinator.awaited() {
            Some(Input::MarkerResult(id, partition, _)) => {
                Some(Input::MarkerResult(id, partition, error))
            }
            _ => None,
        });
    }
    inputs
}

/// The producer ID that the client had before its epoch overflowed.
fn retired_producer_id(
    coordinator: &LoneCoordinator,
    metadata: &TransactionMetadata,
) -> Option<ProducerId> {
    let initial = coordinator.initial_producer_id?;
    if initial == metadata.client_identity().producer_id {
        return None;
    }
    Some(initial)
}

/// The client's producer ID and epoch, and then every other kind that a guard distinguishes.
fn producers(
    coordinator: &LoneCoordinator,
    metadata: &TransactionMetadata,
) -> [Option<Identity>; 9] {
    let client = metadata.client_identity();
    let shifted = |by: i16| {
        let epoch = client.producer_epoch.0.checked_add(by)?;
        if epoch < 0 {
            return None;
        }
        Some(Identity::new(client.producer_id, ProducerEpoch(epoch)))
    };
    let retired = |epoch| {
        Some(Identity::new(
            retired_producer_id(coordinator, metadata)?,
            epoch,
        ))
    };
    [
        Some(client),
        shifted(-1),
        shifted(-2),
        shifted(1),
        Some(Identity::new(UNKNOWN_PRODUCER_ID, client.producer_epoch)),
        retired(ProducerEpoch::EXHAUSTED),
        retired(ProducerEpoch(ProducerEpoch::EXHAUSTED.0 - 1)),
        retired(client.producer_epoch),
        // Two-phase commit and an overflow keep both a stored and a next pair.
        metadata.next.map(|next| match next == client {
            true => metadata.identity(),
            false => next,
        }),
    ]
}

/// InitProducerId without a producer ID and epoch.
fn first_requests(version: TransactionVersion) -> Vec<Message> {
    let mut requests = vec![INIT];
    requests.extend(invalid_requests(None, version));
    // KIP-939 does not specify two-phase commit under TV1.
    if version == Tv2 {
        requests.extend([false, true].map(|keep_prepared_txn| InitProducerId {
            enable_2pc: true,
            keep_prepared_txn,
            ..INIT
        }));
    }
    Vec::from_iter(requests.into_iter().map(Message::InitProducerId))
}

/// The forms of InitProducerId that are rejected in any state.
fn invalid_requests(
    expected: Option<Identity>,
    version: TransactionVersion,
) -> Vec<InitProducerId> {
    let valid = InitProducerId { expected, ..INIT };
    let mut requests = vec![
        InitProducerId {
            timeout_in_range: false,
            ..valid
        },
        InitProducerId {
            authorized: false,
            ..valid
        },
    ];
    if expected.is_some() && version == Tv2 {
        requests.push(InitProducerId {
            enable_2pc: true,
            keep_prepared_txn: true,
            ..valid
        });
    }
    requests
}

/// The requests that carry a producer ID and epoch. Only the current ones are tried in invalid forms and with a second partition.
fn requests_of(identity: Identity, is_current: bool, cluster: TransactionVersion) -> Vec<Message> {
    let (correlation, transactional_id, ghost) = (CORRELATION, ID, Ghost::NONE);
    let of_client = |partition| AddPartitionsToTxn {
        correlation,
        transactional_id,
        identity,
        partition,
        ghost,
    };
    let of_leader = |partition, verify_only| {
        Message::VerifyPartition(VerifyPartition {
            partition,
            transactional_id,
            identity,
            sequence: Sequence::FIRST,
            verify_only,
            ghost,
        })
    };
    let mut requests = vec![Message::InitProducerId(InitProducerId {
        expected: Some(identity),
        ..INIT
    })];
    if is_current {
        let invalid = invalid_requests(Some(identity), cluster);
        requests.extend(invalid.into_iter().map(Message::InitProducerId));
    }
    let partitions = &DATA[..if is_current { 2 } else { 1 }];
    for version in [Tv2, Tv1].into_iter().filter(|version| *version <= cluster) {
        for &partition in partitions {
            match version {
                Tv2 => requests.push(of_leader(partition, false)),
                Tv1 => requests.extend([
                    Message::AddPartitionsToTxn(of_client(partition)),
                    of_leader(partition, true),
                ]),
            }
        }
        if version == Tv1 {
            requests.push(Message::AddOffsetsToTxn(of_client(OFFSETS)));
        }
        for result in [TransactionResult::Commit, TransactionResult::Abort] {
            requests.push(Message::EndTxn(EndTxn {
                correlation,
                transactional_id,
                identity,
                result,
                version,
                ghost,
            }));
        }
    }
    requests
}
