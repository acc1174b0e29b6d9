//! A broker's coordinator state machine, with the state that its driver keeps: in-flight appends and unsent markers.

use super::broker_timeline::Timeline;
use super::{Difference, Outbox, Write};
use crate::map::{
    self, Clock, CoordinatorToken, Topics, coordinator_epoch, coordinator_request,
    coordinator_response, read_log_record, spec_transactional_id, spec_version,
};
use fencepost::coordinator::{
    AppendOutcome, AppendTicket, Config, Coordinator, Effect, Effects, Input, LogRecord,
    MarkerOutcome, MarkerTicket, Ownership, ProducerIdBlock, Request, Response, Slot, Stage, Then,
};
use fencepost::types::Timestamp;
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::*;
use fencepost_spec::types::*;
use std::collections::BTreeMap;

/// The only partition of the transaction log.
pub(super) const LOG_PARTITION: i32 = 0;

/// The markers of one completion, and the partitions that they have yet to be sent to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Sending {
    /// The ticket to return with each response.
    pub ticket: MarkerTicket,
    /// The partitions whose marker has not been sent yet.
    pub queued: PartitionSet,
}

/// A broker.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Broker {
    pub(super) id: BrokerId,
    pub(super) topics: Topics,
    pub(super) core: Coordinator,
    /// The last coordinator epoch that it was notified of.
    pub(super) epoch: CoordinatorEpoch,
    pub(super) clock: Clock,
    /// The expected timestamps, if the clock runs.
    pub(super) timeline: Option<Timeline>,
    /// The records of its next load, if not those of the protocol model's log.
    pub(super) replica_log: Option<Vec<LogRecord>>,
    pub(super) appending: BTreeMap<TransactionalId, AppendTicket>,
    pub(super) sending: BTreeMap<TransactionalId, Sending>,
    /// The completions that a late callback has yet to begin, with any output of theirs.
    pub(super) delayed: BTreeMap<TransactionalId, Outbox>,
}

impl Broker {
    /// Creates a broker that leads nothing, with a block of producer IDs starting at `first`.
    pub fn new(
        id: BrokerId,
        topics: Topics,
        version: TransactionVersion,
        two_phase: bool,
        first: ProducerId,
    ) -> Self {
        let config = Config {
            transaction_log_partitions: 1,
            offsets_partitions: 1,
            two_phase_commit_enable: two_phase,
            transactional_id_expiration_ms: Clock::ID_EXPIRATION_MS,
            // The model's expiry is the deletion.
            expired_id_bytes: 0,
            ..Config::default()
        };
        let clock = Clock::default();
        let mut core = Coordinator::new(config, map::cluster_version(version));
        let block = ProducerIdBlock {
            first: map::producer_id(first),
            len: 1000,
        };
        core.step(Input::ProducerIdBlockArrived(Some(block)), clock.late());
        Self {
            id,
            topics,
            core,
            epoch: CoordinatorEpoch(0),
            clock,
            timeline: None,
            replica_log: None,
            appending: BTreeMap::new(),
            sending: BTreeMap::new(),
            delayed: BTreeMap::new(),
        }
    }

    /// The time of a step for which the search uses `fixed`.
    pub(super) fn now_or(&self, fixed: Timestamp) -> Timestamp {
        self.timeline
            .as_ref()
            .map_or(fixed, |timeline| timeline.clock.now())
    }

    pub(super) fn now(&self) -> Timestamp {
        self.now_or(self.clock.late())
    }

    /// Handles a request at a time that the harness chooses. With `blocking`, a request that starts a fence is sent again, as
    /// the client's retry.
    pub(super) fn request(
        &mut self,
        message: &Message,
        now: Timestamp,
        blocking: bool,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let (token, mut request) = coordinator_request(self.topics, message)?;
        if let Some(timeline) = &mut self.timeline {
            if let (Request::InitProducerId(request), Message::InitProducerId(model)) =
                (&mut request, message)
                && request.transaction_timeout_ms > 0
            {
                request.transaction_timeout_ms =
                    timeline.request_timeout_ms(model.expected.and(model.transactional_id));
            }
            self.probe_request_shapes(&request)?;
        }
        let effects = self.core.step(Input::Request(token.pack()?, request), now);
        let fenced = effects.iter().any(begins_fence);
        self.absorb(effects, out)?;
        if let Some(timeline) = &mut self.timeline {
            timeline.requested_ms = None;
        }
        if fenced && blocking {
            out.push(*message);
        }
        Ok(())
    }

    /// Handles the result of one of this broker's appends.
    pub(super) fn append_finished(
        &mut self,
        response: &AppendTxnRecordResponse,
        blocking: bool,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        if response.coordinator_epoch != self.epoch {
            return Ok(());
        }
        let Some(ticket) = self.appending.remove(&response.transactional_id) else {
            return Ok(());
        };
        let outcome = match response.error {
            ErrorCode::None => AppendOutcome::Written,
            error => AppendOutcome::Failed(map::impl_error(error)?),
        };
        if let Some(timeline) = &mut self.timeline
            && outcome == AppendOutcome::Written
        {
            timeline.commit(response.transactional_id);
        }
        self.finish(ticket, outcome, blocking, out)?;
        self.retry(out)
    }

    /// Completes an append. With `blocking`, the retriable response to a fence is dropped, because the client's retry is
    /// already in flight.
    pub(super) fn finish(
        &mut self,
        ticket: AppendTicket,
        outcome: AppendOutcome,
        blocking: bool,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let quiet = blocking && is_fence(&ticket);
        let input = Input::AppendFinished(ticket, outcome);
        let mut effects = self.core.step(input, self.now());
        if quiet {
            effects.retain(|effect| !is_retriable_response(effect));
        }
        self.absorb(effects, out)
    }

    /// Reports a marker's outcome for the completion in progress.
    pub(super) fn marker_outcome(
        &mut self,
        id: TransactionalId,
        partition: PartitionIndex,
        outcome: MarkerOutcome,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let Some(sending) = self.sending.get(&id) else {
            return Ok(());
        };
        let outcomes = vec![(self.topics.partition(partition), outcome)];
        let input = Input::MarkersAnswered(sending.ticket.clone(), outcomes);
        self.handle(input, out)?;
        self.retry(out)
    }

    /// Sends a queued marker.
    pub(super) fn send_marker(
        &mut self,
        id: TransactionalId,
        partition: PartitionIndex,
        round: u8,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let missing = || Difference::Missing(format!("queued marker for p{}", partition.0));
        let sending = self.sending.get_mut(&id).ok_or_else(missing)?;
        if !sending.queued.contains(partition) {
            return Err(missing());
        }
        sending.queued = sending.queued.without(partition);
        self.resend_marker(id, partition, round, out)
    }

    /// Resends a marker while the first copy may still arrive.
    pub(super) fn resend_marker(
        &mut self,
        id: TransactionalId,
        partition: PartitionIndex,
        round: u8,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let missing = || Difference::Missing(format!("marker for p{}", partition.0));
        let ticket = &self.sending.get(&id).ok_or_else(missing)?.ticket;
        out.push(Message::WriteTxnMarkers(WriteTxnMarkers {
            broker: self.id,
            coordinator_epoch: map::spec_coordinator_epoch(ticket.coordinator_epoch)?,
            transactional_id: id,
            round,
            partition,
            identity: map::spec_identity(ticket.producer)?,
            result: map::spec_result(ticket.result),
            version: spec_version(ticket.transaction_version),
            ghost: Ghost::NONE,
        }));
        Ok(())
    }

    /// Delivers an input at the current time.
    pub(super) fn handle(&mut self, input: Input, out: &mut Outbox) -> Result<(), Difference> {
        let effects = self.core.step(input, self.now());
        self.absorb(effects, out)
    }

    /// Retries failed completions immediately.
    pub(super) fn retry(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        self.handle(Input::RetryCompletions, out)
    }

    /// Converts effects to messages and driver state.
    pub(super) fn absorb(&mut self, effects: Effects, out: &mut Outbox) -> Result<(), Difference> {
        for effect in effects {
            match effect {
                Effect::Append {
                    ticket,
                    timestamp,
                    records,
                } if timestamp == self.now_or(timestamp) => self.append(ticket, &records, out)?,
                Effect::SendMarkers { ticket, partitions } => {
                    self.queue(ticket, self.topics.spec_set(&partitions)?)?;
                }
                Effect::Reply(to, response) => {
                    let token = CoordinatorToken::unpack(to)?;
                    let response = coordinator_response(self.topics, token, &response, self.epoch)?;
                    out.push(response);
                }
                // The model represents this in the stage.
                Effect::MarkerAbandoned { .. } => {}
                Effect::Loaded {
                    skipped_records: 0, ..
                } => {}
                Effect::Append { .. }
                | Effect::AllocateProducerIds
                | Effect::Loaded { .. }
                | Effect::LoadFailed { .. } => {
                    return Err(Difference::effect("coordinator", effect));
                }
            }
        }
        self.sending
            .retain(|id, _| matches!(stage(&self.core, *id), Some(Stage::WritingMarkers { .. })));
        Ok(())
    }

    fn append(
        &mut self,
        ticket: AppendTicket,
        records: &[LogRecord],
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let [record] = records else {
            return Err(Difference::effect("coordinator", records));
        };
        let (id, value) = read_log_record(self.topics, record)?;
        if !self.is_written_so(&ticket, (id, value.as_ref()), record)? {
            return Err(Difference::Record(format!("{record:?}")));
        }
        self.appending.insert(id, ticket);
        out.write(Write::TransactionState {
            broker: self.id,
            record: record.clone(),
        });
        out.push(Message::AppendTxnRecord(AppendTxnRecord {
            broker: self.id,
            coordinator_epoch: self.epoch,
            transactional_id: id,
            value,
        }));
        Ok(())
    }

    /// Whether `record` is the encoding of `value` with the expected timestamps.
    fn is_written_so(
        &mut self,
        ticket: &AppendTicket,
        (id, value): (TransactionalId, Option<&TransactionMetadata>),
        record: &LogRecord,
    ) -> Result<bool, Difference> {
        let is_init_producer_id =
            matches!(continuation(ticket), Some(Then::AnswerInitProducerId(..)));
        for form in map::record_forms(self.clock) {
            let mut expected = map::log_record(self.topics, form, id, value)?;
            if let Some(timeline) = &mut self.timeline {
                expected = timeline.append((id, value), is_init_producer_id, expected)?;
            }
            if expected == *record {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn queue(&mut self, ticket: MarkerTicket, partitions: PartitionSet) -> Result<(), Difference> {
        let id = spec_transactional_id(&ticket.transactional_id)?;
        let queued = match self.sending.get(&id) {
            Some(known) if known.ticket == ticket => {
                partitions.iter().fold(known.queued, PartitionSet::with)
            }
            Some(_) | None => partitions,
        };
        self.sending.insert(id, Sending { ticket, queued });
        Ok(())
    }

    /// The coordinator's own view of its ownership of the transaction log partition.
    pub(super) fn ownership(&self) -> Option<&Ownership> {
        self.core.partitions().get(&LOG_PARTITION)
    }

    /// The producer ID that it would allocate next, found by sending InitProducerId to a copy.
    ///
    /// # Errors
    /// [`Difference`] if the block is exhausted.
    pub(super) fn next_producer_id(&self) -> Result<ProducerId, Difference> {
        let init = Message::InitProducerId(InitProducerId {
            correlation: Correlation {
                producer: ProducerIndex(0),
                number: 0,
                attempt: 0,
            },
            transactional_id: None,
            expected: None,
            enable_2pc: false,
            keep_prepared_txn: false,
            timeout_in_range: true,
            authorized: true,
        });
        let (token, request) = coordinator_request(self.topics, &init)?;
        let input = Input::Request(token.pack()?, request);
        let effects = self.core.clone().step(input, self.now());
        match effects.as_slice() {
            [Effect::Reply(_, Response::InitProducerId(Ok(response)))] => {
                Ok(map::spec_producer_id(response.producer.producer_id)?)
            }
            _ => Err(Difference::effect("coordinator", effects)),
        }
    }

    /// The coordinator epoch in this broker's markers and records.
    pub(super) fn impl_epoch(&self) -> fencepost::types::CoordinatorEpoch {
        coordinator_epoch(self.epoch)
    }
}

/// A coordinator's state for a transactional ID, if it is the leader.
pub(super) fn slot(core: &Coordinator, id: TransactionalId) -> Option<&Slot> {
    match core.partitions().get(&LOG_PARTITION)? {
        Ownership::Led(led) => led.get(&map::transactional_id(id)),
        Ownership::Loading(_) => None,
    }
}

/// The stage of a transactional ID's pending transition.
pub(super) fn stage(core: &Coordinator, id: TransactionalId) -> Option<&Stage> {
    Some(&slot(core, id)?.pending()?.stage)
}

fn begins_fence(effect: &Effect) -> bool {
    matches!(effect, Effect::Append { ticket, .. } if is_fence(ticket))
}

/// What follows an append, unless it writes tombstones.
pub(super) fn continuation(ticket: &AppendTicket) -> Option<&Then> {
    match ticket {
        AppendTicket::Transition { then, .. } => Some(then),
        AppendTicket::Tombstones { .. } => None,
    }
}

pub(super) fn is_fence(ticket: &AppendTicket) -> bool {
    matches!(
        continuation(ticket),
        Some(Then::AnswerFencedInitProducerId(..))
    )
}

fn is_retriable_response(effect: &Effect) -> bool {
    let Effect::Reply(_, Response::InitProducerId(Err(error))) = effect else {
        return false;
    };
    map::spec_error(*error).is_ok_and(ErrorCode::is_retriable)
}
