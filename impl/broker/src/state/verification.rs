//! Asks the transaction coordinator, on this shard or another, to verify or add the partition of a write (KIP-890).
//!
//! As in Kafka, all partitions of a Produce request share one AddPartitionsToTxn, so the transaction is logged once.

use fencepost::coordinator::{
    AddPartitionsToTxn, AddPartitionsToTxnForm, Authorization, Claim, Correlation, Input,
    PartitionAccess, Request,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{RequestId, TopicPartition};
use fencepost_cluster::ShardId;

use super::State;
use super::pending::Waiter;
use super::queue::Work;
use super::shard_message::{ShardMessage, Transaction, Verification};
use super::topics::TRANSACTIONS_TOPIC;

/// The result without a response from the coordinator. Producers retry it without looking up a leader or a coordinator.
pub(crate) const UNAVAILABLE: ErrorCode = ErrorCode::CoordinatorLoadInProgress;

type Write = (TopicPartition, RequestId);

pub(super) fn start(state: &mut State, write: Write, transaction: Transaction) {
    let topics = &state.replicas.topics;
    match topics.coordinator_shard(TRANSACTIONS_TOPIC, transaction.id.as_str()) {
        shard if shard == topics.shard => start_local(state, write, transaction),
        shard => start_remote(state, write, transaction, shard),
    }
}

/// The request that a coordinator gets.
pub(crate) fn request(
    transaction: Transaction,
    partitions: impl IntoIterator<Item = TopicPartition>,
) -> AddPartitionsToTxn {
    AddPartitionsToTxn {
        form: match transaction.verify_only {
            true => AddPartitionsToTxnForm::VerifyOnly,
            false => AddPartitionsToTxnForm::Broker,
        },
        transactional_id: transaction.id,
        claim: Claim {
            producer_id: Some(transaction.producer.producer_id),
            producer_epoch: Some(transaction.producer.producer_epoch),
        },
        partitions: partitions
            .into_iter()
            .map(|at| (at, PartitionAccess::Allowed))
            .collect(),
        authorization: Authorization::Allowed,
    }
}

fn start_local(State { queue, pending, .. }: &mut State, write: Write, transaction: Transaction) {
    let new = request(transaction, [write.0.clone()]);
    if let Some(Input::Request(Correlation(token), Request::AddPartitionsToTxn(last))) =
        queue.last_for_coordinator()
        && (last.form, last.claim, &last.transactional_id)
            == (new.form, new.claim, &new.transactional_id)
        && let Some(Waiter::Verification(writes)) = pending.waiter_mut(*token)
    {
        last.partitions.extend(new.partitions);
        return writes.push(write);
    }
    let token = pending.register(Waiter::Verification(vec![write]));
    queue.push(Input::Request(
        Correlation(token),
        Request::AddPartitionsToTxn(new),
    ));
}

fn start_remote(state: &mut State, write: Write, transaction: Transaction, shard: ShardId) {
    let partition = state.replicas.topics.partition_id(&write.0);
    let Some((to, partition)) = state.config.topology.serving(shard).zip(partition) else {
        return state
            .queue
            .push(Work::verified(write.0, write.1, Err(UNAVAILABLE)));
    };
    if let Some(ShardMessage::Verify(token, last)) = state.outbox.last_mut()
        && last.transaction == transaction
        && let Some(Waiter::Verification(writes)) = state.pending.waiter_mut(*token)
    {
        last.partitions.push(partition);
        return writes.push(write);
    }
    let token = state.pending.register(Waiter::Verification(vec![write]));
    let message = ShardMessage::Verify(
        token,
        Verification {
            transaction,
            partitions: vec![partition],
        },
    );
    state
        .outbox
        .request(to, token, message, state.timers.clock().elapsed);
}
