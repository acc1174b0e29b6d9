//! An idempotent producer's responses and expired batches, after which it may bump its epoch locally.
//!
//! SOURCE: KIP-360; `TransactionManager.markSequenceUnresolved`, `maybeResolveSequences`, `canRetry` and `handleFailedBatch` of
//! kafka-clients 4.4.0.

use super::deviations::{bug, repair};
use super::{InFlight, Item, Producer, ProducerContext};
use crate::actors::Out;
use crate::protocol::types::*;
use crate::rules::ProtocolRules;

/// What precedes the epoch bump after a batch has expired.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wait {
    /// Every batch in flight completes.
    AllBatches,
    /// The partition takes no new batch until a response shows whether the expired one was written. This is Kafka's.
    Partition,
    Nothing,
}

impl Wait {
    fn of(rules: &ProtocolRules) -> Self {
        if repair::drains_before_bump(rules) {
            return Self::AllBatches;
        }
        if bug::continues_after_failure(rules) {
            return Self::Nothing;
        }
        Self::Partition
    }
}

impl Producer {
    /// Continues after the expiry of a batch, whose sequence must not be reused.
    pub(super) fn idempotent_batch_expired(
        &mut self,
        ctx: &ProducerContext<'_>,
        partition: PartitionIndex,
        out: &mut Out,
    ) {
        match Wait::of(ctx.rules) {
            Wait::AllBatches if !self.in_flight.is_empty() => self.needs_bump = true,
            Wait::AllBatches | Wait::Nothing => self.bump_locally(ctx, None, out),
            Wait::Partition => {
                self.registered = self.registered.with(partition);
                self.resolve_sequence(ctx, partition, out);
            }
        }
    }

    /// Continues after a non-retriable error. Kafka then renumbers the partition's other batches at once (KAFKA-14034).
    pub(super) fn idempotent_batch_rejected(
        &mut self,
        ctx: &ProducerContext<'_>,
        partition: PartitionIndex,
        out: &mut Out,
    ) {
        match Wait::of(ctx.rules) {
            Wait::Partition => self.bump_locally(ctx, Some(partition), out),
            Wait::AllBatches | Wait::Nothing => self.idempotent_batch_expired(ctx, partition, out),
        }
    }

    /// Continues after an acknowledgement.
    pub(super) fn idempotent_batch_acknowledged(
        &mut self,
        ctx: &ProducerContext<'_>,
        batch: &InFlight,
        out: &mut Out,
    ) {
        self.record_acknowledgement(batch);
        if self.needs_bump && self.in_flight.is_empty() {
            self.bump_locally(ctx, None, out);
        } else {
            self.resolve_sequence(ctx, batch.partition, out);
        }
    }

    /// Tells the application that its record is written.
    pub(super) fn record_acknowledgement(&mut self, batch: &InFlight) {
        self.acked |= 1 << (batch.payload.0 - 1);
    }

    /// Whether an idempotent producer does not know yet if an expired batch of this partition was written.
    pub(super) fn is_unresolved(
        &self,
        ctx: &ProducerContext<'_>,
        partition: PartitionIndex,
    ) -> bool {
        ctx.workload.transactional_id.is_none() && self.registered.contains(partition)
    }

    /// Whether this batch directly follows its partition's last expired one, so that a sequence gap proves that one unwritten.
    pub(super) fn follows_expired_batch(
        &self,
        ctx: &ProducerContext<'_>,
        batch: &InFlight,
    ) -> bool {
        let is_in_flight = |payload| self.in_flight.iter().any(|it| it.payload == payload);
        let newest_first = self.sent_to(ctx, batch.partition).rev();
        let unexpired = newest_first.take_while(|it| self.is_acked(*it) || is_in_flight(*it));
        unexpired.last() == Some(batch.payload)
    }

    /// Whether a later batch for the same partition has been acknowledged.
    pub(super) fn is_overtaken(&self, ctx: &ProducerContext<'_>, batch: &InFlight) -> bool {
        let mut sent = self.sent_to(ctx, batch.partition);
        sent.any(|it| it > batch.payload && self.is_acked(it))
    }

    /// Once a partition has no batch in flight, its sequence is resolved: by the last batch's acknowledgement, or else by a bump.
    fn resolve_sequence(
        &mut self,
        ctx: &ProducerContext<'_>,
        partition: PartitionIndex,
        out: &mut Out,
    ) {
        let is_idle = self.in_flight.iter().all(|it| it.partition != partition);
        if is_idle && self.is_unresolved(ctx, partition) {
            let last = self.sent_to(ctx, partition).next_back();
            if !last.is_some_and(|it| self.is_acked(it)) {
                return self.bump_locally(ctx, Some(partition), out);
            }
            self.registered = self.registered.without(partition);
        }
        self.proceed(ctx, out);
    }

    /// The payloads sent to a partition so far, oldest first.
    fn sent_to(
        &self,
        ctx: &ProducerContext<'_>,
        partition: PartitionIndex,
    ) -> impl DoubleEndedIterator<Item = Payload> {
        let is_to_it = move |at: &u8| ctx.workload.items[usize::from(*at)] == Item::Send(partition);
        (0..self.item).filter(is_to_it).map(|at| Payload(at + 1))
    }

    fn is_acked(&self, payload: Payload) -> bool {
        self.acked >> (payload.0 - 1) & 1 == 1
    }

    /// Bumps the epoch, and renumbers and resends the batches in flight: those of `only`, or all.
    pub(super) fn bump_locally(
        &mut self,
        ctx: &ProducerContext<'_>,
        only: Option<PartitionIndex>,
        out: &mut Out,
    ) {
        let Some(old) = self.identity else {
            return;
        };
        self.needs_bump = false;
        if let Some(partition) = only {
            self.registered = self.registered.without(partition);
        }
        let identity = Identity::new(old.producer_id, old.producer_epoch.next());
        self.identity = Some(identity);
        if !bug::resets_one_sequence(ctx.rules, self, only) {
            self.next_sequence = [Sequence::FIRST; 3];
        }
        for i in 0..self.in_flight.len() {
            if only.is_some_and(|it| it != self.in_flight[i].partition) {
                continue;
            }
            let p = usize::from(self.in_flight[i].partition.0);
            self.in_flight[i].identity = identity;
            self.in_flight[i].copies = 1;
            self.in_flight[i].answered = false;
            self.in_flight[i].sequence = self.next_sequence[p];
            self.next_sequence[p] = self.next_sequence[p].next();
            self.emit_batch(ctx, i, out);
        }
        self.proceed(ctx, out);
    }
}
