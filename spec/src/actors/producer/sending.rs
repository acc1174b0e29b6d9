//! Sending: a transaction's script, partition registration under TV1, and batches with their sequences.
//!
//! SOURCE: KIP-98 (registration before data), KIP-890 part 2 (none under TV2), KAFKA-18227 (the bump before the first
//! TV2 transaction).

use super::deviations::{bug, repair};
use super::{InFlight, Item, Outcome, Phase, Producer, ProducerContext};
use crate::actors::{Out, Step};
use crate::protocol::message::*;
use crate::protocol::types::*;
use crate::rules::Client;

impl Producer {
    /// Starts the instance: InitProducerId without an expected producer ID and epoch.
    pub fn on_start(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) -> Step {
        if self.phase != Phase::Unstarted {
            return Step::NotEnabled;
        }
        self.phase = Phase::Initializing;
        self.version = ctx.version;
        // A scenario's initial state may have assigned it a producer ID.
        match self.first_identity {
            Some(_) => self.begin(ctx, out),
            None => self.send_init(ctx, out),
        }
        Step::Handled
    }

    /// Sends InitProducerId: the first one, or a bump that carries the current producer ID and epoch (KIP-360).
    pub(super) fn send_init(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        self.start_request(ctx, RequestKind::InitProducerId);
        self.emit_request(ctx, out);
    }

    /// Notes a new request, to be sent by [`Self::emit_request`].
    pub(super) fn start_request(&mut self, ctx: &ProducerContext<'_>, kind: RequestKind) {
        self.request = Some(kind);
        self.number = self
            .number
            .checked_add(1)
            .expect("a script has few requests, and a retry keeps its number");
        self.attempt = u8::from(ctx.tagged);
        self.resent = false;
    }

    /// Resends the outstanding request before any response; the first copy may still arrive.
    pub fn retry_request(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) -> Step {
        if self.request.is_none() || self.is_finished() {
            return Step::NotEnabled;
        }
        self.resent = true;
        self.ghost_resent_init |= self.phase == Phase::Initializing;
        if ctx.tagged {
            self.attempt += 1;
        }
        self.emit_request(ctx, out);
        Step::Handled
    }

    /// Resends an in-flight batch before any response.
    pub fn retry_batch(&mut self, ctx: &ProducerContext<'_>, at: usize, out: &mut Out) -> Step {
        if at >= self.in_flight.len() || self.is_finished() || self.is_ending() {
            return Step::NotEnabled;
        }
        self.in_flight[at].copies += 1;
        if ctx.tagged {
            self.in_flight[at].attempt += 1;
        }
        self.emit_batch(ctx, at, out);
        Step::Handled
    }

    /// Sends the outstanding request.
    pub(super) fn emit_request(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        let correlation = self.correlation(self.number, self.attempt);
        let Some(kind) = self.request else {
            return;
        };
        if kind == RequestKind::InitProducerId {
            let first = self.phase == Phase::Initializing;
            let has_id = ctx.workload.transactional_id.is_some();
            out.send(Message::InitProducerId(InitProducerId {
                correlation,
                transactional_id: ctx.workload.transactional_id,
                expected: self.identity.filter(|_| !first),
                enable_2pc: has_id && ctx.workload.two_phase,
                keep_prepared_txn: has_id && first && ctx.workload.takes_over.is_some(),
                timeout_in_range: true,
                authorized: true,
            }));
            return;
        }
        if kind == RequestKind::OffsetFetch {
            out.send(Message::OffsetFetch(correlation));
            return;
        }
        let (Some(identity), Some(id)) = (self.identity, ctx.workload.transactional_id) else {
            return;
        };
        let ghost = self.ghost(ctx);
        let add = |partition| AddPartitionsToTxn {
            correlation,
            transactional_id: id,
            identity,
            partition,
            ghost,
        };
        match kind {
            RequestKind::AddPartitionsToTxn => {
                if let Some(Item::Send(partition)) = self.current_item(ctx) {
                    out.send(Message::AddPartitionsToTxn(add(partition)));
                }
            }
            RequestKind::AddOffsetsToTxn => out.send(Message::AddOffsetsToTxn(add(ctx.offsets))),
            RequestKind::TxnOffsetCommit => out.send(Message::TxnOffsetCommit(TxnOffsetCommit {
                correlation,
                transactional_id: id,
                identity,
                member: self.generation.map(|generation| GroupMember {
                    id: self.index,
                    generation,
                }),
                offset: Payload(self.position.0 + 1),
                version: self.version,
                ghost,
            })),
            RequestKind::EndTxn => {
                if let Phase::Ending(result) = self.phase {
                    out.send(Message::EndTxn(EndTxn {
                        correlation,
                        transactional_id: id,
                        identity,
                        result,
                        version: self.version,
                        ghost: self.end_ghost(ctx),
                    }));
                }
            }
            RequestKind::InitProducerId | RequestKind::OffsetFetch => {}
        }
    }

    pub(super) fn emit_batch(&self, ctx: &ProducerContext<'_>, at: usize, out: &mut Out) {
        out.send(Message::Produce(self.produce_request(ctx, at)));
    }

    /// The request for the batch at this position in `in_flight`.
    pub(crate) fn produce_request(&self, ctx: &ProducerContext<'_>, at: usize) -> Produce {
        let batch = self.in_flight[at];
        Produce {
            correlation: self.correlation(0, batch.attempt),
            transactional_id: ctx
                .workload
                .transactional_id
                .filter(|_| batch.transactional),
            identity: batch.identity,
            partition: batch.partition,
            sequence: batch.sequence,
            transactional: batch.transactional,
            version: self.version,
            payload: batch.payload,
            ghost: self.ghost(ctx),
        }
    }

    pub(super) fn current_item(&self, ctx: &ProducerContext<'_>) -> Option<Item> {
        ctx.workload.steps().get(usize::from(self.item)).copied()
    }

    /// Whether the current transaction starts at the application's own position rather than at the committed offset.
    pub(super) fn continues(&self, ctx: &ProducerContext<'_>) -> bool {
        let previous = self.outcome.iter().take(self.txn.into()).next_back();
        ctx.workload.reads_on()
            || (ctx.workload.keeps_position() && previous == Some(&Outcome::CommitAcknowledged))
    }

    /// Begins the next transaction, or finishes the script. The version is chosen here.
    pub(super) fn begin(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        let read = self.continues(ctx) && ctx.workload.has_no_input_at(self.position);
        if self.txn >= ctx.workload.transactions || read {
            self.finish(Phase::Done);
            return;
        }
        let switches = self.version != ctx.version && self.txn > 0;
        if self.needs_bump || (switches && !bug::upgrades_without_bump(ctx.rules)) {
            self.needs_bump = false;
            self.version = ctx.version;
            self.phase = Phase::Bumping;
            self.send_init(ctx, out);
            return;
        }
        self.version = ctx.version;
        self.phase = Phase::InTransaction;
        // Skips the leading OffsetFetch.
        self.item = u8::from(ctx.workload.keeps_position() && self.continues(ctx));
        self.registered = PartitionSet::EMPTY;
        self.proceed(ctx, out);
    }

    /// Runs the script until it must wait for a response.
    pub(super) fn proceed(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        while self.phase == Phase::InTransaction && self.request.is_none() {
            if self.in_flight.len() >= usize::from(ctx.workload.max_in_flight) {
                return;
            }
            let draining = self.needs_bump && ctx.workload.transactional_id.is_none();
            if draining && repair::drains_before_bump(ctx.rules) {
                return;
            }
            let Some(item) = self.current_item(ctx) else {
                match self.has_aborted() && self.in_flight.is_empty() {
                    true => self.next_txn(ctx, out),
                    false => self.finish_if_idempotent(ctx),
                }
                return;
            };
            match item {
                Item::Send(partition) if self.has_batch_of_older_epoch(partition) => return,
                Item::Send(partition) if self.is_unresolved(ctx, partition) => return,
                Item::Send(partition) if repair::awaits_window(ctx.rules, self, partition) => {
                    return;
                }
                Item::Send(partition) => {
                    if self.must_register(ctx, partition) {
                        self.start_request(ctx, RequestKind::AddPartitionsToTxn);
                        self.emit_request(ctx, out);
                        return;
                    }
                    self.send_record(ctx, partition, out);
                    self.item += 1;
                }
                Item::FetchOffset => {
                    self.start_request(ctx, RequestKind::OffsetFetch);
                    self.emit_request(ctx, out);
                    return;
                }
                Item::Poll(_) => return,
                Item::CommitOffset => {
                    // Unlike a partition, the group is registered again for every commit.
                    let kind = match self.version {
                        TransactionVersion::Tv1 => RequestKind::AddOffsetsToTxn,
                        TransactionVersion::Tv2 => RequestKind::TxnOffsetCommit,
                    };
                    self.start_request(ctx, kind);
                    self.emit_request(ctx, out);
                    return;
                }
            }
        }
    }

    fn has_batch_of_older_epoch(&self, partition: PartitionIndex) -> bool {
        let mut batches = self.in_flight.iter();
        batches.any(|it| it.partition == partition && Some(it.identity) != self.identity)
    }

    fn must_register(&self, ctx: &ProducerContext<'_>, partition: PartitionIndex) -> bool {
        ctx.workload.transactional_id.is_some()
            && self.version == TransactionVersion::Tv1
            && !self.registered.contains(partition)
    }

    pub(super) fn send_record(
        &mut self,
        ctx: &ProducerContext<'_>,
        partition: PartitionIndex,
        out: &mut Out,
    ) {
        let Some(identity) = self.identity else {
            return;
        };
        let p = usize::from(partition.0);
        let sequence = self.next_sequence[p];
        if !bug::repeats_sequence(ctx.rules) {
            self.next_sequence[p] = sequence.next();
        }
        let payload = if ctx.workload.processes_input() {
            self.position
        } else if ctx.client == Client::Flushing {
            Payload(self.item + 1)
        } else {
            // These clients reuse the sequence number of an aborted batch, so a broker may compare the two values.
            Payload::of(self.txn, self.item)
        };
        self.in_flight.push(InFlight {
            partition,
            sequence,
            identity,
            payload,
            attempt: self.first_batch_attempt(ctx),
            copies: 1,
            answered: false,
            transactional: ctx.workload.transactional_id.is_some()
                && !bug::omits_transactional_flag(ctx.rules, self),
        });
        self.emit_batch(ctx, self.in_flight.len() - 1, out);
    }

    fn finish_if_idempotent(&mut self, ctx: &ProducerContext<'_>) {
        if ctx.workload.transactional_id.is_none() && self.in_flight.is_empty() {
            self.finish(Phase::Done);
        }
    }

    /// Enters a final phase and clears the fields that are no longer read.
    pub(super) fn finish(&mut self, phase: Phase) {
        self.phase = phase;
        self.request = None;
        self.number = 0;
        self.known_coordinator = CoordinatorEpoch(0);
        self.attempt = 0;
        self.resent = false;
        self.in_flight.clear();
        self.registered = PartitionSet::EMPTY;
        self.item = 0;
        self.needs_bump = false;
        self.next_sequence = [Sequence::FIRST; 3];
        self.generation = None;
        self.position = Payload(0);
    }

    /// An instance that stopped before the scenario begins.
    pub(crate) fn crash_before_start(&mut self) {
        self.phase = super::Phase::Crashed;
    }

    /// Crashes the instance, which never restarts.
    pub fn crash(&mut self) -> Step {
        if !self.is_started() || self.is_finished() {
            return Step::NotEnabled;
        }
        self.finish(Phase::Crashed);
        Step::Handled
    }
}
