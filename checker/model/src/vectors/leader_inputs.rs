//! The inputs that the tour gives a partition leader or a group coordinator, and the states that it tells apart.

use super::domain::{Domain, EpochClass, ID, PRODUCER_ID};
use super::leader::LoneLeader;
use super::step::{CORRELATION, Input, Membership};
use fencepost_spec::actors::Step;
use fencepost_spec::actors::group::{Group, GroupState, MemberSet};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{GroupMember, Message, Produce, TxnOffsetCommit, WriteTxnMarkers};
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::*;

/// How many of a producer's batches a leader remembers.
pub(super) const WINDOW: usize = 5;

/// How many writes may await verification at once. The number of classes grows exponentially with it.
const MAX_VERIFYING: usize = 2;
/// The epoch of a producer that has not written yet. Older ones exist.
const FIRST_EPOCH: ProducerEpoch = ProducerEpoch(3);
const OTHER_PRODUCER: Identity = Identity {
    producer_id: ProducerId(6),
    producer_epoch: ProducerEpoch::FIRST,
};
const OTHER_ID: TransactionalId = TransactionalId(1);
const COORDINATOR_EPOCH: CoordinatorEpoch = CoordinatorEpoch(1);
const DEPOSED: CoordinatorEpoch = CoordinatorEpoch(0);

/// The errors with which a coordinator rejects a leader's AddPartitionsToTxn.
const VERIFICATION_ERRORS: [ErrorCode; 9] = [
    ErrorCode::InvalidTxnState,
    ErrorCode::InvalidProducerIdMapping,
    ErrorCode::ProducerFenced,
    ErrorCode::ConcurrentTransactions,
    ErrorCode::TransactionAbortable,
    ErrorCode::CoordinatorLoadInProgress,
    ErrorCode::CoordinatorNotAvailable,
    ErrorCode::NotCoordinator,
    ErrorCode::UnknownServerError,
];

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Class {
    is_deleted: bool,
    producer: Option<ProducerClass>,
    has_other_transaction: bool,
    /// Whether the guard of each request that awaits verification still stands.
    guards: Vec<bool>,
    group: Option<GroupClass>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ProducerClass {
    is_open: bool,
    has_marker: bool,
    epoch: EpochClass,
    batches: Batches,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Batches {
    None,
    Few,
    FullWindow,
    AtLastSequence,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct GroupClass {
    state: GroupState,
    has_replaced_member: bool,
    has_committed_offset: bool,
}

impl Domain for LoneLeader {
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
    fn of(leader: &LoneLeader) -> Self {
        let partition = &leader.partition;
        let other = partition.producer(OTHER_PRODUCER.producer_id);
        Self {
            is_deleted: partition.deleted,
            producer: partition.producer(PRODUCER_ID).map(|entry| ProducerClass {
                is_open: entry.open.is_some(),
                has_marker: entry.coordinator_epoch.is_some(),
                epoch: EpochClass::of(entry.epoch),
                batches: match entry.batches.last() {
                    _ if leader.group.is_some() => Batches::None,
                    None => Batches::None,
                    Some(last) if last.sequence.0 == i32::MAX => Batches::AtLastSequence,
                    Some(_) if entry.batches.len() == WINDOW => Batches::FullWindow,
                    Some(_) => Batches::Few,
                },
            }),
            has_other_transaction: other.is_some_and(|entry| entry.open.is_some()),
            guards: Vec::from_iter(partition.parked.iter().map(|write| write.guard_stands)),
            group: leader.group.as_ref().map(|group| GroupClass {
                state: group.state,
                has_replaced_member: group.replaced != MemberSet::default(),
                has_committed_offset: group.committed != Payload(0),
            }),
        }
    }

    fn coarse(mut self) -> Self {
        if let Some(producer) = &mut self.producer {
            producer.epoch = producer.epoch.coarse();
            producer.has_marker = false;
            producer.batches = Batches::None;
        }
        self.has_other_transaction = false;
        self.group = None;
        self
    }
}

fn all(leader: &LoneLeader, version: TransactionVersion) -> Vec<Option<Input>> {
    let known = leader.partition.producer(PRODUCER_ID);
    let epoch = known.map_or(FIRST_EPOCH, |entry| entry.epoch);
    let shifted = |by| {
        Some(Identity::new(
            PRODUCER_ID,
            ProducerEpoch(epoch.0.checked_add(by)?),
        ))
    };
    let epochs = [0, 1, -1].map(shifted);
    // No client has the last epoch (S14), and the model does not follow Kafka for a transaction at that epoch.
    let of_clients = epochs.map(|it| it.filter(|it| it.producer_epoch != ProducerEpoch::MAX));
    let mut requests = match &leader.group {
        Some(group) => offset_requests(leader, group, of_clients, version),
        None => batches(leader, of_clients, version),
    };
    if leader.verifying.len() == MAX_VERIFYING {
        requests.fill(None);
    }
    for (result, coordinator_epoch) in [
        (Commit, COORDINATOR_EPOCH),
        (Abort, COORDINATOR_EPOCH),
        (Commit, DEPOSED),
    ] {
        requests.extend(epochs.map(|identity| {
            Some(Message::WriteTxnMarkers(WriteTxnMarkers {
                broker: BrokerId(0),
                coordinator_epoch,
                transactional_id: ID,
                round: 0,
                partition: leader.partition.index,
                identity: identity?,
                result,
                version,
                ghost: Ghost::NONE,
            }))
        }));
    }
    let mut inputs = Vec::from_iter(requests.into_iter().map(|it| it.map(Input::Request)));
    inputs.extend(VERIFICATION_ERRORS.map(|error| Some(Input::VerificationResult(0, error))));
    inputs.push(Some(Input::VerificationResult(1, ErrorCode::None)));
    match &leader.group {
        Some(group) => inputs.extend(membership_changes(group)),
        None => inputs.extend([Input::ExpireProducer(PRODUCER_ID), Input::DeleteTopic].map(Some)),
    }
    inputs
}

/// A transactional batch.
pub(super) fn batch(
    leader: &LoneLeader,
    identity: Identity,
    sequence: Sequence,
    version: TransactionVersion,
) -> Produce {
    Produce {
        correlation: CORRELATION,
        transactional_id: Some(ID),
        identity,
        partition: leader.partition.index,
        sequence,
        transactional: true,
        version,
        payload: Payload(1),
        ghost: Ghost::NONE,
    }
}

/// A transactional offset commit, whose offset differs from all earlier ones.
pub(super) fn commit(
    leader: &LoneLeader,
    identity: Identity,
    member: Option<GroupMember>,
    version: TransactionVersion,
) -> TxnOffsetCommit {
    TxnOffsetCommit {
        correlation: CORRELATION,
        transactional_id: ID,
        identity,
        member,
        offset: Payload(100 + leader.partition.log_end.0),
        version,
        ghost: Ghost::NONE,
    }
}

fn batches(
    leader: &LoneLeader,
    [current, newer, older]: [Option<Identity>; 3],
    version: TransactionVersion,
) -> Vec<Option<Message>> {
    let known = leader.partition.producer(PRODUCER_ID);
    let cached = known.map_or(&[][..], |entry| &entry.batches);
    let last = cached.last().map(|batch| batch.sequence);
    let next = last.map_or(Sequence::FIRST, Sequence::next);
    let (oldest, forgotten) = match cached {
        [first, ..] if cached.len() == WINDOW && first.sequence.0 > 0 => {
            (Some(first.sequence), Some(Sequence(first.sequence.0 - 1)))
        }
        _ => (None, None),
    };
    let transactional = |identity: Option<Identity>, sequence: Option<Sequence>| {
        Some(batch(leader, identity?, sequence?, version))
    };
    let idempotent = |identity, sequence| {
        Some(Produce {
            transactional_id: None,
            transactional: false,
            ..transactional(identity, sequence)?
        })
    };
    let mut batches = Vec::new();
    for (identity, sequence) in [
        (current, Some(next)),
        (current, last),
        (current, oldest),
        (current, forgotten),
        (current, Some(next.next())),
        (newer, Some(Sequence::FIRST)),
        (newer, Some(Sequence::FIRST.next())),
        (older, Some(Sequence::FIRST)),
    ] {
        batches.push(transactional(identity, sequence));
        batches.push(idempotent(identity, sequence));
    }
    // A leader accepts any sequence from an unknown producer, so this one can overflow.
    batches.push(idempotent(current, Some(Sequence(i32::MAX))));
    batches.push(Some(Produce {
        transactional_id: Some(OTHER_ID),
        ..batch(leader, OTHER_PRODUCER, Sequence::FIRST, version)
    }));
    Vec::from_iter(batches.into_iter().map(|it| it.map(Message::Produce)))
}

fn offset_requests(
    leader: &LoneLeader,
    group: &Group,
    [current, newer, older]: [Option<Identity>; 3],
    version: TransactionVersion,
) -> Vec<Option<Message>> {
    let member = |id, generation| Some(GroupMember { id, generation });
    let owner = member(group.member, group.generation);
    let mut requests = vec![Some(Message::OffsetFetch(CORRELATION))];
    for (identity, member) in [
        (current, owner),
        (current, None),
        (
            current,
            member(group.member, Generation(group.generation.0 - 1)),
        ),
        // The first member, which may have been replaced, and one that never joins.
        (current, member(ProducerIndex(0), group.generation)),
        (current, member(ProducerIndex(3), group.generation)),
        (newer, owner),
        (older, owner),
    ] {
        let commit = identity.map(|identity| commit(leader, identity, member, version));
        requests.push(commit.map(Message::TxnOffsetCommit));
    }
    requests.push(Some(Message::TxnOffsetCommit(TxnOffsetCommit {
        transactional_id: OTHER_ID,
        ..commit(leader, OTHER_PRODUCER, None, version)
    })));
    requests
}

fn membership_changes(group: &Group) -> [Option<Input>; 2] {
    let changes: [fn(&mut Group) -> Step; 2] = [Group::prepare_rebalance, |group| {
        group.replace_static_member(ProducerIndex(1))
    }];
    changes.map(|change| {
        let mut changed = group.clone();
        match change(&mut changed) {
            Step::Handled => Some(Input::Membership(Membership::of(&changed))),
            Step::NotEnabled => None,
        }
    })
}
