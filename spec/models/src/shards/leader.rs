//! One step of a shard's leader: it routes its state machines' messages, locally or to the other shard.

use super::action::delivery;
use super::operator::Fencing;
use super::placement::{Assignment, COORDINATOR, Placement, Position};
use super::rules::Rules;
use super::shard::{Committed, Envelope, Shard, Token};
use super::state::State;
use fencepost_spec::actors::Out;
use fencepost_spec::coverage::Cell;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{MarkerResponse, Message, WriteTxnMarkers};
use fencepost_spec::system::Action;
use fencepost_spec::system::{self, System, is_to_coordinator_role};
use fencepost_spec::types::{PartitionIndex, TransactionResult, TransactionVersion};
use std::mem::take;

/// Sees each protocol step within a step of the shards, with the state before it and its decision-table cell.
pub(super) type Observer<'a> = dyn FnMut(&system::State, &Action, Option<Cell>) + 'a;

pub(super) struct Leader<'a, 'b> {
    pub system: &'a System,
    pub rules: &'a Rules,
    pub placement: Placement,
    pub state: &'a mut State,
    pub shard: usize,
    pub observer: &'a mut Observer<'b>,
}

impl Leader<'_, '_> {
    fn own(&mut self) -> &mut Shard {
        &mut self.state.shards[self.shard]
    }

    /// A partition according to this shard's metadata.
    fn lookup(&self, partition: PartitionIndex) -> Option<Assignment> {
        self.placement
            .at(self.state.shards[self.shard].metadata, partition)
    }

    /// Whether a request must wait for the end of a start or a recovery.
    pub(super) fn holds(&self, request: &Message) -> bool {
        let is_outdated =
            self.state.shards[self.shard].metadata < self.state.operator.started_at[self.shard];
        is_outdated && self.rules.hold_after_start
            || self.is_fencing() && self.rules.hold_while_fencing && is_to_coordinator_role(request)
    }

    fn is_fencing(&self) -> bool {
        self.state.operator.fencing == Fencing::InProgress
    }

    /// Takes a step of the protocol model; `None`, with nothing changed, if it must wait.
    pub(super) fn step(&mut self, step: &Action) -> Option<()> {
        let serves_deleted = self
            .lookup(PartitionIndex(0))
            .is_some_and(|it| it.shard == self.shard && self.state.is_set_aside(it));
        if serves_deleted {
            self.state.swap_topics();
        }
        self.state.world.seal();
        let taken = self
            .system
            .take_with_cell(&self.state.world, step)
            .map(|(next, cell)| {
                (self.observer)(&self.state.world, step, cell);
                self.state.world = next;
            });
        if serves_deleted {
            self.state.swap_topics();
        }
        taken
    }

    fn try_deliver(&mut self, message: Message) -> Option<()> {
        self.state.world.network.push(message);
        let taken = self.step(&delivery(message));
        if taken.is_none() {
            self.state.world.network.pop();
        }
        taken
    }

    pub(super) fn deliver(&mut self, message: Message) {
        self.try_deliver(message)
            .expect("responses, appends and markers never wait");
    }

    /// Handles a message of the other shard; `None` if it blocks the stream.
    pub(super) fn receive(&mut self, mut envelope: Envelope) -> Option<()> {
        match envelope.message {
            Message::VerifyPartition(_) if self.rules.hold_verifications => {
                self.own().held.push(envelope)
            }
            Message::VerifyPartition(_) => self.verify(&mut envelope)?,
            Message::VerifyResponse { error, .. } => self.verified(envelope.token?, error),
            Message::WriteTxnMarkers(marker) => self.write_marker(marker, envelope.created),
            // The partition has seen later transactions, which a recovered coordinator has lost.
            Message::WriteTxnMarkersResponse(mut response)
                if self.is_fencing() && self.rules.skip_fenced_markers =>
            {
                response.error = ErrorCode::None;
                self.deliver(Message::WriteTxnMarkersResponse(response));
            }
            message => self.deliver(message),
        }
        Some(())
    }

    /// Runs all consequences of an input.
    pub(super) fn finish(&mut self) {
        self.run(None);
        for mut request in take(&mut self.own().held) {
            if self.verify(&mut request).is_none() {
                self.own().held.push(request);
            }
        }
        if self.own().committed.is_none() && !self.state.operator.online.is_holding(self.shard) {
            self.commit();
        }
    }

    /// Runs the state machines until they rest. `token` is that of the verification that the coordinator is handling.
    fn run(&mut self, token: Option<Token>) {
        use Action::{CommitRecord, LearnElected, Load, Materialise, SendMarker};
        loop {
            let network = &mut self.state.world.network;
            if let Some(at) = network.iter().position(|it| !it.is_from_producer()) {
                let message = network.remove(at);
                self.route(message, token);
                continue;
            }
            let mut steps = Vec::new();
            self.system.candidates(&self.state.world, &mut steps);
            steps.retain(|it| {
                matches!(
                    it,
                    CommitRecord | LearnElected(_) | Load(_) | Materialise | SendMarker(..)
                )
            });
            if !steps.iter().any(|it| self.step(it).is_some()) {
                return;
            }
        }
    }

    fn route(&mut self, message: Message, token: Option<Token>) {
        let rules = self.rules;
        match message {
            Message::VerifyPartition(request) => {
                self.request_verification(message, request.partition)
            }
            Message::VerifyResponse { error, .. } => {
                let is_gated = match error {
                    ErrorCode::None => rules.gate_verifications,
                    _ => rules.gate_rejections,
                };
                match token.filter(|it| it.shard == self.shard) {
                    Some(local) => self.verified(local, error),
                    None => self.send(
                        Envelope {
                            token,
                            ..message.into()
                        },
                        is_gated,
                    ),
                }
            }
            Message::WriteTxnMarkers(marker) => match self.lookup(marker.partition) {
                None => self.fail_marker(marker, ErrorCode::UnknownTopicOrPartition),
                Some(it) if it.shard == self.shard => self.deliver(message),
                Some(Assignment { created, .. }) => self.send(
                    Envelope {
                        created,
                        ..message.into()
                    },
                    rules.gate_markers,
                ),
            },
            Message::WriteTxnMarkersResponse(_) if self.shard != COORDINATOR => {
                self.send(message.into(), rules.gate_marker_responses)
            }
            _ if message.is_response_to_producer() => self.own().gate.push(message.into()),
            _ => self.deliver(message),
        }
    }

    /// A message gets its sequence number when it leaves the gate.
    fn send(&mut self, envelope: Envelope, is_gated: bool) {
        match is_gated {
            true => self.own().gate.push(envelope),
            false => self.state.shards[1 - self.shard].stream.push(envelope),
        }
    }

    /// The request does not wait for a commit, because it reveals only what a client has sent.
    fn request_verification(&mut self, message: Message, partition: PartitionIndex) {
        let Assignment { created, shard, .. } =
            self.lookup(partition).expect("a partition of this shard");
        let own = self.own();
        let token = Some(Token {
            shard,
            term: own.term,
            number: own.next_token,
        });
        let request = Envelope {
            message,
            created,
            token,
            is_resolved: false,
        };
        own.next_token += 1;
        own.verifying.push(request);
        match shard {
            COORDINATOR => own.held.push(request),
            _ => self.send(request, false),
        }
    }

    /// `None` if the request must wait. A topic ID does not show whether its topic is new or deleted, so it waits in both cases.
    fn verify(&mut self, request: &mut Envelope) -> Option<()> {
        if let Message::VerifyPartition(it) = request.message {
            let known = self.lookup(it.partition);
            request.is_resolved |= known.is_some_and(|it| it.created == request.created);
        }
        if self.rules.verification_awaits_metadata && !request.is_resolved
            || self.holds(&request.message)
        {
            return None;
        }
        self.try_deliver(request.message)?;
        self.run(request.token);
        Some(())
    }

    /// Resumes the write that waits for this verification, if there still is one.
    pub(super) fn verified(&mut self, token: Token, error: ErrorCode) {
        if self.rules.check_term && token.term != self.own().term {
            return;
        }
        let has_token = |it: &mut Envelope| it.token.is_some_and(|it| it.number == token.number);
        let request = self.own().verifying.extract_if(.., has_token).next();
        if let Some(Message::VerifyPartition(request)) = request.map(|it| it.message) {
            self.deliver(Message::VerifyResponse {
                partition: request.partition,
                identity: request.identity,
                sequence: request.sequence,
                error,
                coordinator_epoch: Default::default(),
            });
        }
    }

    /// A shard that does not have the partition yet has none of its records, so it need not wait for newer metadata.
    fn write_marker(&mut self, mut marker: WriteTxnMarkers, created: Position) {
        match self.lookup(marker.partition) {
            Some(it) if it.created == created => {
                if self.rules.check_restored_epoch && self.meets_earlier_transaction(it, &marker) {
                    marker.result = TransactionResult::Abort;
                }
                self.deliver(Message::WriteTxnMarkers(marker))
            }
            Some(_) | None => self.fail_marker(marker, ErrorCode::None),
        }
    }

    /// Whether a backup has brought back an open transaction that had ended before the marker's own.
    fn meets_earlier_transaction(&self, at: Assignment, marker: &WriteTxnMarkers) -> bool {
        let bump = i16::from(marker.version == TransactionVersion::Tv2);
        let producer = self
            .state
            .partition(at)
            .producer(marker.identity.producer_id);
        self.state.operator.fencing != Fencing::Unneeded
            && producer.is_some_and(|entry| {
                entry.open.is_some() && entry.epoch.0 < marker.identity.producer_epoch.0 - bump
            })
    }

    /// Gives the coordinator this result for a marker that was not written.
    pub(super) fn fail_marker(&mut self, marker: WriteTxnMarkers, error: ErrorCode) {
        let response = MarkerResponse {
            broker: marker.broker,
            coordinator_epoch: marker.coordinator_epoch,
            transactional_id: marker.transactional_id,
            round: marker.round,
            partition: marker.partition,
            error,
        };
        self.route(Message::WriteTxnMarkersResponse(response), None);
    }

    /// Commits the journal, and sends what waited for that.
    pub(super) fn commit(&mut self) {
        self.state.commit(self.placement, self.shard);
        for envelope in take(&mut self.own().gate) {
            match envelope.message.is_response_to_producer() {
                true => self.respond_to_producer(envelope.message),
                false => self.send(envelope, false),
            }
        }
    }

    /// A recreated topic has no producer state, so S7 allows the error that expired state causes.
    fn respond_to_producer(&mut self, response: Message) {
        let violated = self.state.world.ghost_violated;
        self.deliver(response);
        if let Message::ProduceResponse {
            partition: PartitionIndex(0),
            error: ErrorCode::OutOfOrderSequenceNumber,
            ..
        } = response
            && self.state.controller == Position::Recreated
        {
            self.state.world.ghost_violated = violated;
        }
    }

    /// Starts a new term from `journal`. The old leader's clients are disconnected, and retry.
    pub(super) fn elect(&mut self, journal: &Committed) {
        self.state.operator.online.interrupt(self.shard, self.rules);
        let mut unsent = Out::default();
        unsent
            .messages
            .extend(self.own().gate.iter().map(|it| it.message));
        for it in self.placement.of(self.shard) {
            self.state.partition_mut(it).restart(&mut unsent);
        }
        self.state.load(self.placement, self.shard, journal);
        for response in unsent.messages.into_iter().filter_map(disconnected) {
            self.deliver(response);
        }
    }

    pub(super) fn copy_metadata(&mut self) {
        let deleted = self
            .lookup(PartitionIndex(0))
            .filter(|it| it.shard == self.shard);
        self.own().metadata = self.state.controller;
        if let Some(deleted) = deleted {
            let mut failed = Out::default();
            self.state.partition_mut(deleted).delete(&mut failed);
            self.state.world.network.extend(failed.messages);
            let is_of_deleted = |it: &Envelope| matches!(it.message, Message::VerifyPartition(it) if it.partition == deleted.partition);
            self.own().verifying.retain(|it| !is_of_deleted(it));
        }
    }
}

/// The retriable error that stands for the loss of a response to a producer.
fn disconnected(mut response: Message) -> Option<Message> {
    match &mut response {
        Message::CoordinatorResponse(it) => {
            (it.error, it.identity) = (ErrorCode::NotCoordinator, None)
        }
        Message::ProduceResponse { error, .. } => *error = ErrorCode::NotLeaderOrFollower,
        Message::TxnOffsetCommitResponse { error, .. }
        | Message::OffsetFetchResponse { error, .. } => *error = ErrorCode::NotCoordinator,
        _ => return None,
    }
    Some(response)
}
