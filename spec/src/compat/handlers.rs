//! The released handlers, which take a [`Context`] without a guard order, and a marker without its log.

use crate::actors::coordinator::Coordinator;
use crate::actors::group::Group;
use crate::actors::partition::Partition;
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::*;

impl Coordinator {
    /// Handles a message addressed to the coordinator role.
    pub fn handle(&mut self, ctx: &Context<'_>, message: &Message, out: &mut Out) -> Step {
        self.receive(&ctx.into(), message, out)
    }

    /// Handles InitProducerId.
    pub fn init_producer_id(
        &mut self,
        ctx: &Context<'_>,
        request: &InitProducerId,
        out: &mut Out,
    ) -> Step {
        self.handle_init_producer_id(&ctx.into(), request, out)
    }

    /// Handles AddPartitionsToTxn and AddOffsetsToTxn of clients.
    pub fn add_partitions_to_txn(
        &mut self,
        ctx: &Context<'_>,
        request: &AddPartitionsToTxn,
        kind: RequestKind,
        out: &mut Out,
    ) -> Step {
        self.handle_add_partitions_to_txn(&ctx.into(), request, kind, out)
    }

    /// Handles AddPartitionsToTxn of a partition leader: verify only, or implicit add.
    pub fn verify_partition(
        &mut self,
        ctx: &Context<'_>,
        request: &VerifyPartition,
        out: &mut Out,
    ) -> Step {
        self.handle_verify_partition(&ctx.into(), request, out)
    }

    /// Handles EndTxn.
    pub fn end_txn(&mut self, ctx: &Context<'_>, request: &EndTxn, out: &mut Out) -> Step {
        self.handle_end_txn(&ctx.into(), request, out)
    }
}

impl Partition {
    /// Handles Produce. The first batch of a transaction is verified with the coordinator.
    pub fn produce(&mut self, ctx: &Context<'_>, request: &Produce, out: &mut Out) -> Step {
        self.handle_produce(&ctx.into(), request, out)
    }
}

impl Group {
    /// Applies the oldest queued marker. Without the log, only its epoch can tell a duplicate marker from the next
    /// transaction's, so under TV1 the result may differ from that of [`World::take`](crate::system::World::take).
    pub fn materialise(&mut self, ctx: &Context<'_>, out: &mut Out) -> Step {
        let mut decided = self.decided_offsets();
        if let Some(marker) = self.unapplied.first().map(|it| it.identity) {
            let mut queued = self.unapplied.iter().map(|it| it.identity);
            let is_superseded = queued.any(|it| {
                it.producer_id == marker.producer_id && it.producer_epoch > marker.producer_epoch
            });
            if is_superseded && ctx.rules.group.ack_after_apply {
                decided.retain(|it| it.identity.producer_epoch < marker.producer_epoch);
            }
        }
        self.complete(&decided, ctx, out)
    }

    /// Handles TxnOffsetCommit.
    pub fn txn_offset_commit(
        &mut self,
        partition: &mut Partition,
        ctx: &Context<'_>,
        request: &TxnOffsetCommit,
        out: &mut Out,
    ) -> Step {
        self.handle_txn_offset_commit(partition, &ctx.into(), request, out)
    }

    /// Resumes a TxnOffsetCommit after its verification.
    pub fn staging_verified(
        &mut self,
        partition: &mut Partition,
        ctx: &Context<'_>,
        request: (&TxnOffsetCommit, bool),
        error: ErrorCode,
        out: &mut Out,
    ) -> Step {
        self.txn_offset_commit_verified(partition, &ctx.into(), request, error, out)
    }
}
