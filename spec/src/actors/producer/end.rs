//! Ending a transaction: the application's choice, EndTxn, and the result returned to the application.
//!
//! SOURCE: KIP-98; KAFKA-5449 (EndTxn after every acknowledgement); KIP-939 (prepare, take-over).

use super::deviations::bug;
use super::{InFlight, Outcome, Phase, Producer, ProducerContext};
use crate::actors::{Address, Input, Out, Step};
use crate::protocol::message::{Message, RequestKind};
use crate::protocol::types::*;
use crate::rules::Client;

impl Producer {
    /// Whether the application may end its transaction now.
    pub fn can_end(&self, ctx: &ProducerContext<'_>) -> bool {
        let acked = self.in_flight.is_empty() || bug::ends_before_acknowledgements(ctx.rules);
        let sent = acked && self.request.is_none() && self.current_item(ctx).is_none();
        self.phase == Phase::InTransaction
            && !self.has_aborted()
            && ctx.workload.transactional_id.is_some()
            && (bug::ends_before_registration(ctx.rules, self)
                || (sent && !ctx.workload.two_phase)
                || (ctx.workload.may_race_with_sender() && !self.unwritten_batches(ctx).is_empty()))
    }

    /// The application ends the transaction.
    pub fn end_transaction(
        &mut self,
        ctx: &ProducerContext<'_>,
        result: TransactionResult,
        out: &mut Out,
    ) -> Step {
        if !self.can_end(ctx) {
            if result == TransactionResult::Commit || !self.may_abort_in_flight(ctx) {
                return Step::NotEnabled;
            }
            self.abort_in_flight(ctx, out);
            return Step::Handled;
        }
        if bug::ends_before_registration(ctx.rules, self) {
            self.end_locally(ctx, result, out);
            return Step::Handled;
        }
        if self.unwritten_batches(ctx).is_empty() {
            self.in_flight.clear();
        }
        self.send_end(ctx, result, out);
        Step::Handled
    }

    /// The first batches of a transaction, if its EndTxn may overtake them. Empty except with the TV2 race in
    /// kafka-clients 4.4.0: the sender thread checks for remaining batches, the application then sends and ends the
    /// transaction, and EndTxn becomes the next request (docs/results/kafka-violations.md). Under TV2 the first batch adds its
    /// partition.
    pub fn unwritten_batches(&self, ctx: &ProducerContext<'_>) -> Vec<Message> {
        let waits = ctx.rules.client.end_waits_for_registration;
        // A commit of any other script first waits for the sender. An abort before its offset commit does not.
        let may_race = ctx.workload.may_race_with_sender()
            || (ctx.client == Client::Java && self.may_abort_in_flight(ctx));
        if waits || !may_race || !self.has_only_first_batches(ctx) {
            return Vec::new();
        }
        let mut batches = Out::default();
        (0..self.in_flight.len()).for_each(|at| self.emit_batch(ctx, at, &mut batches));
        batches.messages.into_vec()
    }

    /// Whether every write of this TV2 transaction so far is a batch that has been sent once and has no response.
    pub(super) fn has_only_first_batches(&self, ctx: &ProducerContext<'_>) -> bool {
        if self.resent || self.version != TransactionVersion::Tv2 {
            return false;
        }
        let done = ctx.workload.items.iter().take(self.item.into());
        let writes = done.filter(|item| item.is_write()).count();
        let is_first = |batch: &InFlight| batch.copies == 1 && !batch.answered;
        writes == self.in_flight.len() && self.in_flight.iter().all(is_first)
    }

    /// An EndTxn that overtook its batches got a retriable error. The sender has seen them by now, so the race cannot recur.
    pub(super) fn write_first(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        if self.phase == Phase::Ending(TransactionResult::Abort) {
            // `RecordAccumulator.abortUndrainedBatches`.
            self.in_flight.clear();
            self.resent = true;
            return self.emit_request(ctx, out);
        }
        self.set_outcome(Outcome::Open);
        self.phase = Phase::InTransaction;
        self.request = None;
        self.resent = true;
        self.item = self.in_flight.len() as u8;
        (0..self.in_flight.len()).for_each(|at| self.emit_batch(ctx, at, out));
    }

    /// Sends the batches that an abort has overtaken. The sender assigns the epoch only now, so they join the next transaction. The
    /// model's application begins that once they are acknowledged.
    fn write_after_abort(
        &mut self,
        ctx: &ProducerContext<'_>,
        batches: &[InFlight],
        out: &mut Out,
    ) {
        self.phase = Phase::InTransaction;
        for batch in batches {
            self.send_record(ctx, batch.partition, out);
            self.item += 1;
        }
        self.item = ctx.workload.items.len() as u8;
    }

    /// Whether the current transaction is aborted, and only batches that the abort has overtaken remain.
    pub(super) fn has_aborted(&self) -> bool {
        self.outcome.get(usize::from(self.txn)) == Some(&Outcome::AbortAcknowledged)
    }

    /// KIP-939: whether everything is flushed, so that the application may prepare.
    pub fn can_prepare(&self, ctx: &ProducerContext<'_>) -> bool {
        let flushed =
            self.in_flight.is_empty() && self.request.is_none() && self.current_item(ctx).is_none();
        self.phase == Phase::InTransaction && ctx.workload.two_phase && flushed
    }

    /// KIP-939: everything is flushed; the manager may record it and decide.
    pub fn prepare_transaction(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) -> Step {
        let Some(identity) = self.identity else {
            return Step::NotEnabled;
        };
        if !self.can_prepare(ctx) {
            return Step::NotEnabled;
        }
        self.phase = Phase::Prepared;
        let prepared = Input::Prepared((self.index, self.txn), identity);
        out.signal(Address::Manager, prepared)
    }

    /// KIP-939: delivers the manager's decision to the instance that prepared.
    pub fn complete_transaction(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) -> Step {
        let Some(result) = ctx.manager.decision_for((self.index, self.txn)) else {
            return Step::NotEnabled;
        };
        if self.phase != Phase::Prepared {
            return Step::NotEnabled;
        }
        self.send_end(ctx, result, out);
        Step::Handled
    }

    /// KIP-939: a new instance ends its predecessor's transaction. It commits if the database has, and aborts otherwise.
    pub(super) fn take_over(
        &mut self,
        ctx: &ProducerContext<'_>,
        ongoing: Identity,
        out: &mut Out,
    ) {
        let result = match ctx.manager.has_committed(ongoing) {
            true => TransactionResult::Commit,
            false => TransactionResult::Abort,
        };
        self.takeover = requested_outcome(result);
        self.phase = Phase::Ending(result);
        self.start_request(ctx, RequestKind::EndTxn);
        self.emit_request(ctx, out);
    }

    pub(super) fn end_ghost(&self, ctx: &ProducerContext<'_>) -> Ghost {
        match (self.takeover, ctx.workload.takes_over) {
            (Outcome::CommitRequested | Outcome::AbortRequested, Some(earlier)) => {
                Ghost::of(earlier, 0, ctx.ghost_key)
            }
            (_, _) => self.ghost(ctx),
        }
    }

    /// Whether EndTxn is in flight to commit a transaction that this instance did not take over.
    pub(super) fn commits_own_transaction(&self) -> bool {
        self.phase == Phase::Ending(TransactionResult::Commit)
            && self.takeover != Outcome::CommitRequested
    }

    /// Aborts after an abortable error or at the application's request, once nothing is in flight.
    pub(super) fn abort_if_possible(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        let is_idle = self.request.is_none() && self.in_flight.is_empty();
        let must_abort = self.phase == Phase::AbortableError || self.is_draining();
        if !must_abort || !is_idle {
            return;
        }
        let nothing = self.version == TransactionVersion::Tv1 && self.registered.is_empty();
        if nothing {
            self.end_locally(ctx, TransactionResult::Abort, out);
        } else {
            self.send_end(ctx, TransactionResult::Abort, out);
        }
    }

    /// Reports `result` to the application without the coordinator's confirmation.
    fn end_locally(&mut self, ctx: &ProducerContext<'_>, result: TransactionResult, out: &mut Out) {
        self.set_outcome(match result {
            TransactionResult::Commit => Outcome::CommitAcknowledged,
            TransactionResult::Abort => Outcome::AbortAcknowledged,
        });
        self.request = None;
        self.next_txn(ctx, out);
    }

    pub(super) fn send_end(
        &mut self,
        ctx: &ProducerContext<'_>,
        result: TransactionResult,
        out: &mut Out,
    ) {
        // `TransactionManager.nextRequest` drops the EndTxn of an empty transaction.
        if !ctx.workload.writes() {
            return self.end_locally(ctx, result, out);
        }
        self.set_outcome(requested_outcome(result));
        self.phase = Phase::Ending(result);
        self.item = 0;
        self.start_request(ctx, RequestKind::EndTxn);
        self.emit_request(ctx, out);
    }

    /// Handles a successful EndTxn response.
    pub(super) fn ended(
        &mut self,
        ctx: &ProducerContext<'_>,
        identity: Option<Identity>,
        out: &mut Out,
    ) {
        let Phase::Ending(result) = self.phase else {
            return;
        };
        self.request = None;
        self.attempt = 0;
        self.resent = false;
        let overtaken = std::mem::take(&mut self.in_flight);
        if let Some(identity) = identity {
            self.adopt(identity);
        }
        let outcome = match result {
            TransactionResult::Commit => Outcome::CommitAcknowledged,
            TransactionResult::Abort => Outcome::AbortAcknowledged,
        };
        if matches!(
            self.takeover,
            Outcome::CommitRequested | Outcome::AbortRequested
        ) {
            self.takeover = outcome;
            self.begin(ctx, out);
        } else {
            self.set_outcome(outcome);
            match result == TransactionResult::Abort && !overtaken.is_empty() {
                true => self.write_after_abort(ctx, &overtaken, out),
                false => self.next_txn(ctx, out),
            }
        }
    }

    /// Handles a non-retriable EndTxn error.
    pub(super) fn on_end_rejected(
        &mut self,
        ctx: &ProducerContext<'_>,
        definite: bool,
        out: &mut Out,
    ) {
        let Phase::Ending(result) = self.phase else {
            return;
        };
        if bug::hides_end_error(ctx.rules) {
            return self.end_locally(ctx, result, out);
        }
        let outcome = match (result, definite) {
            (TransactionResult::Abort, _) => Outcome::AbortRequested,
            (TransactionResult::Commit, true) => Outcome::DefiniteError,
            (TransactionResult::Commit, false) => Outcome::Unknown,
        };
        if matches!(
            self.takeover,
            Outcome::CommitRequested | Outcome::AbortRequested
        ) {
            self.takeover = outcome;
        } else {
            self.set_outcome(outcome);
        }
        self.finish(Phase::Fatal);
    }

    pub(super) fn set_outcome(&mut self, outcome: Outcome) {
        if !self.has_aborted()
            && let Some(slot) = self.outcome.get_mut(usize::from(self.txn))
        {
            *slot = outcome;
        }
    }

    pub(super) fn next_txn(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        self.txn += 1;
        if self.continues(ctx) {
            self.position = Payload(self.position.0 + 1);
        }
        self.begin(ctx, out);
    }
}

fn requested_outcome(result: TransactionResult) -> Outcome {
    match result {
        TransactionResult::Commit => Outcome::CommitRequested,
        TransactionResult::Abort => Outcome::AbortRequested,
    }
}
