//! The shards model and real shard leaders, side by side on one path.
//!
//! The model plays Raft, the network and the clock. The members, with their commit gates, streams, metadata copy and storage, are
//! production code. After every step, both sides must have released the same responses and have the same messages in flight.

mod layout;
mod network;

use fencepost_spec::system;
use fencepost_spec::system::Actors;
use std::mem::take;

use fencepost::partition::WriteTxnMarker;
use fencepost::types::RequestId;
use fencepost_broker::cluster::Timer;
use fencepost_broker::cluster::inspect::Content;
use fencepost_broker::node::ConnectionId;
use fencepost_broker::protocol::client::Encoder;
use fencepost_lockstep::map;
use fencepost_spec::actors::coordinator::TransactionState::{PrepareAbort, PrepareCommit};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{CoordinatorResponse, Correlation, Message, RequestKind};
use fencepost_spec::types::{PartitionIndex, Sequence};
use fencepost_spec_models::shards::{Action, Event, Shards, State};
use kafka_protocol::protocol::Request;
use stateright::Model;

use super::broker::text;
use super::call::{Decoder, Server};
use super::client::{Client, Response, same};
use super::compare;
use super::path::{Exclusion, Replayer, Step};
use super::settings::LogLayout;
use layout::{COORDINATOR, GROUP_COORDINATOR};
use network::Network;

const INVALID_ACKS: i16 = 2;

const DEADLINES: Exclusion = Exclusion::new(
    "deadlines",
    "the model has no clock, so the replay fires the broker's timer; its effect is compared, but not when it fires",
);
const HELD_REJECTIONS: Exclusion = Exclusion::new(
    "held-rejections",
    "the broker holds even a request that it will reject for 100 ms while markers are outstanding; the replay ends that wait",
);

/// What a request and its response have in common.
type Key = (Correlation, Option<(PartitionIndex, Sequence)>);

/// A client's request whose response has not been released.
struct Pending {
    key: Option<Key>,
    shard: usize,
    connection: ConnectionId,
    decode: Decoder<Response>,
}

pub(super) struct ShardsPath<'a> {
    model: &'a Shards,
    network: Network,
    client: Client,
    pending: Vec<Pending>,
    /// The responses at the coordinator's gate that the model only implies.
    implied: Vec<Message>,
    exclusion: Option<Exclusion>,
}

impl<'a> ShardsPath<'a> {
    /// Brings a new cluster to the model's initial state.
    pub(super) fn new(model: &'a Shards, seed: u64) -> Result<Self, String> {
        let initial = model.initial();
        let logs = LogLayout::of(seed);
        let mut path = Self {
            model,
            network: Network::new(&layout::config(model, logs, seed), logs)?,
            client: Client::default(),
            pending: Vec::new(),
            implied: Vec::new(),
            exclusion: None,
        };
        path.administer(&layout::create_topic(model, &initial))?;
        path.network.synchronize()?;
        path.client
            .rebalance(path.network.shard(GROUP_COORDINATOR), &initial.world)?;
        Ok(path)
    }

    /// The response waits for both shards, so only their metadata shows the result.
    fn administer(&mut self, request: &impl Request) -> Result<(), String> {
        let frame = Encoder("").encode(5, request).map_err(text)?;
        self.network.controller().send(frame).map(drop)
    }

    fn apply(
        &mut self,
        action: Action,
        shard: usize,
        step: &Step<'_, State>,
    ) -> Result<(), String> {
        match action {
            Action::Step(system::Action::Deliver { message, .. })
            | Action::ProduceToDeleted(message) => self.request(shard, &message),
            Action::Step(system::Action::Timeout(..)) => {
                self.fire(shard, Timer::Transactions, DEADLINES)
            }
            // A client's own step.
            Action::Step(_) => Ok(()),
            Action::Receive(_, overtaken) => {
                let message = self.network.streams[shard].remove(overtaken.into());
                self.network.deliver(shard, message)
            }
            Action::Shard(_, Event::Commit) => self.network.shard(shard).commit(),
            Action::Shard(_, Event::Elect) => self.network.elect(shard, false),
            Action::Shard(_, Event::ElectUpToDate) => self.network.elect(shard, true),
            Action::Shard(_, Event::CopyMetadata) => self.network.copy_metadata(shard),
            Action::Shard(_, Event::LoseMessage) => {
                self.network.streams[shard].remove(0);
                Ok(())
            }
            Action::Shard(_, Event::MarkerTimeout(partition)) => self.time_out(shard, partition, 0),
            Action::Shard(_, Event::VerificationTimeout(token)) => {
                let requests = step.before.verifying(shard).skip_while(|it| it.0 != token);
                let mut partitions = requests.filter_map(|(_, message)| match message {
                    Message::VerifyPartition(it) => Some(it.partition),
                    _ => None,
                });
                let partition = partitions.next().ok_or("no such verification")?;
                self.time_out(
                    shard,
                    partition,
                    partitions.filter(|it| *it == partition).count(),
                )
            }
            Action::DeleteTopic => self.administer(&layout::delete_topic()),
            Action::RecreateTopic => self.recreate_topic(step),
            other => Err(format!("{other} cannot be replayed")),
        }
    }

    fn recreate_topic(&mut self, step: &Step<'_, State>) -> Result<(), String> {
        for shard in [0, 1] {
            // A leader that has inherited the deletion acknowledges it with its first update, which is no step of the model.
            if step.before.commits_at_once(shard) {
                self.network.confirm_metadata(shard)?;
            }
        }
        let request = layout::create_topic(self.model, step.after);
        let frame = Encoder("").encode(5, &request).map_err(text)?;
        let controller = self.network.controller();
        let connection = controller.send(frame)?;
        controller.commit()?;
        // A creation waits for both shards to copy it, so only a rejection is returned at once.
        let is_rejected = controller.responses.iter().any(|it| it.0 == connection);
        same("the topic's name is reserved", false, is_rejected)
    }

    fn request(&mut self, shard: usize, request: &Message) -> Result<(), String> {
        let leader = self.network.shard(shard);
        let now = leader.clock.now;
        // A recreated topic accepts a first sequence number above 0 only in a retry, which the connections model checks. This model has
        // only the attempt that counts, so a rejected one precedes it.
        if let Message::Produce(batch) = request
            && batch.sequence != Sequence::FIRST
        {
            let (version, attempt) = self.client.produce(batch, now)?;
            let frame = Encoder("").encode(version, &attempt.with_acks(INVALID_ACKS));
            leader.respond_ungated(frame.map_err(text)?)?;
        }
        let call = self.client.encode(request, leader.random(), now)?;
        self.pending.push(Pending {
            key: key(request),
            shard,
            connection: leader.send(call.frame)?,
            decode: call.decode,
        });
        Ok(())
    }

    fn time_out(
        &mut self,
        shard: usize,
        partition: PartitionIndex,
        newer: usize,
    ) -> Result<(), String> {
        self.fire(
            shard,
            Timer::Request(layout::partition(self.model, partition), newer),
            DEADLINES,
        )
    }

    fn fire(&mut self, shard: usize, timer: Timer, exclusion: Exclusion) -> Result<(), String> {
        self.exclusion = Some(exclusion);
        let shard = self.network.shard(shard);
        match shard.leader().fire(timer.clone()) {
            true => shard.wake(),
            false => Err(format!("the broker has no timer {timer:?}")),
        }
    }

    /// At an election, the model's retriable errors stand for closed connections.
    fn compare_responses(
        &mut self,
        shard: usize,
        expected: &[Message],
        is_election: bool,
    ) -> Result<(), String> {
        let mut released = take(&mut self.network.shard(shard).responses);
        if is_election {
            // A node that leads again also closes the idle connections of clients that may be KafkaJS.
            let is_awaited = |connection| {
                let mut pending = self.pending.iter();
                pending.any(|it| (it.shard, it.connection) == (shard, connection))
            };
            released.retain(|(connection, frame)| frame.is_some() || is_awaited(*connection));
        }
        for response in expected {
            let is_its_request = |it: &mut Pending| (it.shard, it.key) == (shard, key(response));
            let request = self.pending.extract_if(.., is_its_request).next();
            let request = request.ok_or_else(|| format!("no request awaits {response:?}"))?;
            let found = released
                .extract_if(.., |it| it.0 == request.connection)
                .next();
            let (_, frame) =
                found.ok_or_else(|| format!("only the model releases {response:?}"))?;
            same("the connection is closed", is_election, frame.is_none())?;
            if let Some(frame) = frame
                && let Some(producer_id) = (request.decode)(frame)?.compare(response)?
            {
                self.client.adopt(producer_id)?;
            }
        }
        let others = self.network.shard(1 - shard).responses.len();
        same("further responses", 0, released.len() + others)
    }

    fn compare_streams(&mut self, model: &State) -> Result<(), String> {
        for (shard, what) in ["in flight to shard 0", "in flight to shard 1"]
            .into_iter()
            .enumerate()
        {
            self.network
                .interleave(shard, model.in_flight(shard).map(|it| it.1));
            let expected = model.in_flight(shard).map(|it| self.content(it.0));
            let found = self.network.streams[shard]
                .iter()
                .map(|it| it.content.clone());
            same(
                what,
                expected.collect::<Result<Vec<_>, _>>()?,
                found.collect(),
            )?;
        }
        Ok(())
    }

    fn content(&self, message: Message) -> Result<Content, String> {
        let index = |it| layout::partition(self.model, it).partition;
        Ok(match message {
            Message::VerifyPartition(it) => Content::Verify(
                vec![index(it.partition)],
                self.client.producer(it.identity)?,
                it.verify_only,
            ),
            Message::VerifyResponse { error, .. } => Content::VerifyResponse(vec![error.number()]),
            Message::WriteTxnMarkers(it) => {
                let producer = self.client.producer(it.identity)?;
                let marker = WriteTxnMarker {
                    request: RequestId(0),
                    producer_id: producer.producer_id,
                    producer_epoch: producer.producer_epoch,
                    result: map::result(it.result),
                    coordinator_epoch: map::coordinator_epoch(it.coordinator_epoch),
                    transaction_version: map::client_version(it.version),
                };
                Content::Marker(index(it.partition), marker)
            }
            Message::WriteTxnMarkersResponse(it) => Content::MarkerResponse(it.error.number()),
            other => return Err(format!("not a message between shards: {other:?}")),
        })
    }

    /// Compares what the leaders hold, committed or not.
    fn compare_states(&mut self, model: &State) -> Result<(), String> {
        for shard in [0, 1] {
            for partition in self.model.served(model, shard) {
                compare::whole_log(self.network.shard(shard), partition)?;
            }
        }
        compare::transactions(self.network.shard(COORDINATOR), &model.world)?;
        compare::offsets(self.network.shard(GROUP_COORDINATOR), &model.world)
    }

    /// If the model is stuck with messages in flight, the brokers must make no use of them either.
    fn compare_deadlock(&mut self, model: &State) -> Result<(), String> {
        if self.network.streams.iter().all(Vec::is_empty)
            || !self.model.next_states(model).is_empty()
        {
            return Ok(());
        }
        for shard in [0, 1] {
            for message in take(&mut self.network.streams[shard]) {
                self.network.deliver(shard, message)?;
            }
        }
        self.compare_states(model)
            .map_err(|it| format!("only the model's stream is blocked; {it}"))
    }
}

impl Replayer for ShardsPath<'_> {
    type State = State;
    type Action = Action;

    fn is_crash(action: &Action) -> bool {
        matches!(
            action,
            Action::Shard(_, Event::Elect | Event::ElectUpToDate)
        )
    }

    fn take(&mut self, action: Action, step: Step<'_, State>) -> Result<(), String> {
        let shard = self
            .model
            .shard_of(step.before, &action)
            .ok_or("the step is not enabled")?;
        let (mut responses, mut is_held) = (Vec::new(), false);
        self.model
            .take(step.before, &action, &mut |before, step, _| {
                if let system::Action::Deliver { message, .. } = step {
                    responses.extend(message.is_response_to_producer().then_some(*message));
                    is_held |= meets_markers(before, message);
                }
            });
        self.apply(action, shard, &step)?;
        if is_held {
            self.fire(shard, Timer::Hold, HELD_REJECTIONS)?;
        }
        if step.after.commits_at_once(shard) {
            self.network.shard(shard).commit()?;
        }
        self.network.route()?;
        self.implied.extend(implied_response(action, step.after));
        let empties_gate = step.after.commits_at_once(shard)
            || Self::is_crash(&action)
            || matches!(action, Action::Shard(_, Event::Commit));
        if shard == COORDINATOR && empties_gate {
            responses.splice(..0, take(&mut self.implied));
        }
        self.compare_responses(shard, &responses, Self::is_crash(&action))?;
        self.compare_streams(step.after)?;
        // An earlier path may have taken this election, but with another layout of the logs.
        if step.is_new || Self::is_crash(&action) {
            self.compare_states(step.after)?;
            self.compare_deadlock(step.after)?;
        }
        Ok(())
    }

    fn take_exclusion(&mut self) -> Option<Exclusion> {
        self.exclusion.take()
    }
}

/// An InitProducerId that aborts a transaction stays in the model's network, which stands for this response and a retry.
fn implied_response(action: Action, after: &State) -> Option<Message> {
    let Action::Step(system::Action::Deliver {
        message: message @ Message::InitProducerId(request),
        ..
    }) = action
    else {
        return None;
    };
    let response = Message::CoordinatorResponse(CoordinatorResponse {
        correlation: request.correlation,
        request: RequestKind::InitProducerId,
        error: ErrorCode::ConcurrentTransactions,
        identity: None,
        ongoing: None,
        coordinator_epoch: Default::default(),
    });
    after.world.network.contains(&message).then_some(response)
}

/// Whether this is a request to the coordinator while it awaits markers.
fn meets_markers(state: &Actors, message: &Message) -> bool {
    use Message::{AddOffsetsToTxn, AddPartitionsToTxn, EndTxn, InitProducerId, VerifyPartition};
    matches!(
        message,
        InitProducerId(_)
            | AddPartitionsToTxn(_)
            | AddOffsetsToTxn(_)
            | EndTxn(_)
            | VerifyPartition(_)
    ) && state.log.committed[0].is_some_and(|it| matches!(it.state, PrepareCommit | PrepareAbort))
}

fn key(message: &Message) -> Option<Key> {
    Some(match *message {
        Message::Produce(it) => (it.correlation, Some((it.partition, it.sequence))),
        Message::ProduceResponse {
            correlation,
            partition,
            sequence,
            ..
        } => (correlation, Some((partition, sequence))),
        Message::InitProducerId(it) => (it.correlation, None),
        Message::AddPartitionsToTxn(it) | Message::AddOffsetsToTxn(it) => (it.correlation, None),
        Message::EndTxn(it) => (it.correlation, None),
        Message::TxnOffsetCommit(it) => (it.correlation, None),
        Message::CoordinatorResponse(it) => (it.correlation, None),
        Message::OffsetFetch(correlation)
        | Message::OffsetFetchResponse { correlation, .. }
        | Message::TxnOffsetCommitResponse { correlation, .. } => (correlation, None),
        _ => return None,
    })
}
