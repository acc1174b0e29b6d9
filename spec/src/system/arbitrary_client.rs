//! Requests from an arbitrary client: every request type, with every neighbouring producer ID and epoch.

use super::{System, World};
use crate::actors::coordinator::{Role, TransactionMetadata};
use crate::protocol::action::Action;
use crate::protocol::message::*;
use crate::protocol::types::*;

/// Not a producer of any scenario.
pub(super) const ARBITRARY_CLIENT: ProducerIndex = ProducerIndex(3);

const CORRELATION: Correlation = Correlation {
    producer: ARBITRARY_CLIENT,
    number: 0,
    attempt: 0,
};

impl System {
    /// Every candidate request of an arbitrary client.
    pub(crate) fn arbitrary_requests(&self, state: &impl World, actions: &mut Vec<Action>) {
        for coordinator in state.coordinators() {
            if coordinator.role == Role::Follower && self.scenario.blocking {
                continue;
            }
            let mut messages = Vec::new();
            for (id, slot) in (0..).map(TransactionalId).zip(&coordinator.slots) {
                let known = slot.metadata;
                let stored = known.map_or(unknown(), |m| m.identity());
                let client = known.map_or(unknown(), |m| m.client_identity());
                messages.extend(init_requests(id, None));
                let rotated = known.into_iter().flat_map(across_rotation);
                for identity in neighbours(stored)
                    .into_iter()
                    .chain([client])
                    .chain(rotated)
                {
                    messages.extend(init_requests(id, Some(identity)));
                    messages.extend(self.transaction_requests(id, identity));
                }
            }
            actions.extend(sorted_and_distinct(messages).into_iter().map(|message| {
                Action::ArbitraryRequest {
                    message,
                    broker: Some(coordinator.broker),
                }
            }));
        }
        for partition in state.partitions() {
            for (id, logged) in (0..).map(TransactionalId).zip(&state.log().committed) {
                let identity = match partition.producers.first() {
                    Some(e) if id.0 == 0 => Identity::new(e.producer_id, e.epoch),
                    // Without usable producer state on the partition, fall back to the coordinator's log.
                    Some(_) | None => logged.map_or(unknown(), |m| m.identity()),
                };
                let mut identities = neighbours(identity);
                // KIP-939: a client that took over a transaction has a different producer ID or epoch.
                let client = logged.map(|m| m.client_identity());
                identities.extend(client.filter(|it| !identities.contains(it)));
                for identity in identities {
                    let requests = self.partition_requests(partition.index, id, identity);
                    actions.extend(
                        requests
                            .into_iter()
                            .map(|message| Action::ArbitraryRequest {
                                message,
                                broker: None,
                            }),
                    );
                }
            }
        }
    }

    fn transaction_requests(&self, id: TransactionalId, identity: Identity) -> Vec<Message> {
        let ghost = Ghost::NONE;
        let add = |partition| AddPartitionsToTxn {
            correlation: CORRELATION,
            transactional_id: id,
            identity,
            partition,
            ghost,
        };
        let mut messages = Vec::new();
        if self.scenario.offsets {
            let offsets = PartitionIndex(self.scenario.partitions);
            messages.push(Message::AddOffsetsToTxn(add(offsets)));
        }
        for partition in (0..self.scenario.partitions).map(PartitionIndex) {
            messages.push(Message::AddPartitionsToTxn(add(partition)));
            messages.extend([true, false].map(|verify_only| {
                Message::VerifyPartition(VerifyPartition {
                    partition,
                    transactional_id: id,
                    identity,
                    sequence: Sequence(99),
                    verify_only,
                    ghost,
                })
            }));
        }
        for version in [TransactionVersion::Tv1, TransactionVersion::Tv2] {
            for result in [TransactionResult::Abort, TransactionResult::Commit] {
                messages.push(Message::EndTxn(EndTxn {
                    correlation: CORRELATION,
                    transactional_id: id,
                    identity,
                    result,
                    version,
                    ghost,
                }));
            }
        }
        messages
    }

    fn partition_requests(
        &self,
        partition: PartitionIndex,
        id: TransactionalId,
        identity: Identity,
    ) -> Vec<Message> {
        let ghost = Ghost::NONE;
        let version = self.rules.transaction_version;
        let mut messages = Vec::new();
        if self.is_offsets(partition) {
            let member = |index, generation| GroupMember {
                id: ProducerIndex(index),
                generation: Generation(generation),
            };
            let members = [member(0, 1), member(0, 9), member(7, 1)].map(Some);
            messages.extend(members.into_iter().chain([None]).map(|member| {
                Message::TxnOffsetCommit(TxnOffsetCommit {
                    correlation: CORRELATION,
                    transactional_id: id,
                    identity,
                    member,
                    offset: Payload(9),
                    version,
                    ghost,
                })
            }));
            return messages;
        }
        for (sequence, transactional) in [(0, true), (1, true), (7, true), (0, false), (1, false)] {
            messages.push(Message::Produce(Produce {
                correlation: CORRELATION,
                transactional_id: transactional.then_some(id),
                identity,
                partition,
                sequence: Sequence(sequence),
                transactional,
                version,
                payload: Payload(9),
                ghost,
            }));
        }
        for version in [TransactionVersion::Tv1, TransactionVersion::Tv2] {
            for epoch in [0, 1] {
                messages.push(Message::WriteTxnMarkers(WriteTxnMarkers {
                    broker: BrokerId(0),
                    coordinator_epoch: CoordinatorEpoch(epoch),
                    transactional_id: id,
                    round: u8::MAX,
                    partition,
                    identity,
                    result: TransactionResult::Abort,
                    version,
                    ghost,
                }));
            }
        }
        messages
    }
}

/// There are hundreds of requests, which is too many for [`ShortList`](crate::types::ShortList).
fn sorted_and_distinct(messages: Vec<Message>) -> Vec<Message> {
    let mut sorted = Vec::with_capacity(messages.len());
    for message in messages {
        if let Err(at) = sorted.binary_search(&message) {
            sorted.insert(at, message);
        }
    }
    sorted
}

/// A producer ID that was never issued.
fn unknown() -> Identity {
    Identity::new(ProducerId(99), ProducerEpoch::FIRST)
}

/// This producer ID and epoch, the adjacent epochs, and another producer ID.
fn neighbours(identity: Identity) -> Vec<Identity> {
    let Identity {
        producer_id,
        producer_epoch: ProducerEpoch(epoch),
    } = identity;
    let mut found = vec![
        identity,
        Identity::new(ProducerId(99), ProducerEpoch(epoch)),
    ];
    found.extend(
        [epoch.checked_sub(1), epoch.checked_add(1)]
            .into_iter()
            .flatten()
            .filter(|e| *e >= 0)
            .map(|e| Identity::new(producer_id, ProducerEpoch(e))),
    );
    found
}

/// What a client holds just before and after a rotation of the producer ID. The handlers compare requests with both.
fn across_rotation(metadata: TransactionMetadata) -> impl Iterator<Item = Identity> {
    let last = ProducerEpoch(ProducerEpoch::MAX.0 - 1);
    let previous = Identity::new(metadata.prev_producer_id, last);
    std::iter::once(previous)
        .chain(metadata.next)
        .filter(move |identity| identity.producer_id != metadata.producer_id)
}

fn init_requests(id: TransactionalId, expected: Option<Identity>) -> Vec<Message> {
    let plain = InitProducerId {
        correlation: CORRELATION,
        transactional_id: Some(id),
        expected,
        enable_2pc: false,
        keep_prepared_txn: false,
        timeout_in_range: true,
        authorized: true,
    };
    let two_phase = InitProducerId {
        enable_2pc: true,
        keep_prepared_txn: true,
        ..plain
    };
    let too_long = InitProducerId {
        timeout_in_range: false,
        ..plain
    };
    let unauthorized = InitProducerId {
        authorized: false,
        ..plain
    };
    [plain, two_phase, too_long, unauthorized]
        .map(Message::InitProducerId)
        .into()
}
