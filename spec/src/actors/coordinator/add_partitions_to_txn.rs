//! AddPartitionsToTxn: adds a partition to the transaction before data is written to it.
//!
//! WHO: producer to coordinator (v0 to v3; AddOffsetsToTxn likewise), or partition leader to
//! coordinator (v4 and later: verify only under TV1, implicit add under TV2).
//! SOURCE: KIP-98; KIP-890 parts 1 and 2; KAFKA-18660 (check for a pending transition before the producer ID and
//! epoch).

use super::deviations::bug;
use super::{Coordinator, Slot, Then, TransactionState, conclude};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::guard::AddGuard;
use crate::protocol::message::{AddPartitionsToTxn, Message, RequestKind, VerifyPartition};
use crate::protocol::types::*;

/// The outcome of the request for a transactional ID with no pending transition.
enum Row {
    /// The partition is already in the transaction.
    AlreadyThere,
    /// Append an Ongoing record that includes the partition.
    Add,
    /// Reject the request.
    Reject(ErrorCode),
}

impl Coordinator {
    /// Handles AddPartitionsToTxn and AddOffsetsToTxn of clients.
    pub fn handle_add_partitions_to_txn(
        &mut self,
        ctx: &Context<'_>,
        request: &AddPartitionsToTxn,
        kind: RequestKind,
        out: &mut Out,
    ) -> Step {
        let id = request.transactional_id;
        let row = if bug::adds_nothing(ctx.rules, kind) {
            Row::AlreadyThere
        } else {
            self.add_row(ctx, id, request.identity, request.partition)
        };
        match row {
            Row::Reject(error) => conclude(kind, request.correlation, error, None, out),
            Row::AlreadyThere => conclude(kind, request.correlation, ErrorCode::None, None, out),
            Row::Add => {
                let then = Then::RespondAdd {
                    correlation: request.correlation,
                    request: kind,
                };
                let version = TransactionVersion::Tv1;
                self.add(
                    ctx,
                    id,
                    (request.partition, version, request.ghost),
                    then,
                    out,
                );
                Step::Handled
            }
        }
    }

    /// Handles AddPartitionsToTxn of a partition leader: verify only, or implicit add.
    pub fn handle_verify_partition(
        &mut self,
        ctx: &Context<'_>,
        request: &VerifyPartition,
        out: &mut Out,
    ) -> Step {
        let id = request.transactional_id;
        let row = if request.verify_only {
            self.verify_row(ctx, id, request.identity, request.partition)
        } else {
            self.add_row(ctx, id, request.identity, request.partition)
        };
        let error = match row {
            Row::Add => {
                let then = Then::RespondVerify {
                    partition: request.partition,
                    identity: request.identity,
                    sequence: request.sequence,
                };
                let version = TransactionVersion::Tv2;
                self.add(
                    ctx,
                    id,
                    (request.partition, version, request.ghost),
                    then,
                    out,
                );
                return Step::Handled;
            }
            Row::AlreadyThere => ErrorCode::None,
            Row::Reject(error) => error,
        };
        out.send(Message::VerifyResponse {
            partition: request.partition,
            identity: request.identity,
            sequence: request.sequence,
            error,
            coordinator_epoch: out.coordinator_epoch,
        });
        Step::Handled
    }

    /// Checks the guards in order, then the state.
    fn add_row(
        &self,
        ctx: &Context<'_>,
        id: TransactionalId,
        identity: Identity,
        partition: PartitionIndex,
    ) -> Row {
        use TransactionState::*;
        let slot = &self.slots[usize::from(id.0)];
        if let Some(error) = first_rejection(ctx.rules.add_guards(), slot, identity) {
            return Row::Reject(error);
        }
        let Some(metadata) = slot.metadata else {
            return Row::Reject(ErrorCode::InvalidProducerIdMapping);
        };
        let there = metadata.partitions.contains(partition);
        match metadata.state {
            PrepareCommit | PrepareAbort => Row::Reject(ErrorCode::ConcurrentTransactions),
            Ongoing if there => Row::AlreadyThere,
            Empty | CompleteCommit | CompleteAbort
                if there && bug::trusts_old_partitions(ctx.rules) =>
            {
                Row::AlreadyThere
            }
            Ongoing | Empty | CompleteCommit | CompleteAbort => Row::Add,
        }
    }

    /// Verify only: never writes, and deliberately ignores a pending transition.
    fn verify_row(
        &self,
        ctx: &Context<'_>,
        id: TransactionalId,
        identity: Identity,
        partition: PartitionIndex,
    ) -> Row {
        let slot = &self.slots[usize::from(id.0)];
        let guards = of_verification(ctx.rules.add_guards());
        if let Some(error) = first_rejection(guards, slot, identity) {
            return Row::Reject(error);
        }
        match slot.metadata {
            None => Row::Reject(ErrorCode::InvalidProducerIdMapping),
            Some(metadata) if metadata.partitions.contains(partition) => Row::AlreadyThere,
            Some(_) => Row::Reject(ErrorCode::TransactionAbortable),
        }
    }

    fn add(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        (partition, version, ghost): (PartitionIndex, TransactionVersion, Ghost),
        mut then: Then,
        out: &mut Out,
    ) {
        let Some(metadata) = self.slot(id).metadata else {
            return;
        };
        let to = metadata.with_partition(partition, version, ghost);
        if bug::adds_without_append(self, ctx, (id, to), then, out) {
            return;
        }
        bug::respond_to_add_before_append(self, ctx, (id, to), &mut then, out);
        self.begin_append(ctx, id, Some(to), then, out);
    }
}

/// The error of the first of `guards` that fails.
pub(super) fn first_rejection(
    guards: impl IntoIterator<Item = AddGuard>,
    slot: &Slot,
    identity: Identity,
) -> Option<ErrorCode> {
    let mut guards = guards.into_iter();
    guards.find_map(|guard| rejection(guard, slot, identity))
}

/// The guards of a request that only verifies.
pub(super) fn of_verification(guards: [AddGuard; 6]) -> impl Iterator<Item = AddGuard> {
    let applies = |guard: &AddGuard| {
        !matches!(
            guard,
            AddGuard::NoPendingTransition | AddGuard::NotTakenOver
        )
    };
    guards.into_iter().filter(applies)
}

/// The guard's error, if it rejects the request.
fn rejection(guard: AddGuard, slot: &Slot, identity: Identity) -> Option<ErrorCode> {
    use TransactionState::*;
    let metadata = slot.metadata.as_ref();
    let rejects = |rejects: bool, error| rejects.then_some(error);
    match (guard, metadata) {
        (AddGuard::NoPendingTransition, _) => {
            rejects(slot.pending.is_some(), ErrorCode::ConcurrentTransactions)
        }
        (AddGuard::MappingExists, None) => {
            rejects(slot.created.is_none(), ErrorCode::InvalidProducerIdMapping)
        }
        (AddGuard::MappingExists, Some(_)) => None,
        (AddGuard::SameProducerId | AddGuard::CurrentEpoch, None) => {
            slot.unlogged_rejection(identity)
        }
        (AddGuard::NotTakenOver | AddGuard::NothingDecided, None) => None,
        (AddGuard::NotTakenOver, Some(m)) => rejects(
            m.state == Ongoing && m.next == Some(identity),
            ErrorCode::InvalidTxnState,
        ),
        (AddGuard::SameProducerId, Some(m)) => rejects(
            m.producer_id != identity.producer_id,
            ErrorCode::InvalidProducerIdMapping,
        ),
        (AddGuard::CurrentEpoch, Some(m)) => rejects(
            m.producer_epoch != identity.producer_epoch,
            ErrorCode::ProducerFenced,
        ),
        (AddGuard::NothingDecided, Some(m)) => rejects(
            matches!(m.state, PrepareCommit | PrepareAbort),
            ErrorCode::ConcurrentTransactions,
        ),
    }
}
