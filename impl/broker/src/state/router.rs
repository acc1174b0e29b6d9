//! Runs the state machines. Each effect becomes a journal entry, an input of another state machine, or part of a response.

use std::sync::LazyLock;

use fencepost::batch::RecordBatch;
use fencepost::coordinator::{
    self, AppendOutcome, AppendTicket, Correlation, Input, LogRecord, MarkerOutcome, MarkerTicket,
    Request, Then,
};
use fencepost::error_code::ErrorCode;
use fencepost::group;
use fencepost::partition::{self, BatchAccess, Log, Partition, WriteTxnMarker};
use fencepost::types::{
    Offset, ProducerIdAndEpoch, RequestId, Timestamp, TopicName, TopicPartition,
};
use fencepost_storage::Position;
use kafka_protocol::ResponseError;

use super::connections::{Action, Output, Reply};
use super::hooks::Hooks;
use super::pending::{Body, Origin, Outcome, Produced, Waiter};
use super::queue::Work;
use super::shard_message::{Marker, ShardMessage, Transaction};
use super::timers::Due;
use super::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use super::{State, fence, group_log, operator_markers, txn_events, verification};
use crate::protocol::ResponseFrame;
use crate::protocol::compression::decompress;
use crate::protocol::rejection::{RequestError, response_error};

/// Borrows the node's state for one step.
pub(crate) struct Router<'a> {
    pub(crate) state: &'a mut State,
    hooks: &'a mut dyn Hooks,
}

impl<'a> Router<'a> {
    pub(crate) fn new(state: &'a mut State, hooks: &'a mut dyn Hooks) -> Self {
        Self { state, hooks }
    }

    /// Runs until no state machine has any input left.
    pub(crate) fn run(&mut self) {
        // Their topic was deleted, but one of that name may exist again.
        for write in self.state.replicas.topics.take_orphaned_writes() {
            self.complete(
                write.0,
                Outcome::Rejected(ResponseError::NotLeaderOrFollower),
            );
        }
        self.state.note_deleted_topics();
        for event in self.state.replicas.topics.take_group_events() {
            self.broadcast(&event);
        }
        self.drain();
    }

    pub(crate) fn run_with(&mut self, work: impl Into<Work>) {
        self.state.queue.push(work);
        self.run();
    }

    /// Runs every group coordinator with the same event.
    pub(crate) fn broadcast(&mut self, event: &group::Event) {
        for partition in 0..self.state.replicas.groups.partition_count() {
            self.state.queue.push(Work::Group(partition, event.clone()));
        }
        self.drain();
    }

    /// Runs the periodic tasks.
    pub(crate) fn tick(&mut self, due: Due) {
        self.stop_waiting_for_shards();
        let State {
            connections,
            first_batches,
            queue,
            replicas,
            timers,
            ..
        } = self.state;
        if due.transaction_timeouts {
            queue.push(Input::AbortTimedOutTransactions);
        }
        queue.push(Input::RetryCompletions);
        first_batches.expire(timers.now());
        if due.transactional_id_expiry {
            queue.push(Input::RemoveExpiredTransactionalIds);
            connections.fence.expire(fence::MAX_IDLE_MS, timers.now());
        }
        if due.producer_expiry {
            for replica in replicas.topics.partitions_mut() {
                // Expiring producers has no effects.
                replica.handle(partition::Event::Tick, timers.now());
            }
        }
        for coordinator in replicas.groups.iter() {
            group_log::log_expired_members(coordinator, timers.now());
        }
        self.broadcast(&match due.offset_expiry {
            true => group::Event::Tick,
            false => group::Event::ExpireMembers,
        });
    }

    fn stop_waiting_for_shards(&mut self) {
        let elapsed = self.state.timers.clock().elapsed;
        for input in self.state.held.take_expired(elapsed) {
            self.step_coordinator(input, self.state.timers.now());
        }
        for token in self
            .state
            .outbox
            .take_failed(&self.state.config.topology, elapsed)
        {
            self.time_out(token);
        }
    }

    /// Gives up a request to another shard.
    pub(crate) fn time_out(&mut self, token: u64) {
        let error = match self.state.pending.waiter_mut(token) {
            // The marker is resent. Only metadata shows that a partition is deleted (KAFKA-20734, mutant H09).
            Some(Waiter::Marker(..)) => ErrorCode::RequestTimedOut,
            _ => verification::UNAVAILABLE,
        };
        self.complete(token, Outcome::Rejected(response_error(error)));
    }

    fn drain(&mut self) {
        let now = self.state.timers.now();
        while let Some(work) = self.state.queue.pop() {
            if let Err((token, error)) = self.state.admission().admit(&work) {
                self.complete(token, Outcome::Rejected(error));
                continue;
            }
            match self.hooks.input(work) {
                Some(Work::Coordinator(Input::Request(to, request))) if self.state.is_sharded() => {
                    let state = &mut *self.state;
                    let elapsed = state.timers.clock().elapsed;
                    // An idempotent producer needs only a new producer ID, which no recovery can invalidate.
                    let is_transactional = !matches!(&request, Request::InitProducerId(init) if init.transactional_id.is_none());
                    if is_transactional && state.is_recovering() {
                        self.complete(
                            to.0,
                            Outcome::Rejected(ResponseError::CoordinatorLoadInProgress),
                        );
                    } else if let Some(input) =
                        state.held.hold(to, request, &state.coordinator, elapsed)
                    {
                        self.step_coordinator(input, now);
                    }
                }
                Some(Work::Coordinator(input)) => self.step_coordinator(input, now),
                Some(Work::Partition(at, event)) => self.step_partition(&at, event, now),
                Some(Work::Group(partition, event)) => self.step_group(partition, event, now),
                Some(Work::OperatorMarker(operation)) => {
                    if let Some((token, outcome)) = operator_markers::step(self.state, operation) {
                        self.complete(token, outcome);
                    }
                }
                None => {}
            }
        }
    }

    pub(crate) fn step_coordinator(&mut self, input: Input, now: Timestamp) {
        let logs_additions = self.state.config.topology.members_load_additions();
        self.state.coordinator.set_logs_additions(logs_additions);
        for effect in self.state.coordinator.step(input, now) {
            if let Some(effect) =
                self.hooks
                    .coordinator_effect(effect, &self.state.controller, &mut self.state.queue)
            {
                self.apply(effect);
            }
        }
    }

    /// Applies an effect of the transaction coordinator.
    pub(crate) fn apply(&mut self, effect: coordinator::Effect) {
        use coordinator::Effect;
        txn_events::log(&effect);
        match effect {
            Effect::Append {
                ticket,
                timestamp,
                records,
            } => {
                if let AppendTicket::Transition {
                    transactional_id,
                    then: Then::Complete,
                    ..
                } = &ticket
                {
                    for input in self.state.held.release(transactional_id) {
                        self.state.queue.push(input);
                    }
                }
                let appended = self.append_to_txn_log(&ticket, timestamp, records);
                let outcome =
                    appended.map_or_else(AppendOutcome::Failed, |()| AppendOutcome::Written);
                self.state
                    .queue
                    .push_append_result(Input::AppendFinished(ticket, outcome));
            }
            Effect::SendMarkers { ticket, partitions } => {
                for at in partitions {
                    self.send_marker(ticket.clone(), at);
                }
            }
            Effect::Reply(Correlation(token), response) => {
                self.complete(token, Outcome::Coordinator(response))
            }
            Effect::AllocateProducerIds => {
                let block = self.state.controller.allocate_block(&mut self.state.store);
                self.state.queue.push(Input::ProducerIdBlockArrived(block));
            }
            Effect::LoadFailed {
                partition, error, ..
            } => self.state.store.report(format!(
                "{TRANSACTIONS_TOPIC}-{partition} cannot be served: {error}"
            )),
            Effect::Loaded { .. } | Effect::MarkerAbandoned { .. } => {}
        }
    }

    fn append_to_txn_log(
        &mut self,
        ticket: &AppendTicket,
        timestamp: Timestamp,
        records: Vec<LogRecord>,
    ) -> Result<(), ErrorCode> {
        let state = &mut *self.state;
        self.hooks.txn_log_append()?;
        records.iter().for_each(|it| state.watch.logged(it));
        let partition = ticket.partition();
        let max_bytes = match ticket {
            AppendTicket::Tombstones { .. } => state.config.coordinator.tombstone_batch_bytes,
            AppendTicket::Transition { .. } => usize::MAX,
        };
        if let Some(batch) = state
            .replicas
            .txn_log
            .append(partition, timestamp, records, max_bytes)?
        {
            static TOPIC: LazyLock<TopicName> =
                LazyLock::new(|| TopicName::new(TRANSACTIONS_TOPIC));
            let at = TopicPartition {
                topic: TOPIC.clone(),
                partition,
            };
            state.store.append(&state.replicas.topics, &at, batch);
        }
        Ok(())
    }

    fn send_marker(&mut self, ticket: MarkerTicket, at: TopicPartition) {
        if at.topic.as_str() != OFFSETS_TOPIC && self.state.replicas.topics.get(&at).is_none() {
            return self.marker_completed(ticket, at, MarkerOutcome::NoSuchPartition);
        }
        let token = self
            .state
            .pending
            .register(Waiter::Marker(ticket.clone(), at.clone()));
        let marker = WriteTxnMarker {
            request: RequestId(token),
            producer_id: ticket.producer.producer_id,
            producer_epoch: ticket.producer.producer_epoch,
            result: ticket.result,
            coordinator_epoch: ticket.coordinator_epoch,
            transaction_version: ticket.transaction_version,
        };
        let State {
            replicas,
            config,
            outbox,
            timers,
            ..
        } = self.state;
        let Some(shard) = replicas.topics.other_shard(&at) else {
            return self.state.queue.push(Work::marker(at, marker));
        };
        match config
            .topology
            .serving(shard)
            .zip(replicas.topics.partition_id(&at))
        {
            Some((to, id)) => {
                let message = ShardMessage::WriteMarker(Marker(id, marker));
                outbox.request(to, token, message, timers.clock().elapsed);
            }
            None => self.complete(token, Outcome::Rejected(ResponseError::NotLeaderOrFollower)),
        }
    }

    /// Consecutive results for one transaction are batched, as in a WriteTxnMarkers response.
    fn marker_completed(
        &mut self,
        ticket: MarkerTicket,
        at: TopicPartition,
        outcome: MarkerOutcome,
    ) {
        let queue = &mut self.state.queue;
        match queue.last_for_coordinator() {
            Some(Input::MarkersAnswered(last, outcomes)) if *last == ticket => {
                outcomes.push((at, outcome))
            }
            _ => queue.push(Input::MarkersAnswered(ticket, vec![(at, outcome)])),
        }
    }

    fn step_partition(&mut self, at: &TopicPartition, event: partition::Event, now: Timestamp) {
        use partition::{Effect, Event};
        let is_sharded = self.state.is_sharded();
        let id = self.state.replicas.topics.partition_id(at);
        let Some(replica) = self.state.replicas.topics.get_mut(at) else {
            if let Some(request) = event.request() {
                self.complete(
                    request.0,
                    Outcome::Rejected(ResponseError::UnknownTopicOrPartition),
                );
            }
            return;
        };
        replica.set_ordered_verifications(is_sharded);
        let access = BatchAccess {
            read_evicted: &|offset| self.state.store.read_batch(id?, offset),
            decompress: &decompress,
        };
        for effect in replica.handle_with(event, now, access) {
            match self.hooks.partition_effect(effect) {
                Effect::Append(batch) => {
                    if let Some(producer) = batch.producer() {
                        self.state.first_batches.appended(at, producer);
                    }
                    let result = match self.append(at, batch) {
                        Ok(up_to) => Event::Replicated { up_to },
                        Err(from) => Event::AppendFailed { from },
                    };
                    self.state
                        .queue
                        .push_append_result(Work::Partition(at.clone(), result));
                }
                Effect::AskCoordinator {
                    request,
                    transactional_id,
                    producer_id,
                    producer_epoch,
                    verify_only,
                } => {
                    let producer = ProducerIdAndEpoch {
                        producer_id,
                        producer_epoch,
                    };
                    let transaction = Transaction {
                        id: transactional_id,
                        producer,
                        verify_only,
                    };
                    verification::start(self.state, (at.clone(), request), transaction);
                }
                Effect::Reply { request, answer } => {
                    let log = self.state.replicas.topics.get(at).map(Partition::log);
                    self.complete(request.0, partition_outcome(log, answer));
                }
                Effect::Truncate { .. } => {}
            }
        }
    }

    fn step_group(&mut self, partition: i32, event: group::Event, now: Timestamp) {
        use group::{Event, Output};
        let is_sharded = self.state.is_sharded();
        let Some(coordinator) = self.state.replicas.groups.get_mut(partition) else {
            return;
        };
        coordinator.set_ordered_verifications(is_sharded);
        let before = group_log::Before::of(coordinator, &event);
        let outputs = if matches!(event, Event::Tick) {
            let downtime = self.state.controller.downtime();
            coordinator.tick(now, &|time| downtime.since(time))
        } else {
            coordinator.handle(event, now)
        };
        if let Some(before) = before {
            before.log_changes(coordinator);
        }
        let at = || TopicPartition::new(OFFSETS_TOPIC, partition);
        for output in outputs {
            match self.hooks.group_output(output) {
                Output::Append(batch) => {
                    self.state.budget.charge_group_records(batch.bytes().len());
                    let result = match self.append(&at(), batch) {
                        Ok(up_to) => Event::Replicated { up_to },
                        Err(from) => Event::AppendFailed { from },
                    };
                    self.state
                        .queue
                        .push_append_result(Work::Group(partition, result));
                }
                Output::AskCoordinator {
                    request,
                    transactional_id,
                    producer,
                    verify_only,
                } => {
                    let transaction = Transaction {
                        id: transactional_id,
                        producer,
                        verify_only,
                    };
                    verification::start(self.state, (at(), request), transaction);
                }
                Output::Reply { request, response } => {
                    self.complete(request.0, Outcome::Group(response))
                }
                Output::Truncate { .. } => {}
                output => unreachable!("no route for {output:?}"),
            }
        }
    }

    /// Gives a batch its journal position. Returns the offset after the batch, or on failure its base offset.
    fn append(&mut self, at: &TopicPartition, batch: RecordBatch) -> Result<Offset, Offset> {
        let state = &mut *self.state;
        state.watch.appended(at, &batch);
        if self.hooks.fails_append() {
            return Err(batch.base_offset());
        }
        let next_offset = batch.next_offset();
        state.store.append(&state.replicas.topics, at, batch);
        Ok(next_offset)
    }

    /// Delivers an outcome to the waiter with this token.
    pub(crate) fn complete(&mut self, token: u64, outcome: Outcome) {
        let error = |code| ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError);
        match self.state.pending.take_waiter(token) {
            Some(Waiter::Operation { request, index }) => {
                self.state.pending.set_outcome(request, index, outcome);
                self.respond_if_complete(request);
            }
            Some(Waiter::Verification(writes)) => {
                for (code, (at, request)) in outcome
                    .partition_codes(writes.len())
                    .into_iter()
                    .zip(writes)
                {
                    let result = if code == 0 { Ok(()) } else { Err(error(code)) };
                    self.state.queue.push(Work::verified(at, request, result));
                }
            }
            Some(Waiter::Marker(ticket, at)) => {
                let code = match error(outcome.code()) {
                    // The partition has seen later transactions, which a recovered coordinator has lost.
                    ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced
                        if self.state.is_recovering() =>
                    {
                        ErrorCode::None
                    }
                    code => code,
                };
                self.marker_completed(ticket, at, MarkerOutcome::Answered(code))
            }
            Some(Waiter::OperatorMarker(operation, asked_about)) => {
                let failure = operator_markers::resume(self.state, operation, asked_about, outcome);
                if let Some((token, outcome)) = failure {
                    self.complete(token, outcome);
                }
            }
            Some(Waiter::RemoteVerification {
                from,
                token,
                partitions,
            }) => {
                let response =
                    ShardMessage::VerifyResponse(token, outcome.partition_codes(partitions));
                self.state.outbox.send(from, response);
            }
            Some(Waiter::RemoteMarker { from, token }) => {
                let response = ShardMessage::WriteMarkerResponse(token, outcome.code());
                self.state.outbox.send(from, response);
            }
            None => {}
        }
    }

    pub(crate) fn respond_if_complete(&mut self, request: u64) {
        if let Some((origin, body)) = self.state.pending.finish(request) {
            self.respond(&origin, body);
        }
    }

    pub(crate) fn respond(&mut self, origin: &Origin, body: Body) {
        let frame = body.and_then(|body| Ok(body.map(|it| origin.head.frame(&it)).transpose()?));
        self.respond_framed(origin, frame.map(|it| it.map(ResponseFrame::from)));
    }

    /// Emits a response. It depends on everything appended so far: a duplicate or a rejection reveals another request's append.
    pub(crate) fn respond_framed(
        &mut self,
        origin: &Origin,
        mut frame: Result<Option<ResponseFrame>, RequestError>,
    ) {
        let State {
            connections,
            watch,
            store,
            ..
        } = self.state;
        let Origin {
            connection, head, ..
        } = origin;
        if self.hooks.drops_response(head.api_key) {
            frame = Err(RequestError::Injected);
        }
        let action = match frame {
            Ok(frame) => frame.map_or(Action::Nothing, Action::Send),
            Err(error) => {
                connections.set_close_reason(*connection, error);
                Action::Close
            }
        };
        if watch.needs_replies() {
            watch.answered(origin.exchange, head, &Reply::from(&action));
        }
        let after = if origin.awaits_commit {
            store.position()
        } else {
            Position::default()
        };
        connections.respond(Output {
            connection: *connection,
            action,
            after,
        });
    }
}

fn partition_outcome(log: Option<&Log>, response: partition::Answer) -> Outcome {
    use partition::Answer;
    let base_offset = match response {
        Answer::Produce(Ok(produced)) => produced.base_offset,
        Answer::WriteTxnMarker(Ok(())) => return Outcome::MarkerWritten,
        Answer::Produce(Err(code)) | Answer::WriteTxnMarker(Err(code)) => {
            return Outcome::Rejected(response_error(code));
        }
    };
    // The original of a duplicate may be in segments only. The client then keeps its own timestamp.
    let batch = log.and_then(|log| log.batches_from(base_offset).next());
    let batch = batch.filter(|it| it.base_offset() == base_offset && it.has_append_time());
    Outcome::Produced(Produced {
        base_offset,
        log_start_offset: log.map_or(Offset::ZERO, Log::start_offset),
        log_append_time: batch.map(|it| it.header().max_timestamp),
    })
}
