//! The released request handlers, which take a [`Context`] without a guard order.

use crate::coordinator::Coordinator;
use crate::error_code::ErrorCode;
use crate::group::Group;
use crate::message::*;
use crate::partition::Partition;
use crate::step::{Context, Out, Step};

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
