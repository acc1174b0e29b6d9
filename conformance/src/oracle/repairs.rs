//! A broker may respond like Kafka 4.4.0, or have the repair of a defect in docs/results/kafka-violations.md.

use fencepost_lockstep::enable_default_fixes;
use fencepost_spec::actors::coordinator::{TransactionMetadata, TransactionState};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, Produce};
use fencepost_spec::rules::{ProtocolRules, Setting};
use fencepost_spec::system::{State, System};
use fencepost_spec::types::{
    Identity, PartitionIndex, Sequence, TransactionResult, TransactionVersion, TransactionalId,
};

/// The model with a repair that Fencepost has, if that may change the response to `message`.
pub(crate) fn repaired(world: &System, state: &State, message: &Message) -> Option<System> {
    let is_affected = match *message {
        Message::EndTxn(request) => {
            let metadata = stored(state, request.transactional_id)?;
            let is_kept = metadata.state == TransactionState::Ongoing && metadata.next.is_some();
            let settings: &[_] = if is_kept && request.version == TransactionVersion::Tv1 {
                // KIP-939 does not specify TV1.
                &[
                    "end_txn.cell=tv1:ongoing:commit:current:INVALID_TXN_STATE",
                    "end_txn.cell=tv1:ongoing:abort:current:INVALID_TXN_STATE",
                ]
            } else if state.coordinators[0].mistakes_for_retry(&world.rules, &request) {
                &["repair.retry_needs_tv2=on"]
            } else if request.result == TransactionResult::Commit
                && metadata.state == TransactionState::CompleteAbort
            {
                return Some(changed(world, enable_default_fixes));
            } else {
                return None;
            };
            let read = |text: &&str| Setting::read(text).expect("a rule of the model");
            let repair = |rules: &mut ProtocolRules| {
                settings
                    .iter()
                    .map(read)
                    .for_each(|setting| rules.set(&setting))
            };
            return Some(changed(world, repair));
        }
        Message::InitProducerId(request) => {
            request.expected.is_some() && request.transactional_id.is_some()
        }
        Message::Produce(Produce {
            partition,
            identity,
            sequence,
            ..
        })
        | Message::VerifyResponse {
            partition,
            identity,
            sequence,
            ..
        } => {
            let leader = state.partitions.get(usize::from(partition.0))?;
            // A late duplicate or a fenced instance has left this entry.
            let has_stale_entry = leader.verification.iter().any(|entry| {
                entry.producer_id == identity.producer_id
                    && (entry.lowest_sequence < sequence || entry.epoch < identity.producer_epoch)
            });
            let has_lost_guard = leader.parked.iter().any(|it| !it.guard_stands);
            has_stale_entry || has_lost_guard || is_reused(state, partition, identity, sequence)
        }
        Message::AppendTxnRecordResponse(response) => response.error != ErrorCode::None,
        _ => false,
    };
    is_affected.then(|| changed(world, enable_default_fixes))
}

/// Whether the producer has used this sequence number in a transaction that has ended, or in a retained batch, whose records may differ.
pub(super) fn is_reused(
    state: &State,
    partition: PartitionIndex,
    identity: Identity,
    sequence: Sequence,
) -> bool {
    let leader = &state.partitions[usize::from(partition.0)];
    let entry = leader.producer(identity.producer_id);
    let Some(entry) = entry.filter(|entry| entry.epoch == identity.producer_epoch) else {
        return false;
    };
    if entry.batches.iter().any(|batch| batch.sequence == sequence) {
        return true;
    }
    entry.batches.iter().any(|batch| {
        let age = batch.sequence.0.wrapping_sub(sequence.0) & i32::MAX;
        age <= i32::MAX / 2 && entry.open.is_none_or(|first| batch.offset < first)
    })
}

/// The state if the transaction log has each cached last epoch (KAFKA-20357).
pub(super) fn with_last_epochs_logged(mut state: State) -> State {
    let world = &mut state.world;
    let slots = world.coordinators[0].slots.iter();
    for (logged, slot) in world.log.committed.iter_mut().zip(slots) {
        if let Some((logged, cached)) = logged.as_mut().zip(slot.metadata) {
            logged.last_producer_epoch = cached.last_producer_epoch;
        }
    }
    state
}

fn stored(state: &State, id: TransactionalId) -> Option<TransactionMetadata> {
    state.coordinators[0].slots.get(usize::from(id.0))?.metadata
}

fn changed(world: &System, change: impl Fn(&mut ProtocolRules)) -> System {
    let mut changed = world.clone();
    change(&mut changed.rules);
    // It applies to one step, and the original rules must recognize the result of an append that this step begins.
    changed.rules.log.log_last_epoch = world.rules.log.log_last_epoch;
    changed
}
