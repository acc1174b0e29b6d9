//! The connections model and real cluster members, side by side on one path.
//!
//! The model plays the producer, the network and Raft. Each request is encoded at a random TV1 version, and reaches its member on
//! the connection that the model names. Routing, the handlers, the fence, the state machines and storage are production code.

mod cluster;
mod kind;
mod logs;
mod outage;

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::time::Duration;

use fencepost_lockstep::map::GROUP;
use fencepost_spec::types::TransactionResult::Abort;
use fencepost_spec_models::connections::{
    Action, Api, Connections, Node, Request, Response, State,
};
use fencepost_storage::Random;
use kafka_protocol::ResponseError;
use stateright::Model;

use super::broker::DATA_TOPIC;
use super::call::{any_of, any_version};
use super::client::same;
use super::path::{Exclusion, Replayer, Step};
use super::request::{BUMP_VERSION, ClientRequest, Element, NO_PRODUCER, tv1_versions};
use super::shard::Role;
use super::software::Software;
use cluster::{COORDINATOR, Cluster, Link};
pub(super) use kind::kind;
use outage::{Outage, redirect};

const TRANSACTIONAL_ID: &str = "replay";

/// The default `producer.id.expiration.ms`. The fence remembers a producer for just as long, inclusive, and no other step of a
/// scenario with evictions takes time. So the partitions forget the producer and the fence does not, as in the model.
const PRODUCER_EXPIRATION: Duration = Duration::from_hours(24);

/// Every error that the model calls fatal. The API and its version decide among them.
const FATAL: [ResponseError; 4] = [
    ResponseError::InvalidTxnState,
    ResponseError::TransactionAbortable,
    ResponseError::ProducerFenced,
    ResponseError::InvalidProducerEpoch,
];

const SUPERSEDED_EPOCH: Exclusion = Exclusion::new(
    "superseded-epoch",
    "the model's fence rejects a late request of an earlier epoch, which the broker leaves to its coordinator; the replay expects that fatal error",
);
const OTHER_OFFSET: Exclusion = Exclusion::new(
    "other-offset",
    "the model takes any TxnOffsetCommit for the retry of a rejected one, and the broker only one with the same offsets; the replay sends that retry first",
);
const BEHIND_VERIFIED: Exclusion = Exclusion::new(
    "behind-verified-batch",
    "a batch behind a deferred first one may get OUT_OF_ORDER_SEQUENCE_NUMBER from KIP-890's check, which the model lacks; its client retries either error",
);

/// One of the model's connections.
struct Open {
    node: Node,
    link: Link,
    /// The last TxnOffsetCommit that the fence has rejected on it.
    rejected_commit: Option<Request>,
}

/// What the broker has done with a request.
struct Reaction {
    request: ClientRequest,
    code: i16,
    is_fenced: bool,
}

pub(super) struct ConnectionsPath<'a> {
    model: &'a Connections,
    cluster: Cluster,
    software: Software,
    producer_id: i64,
    /// By their IDs in the model.
    connections: BTreeMap<u8, Open>,
    random: Random,
    exclusion: Option<Exclusion>,
}

impl<'a> ConnectionsPath<'a> {
    /// Brings a new cluster to the model's initial state, in which the transactional ID has epoch 0.
    pub(super) fn new(model: &'a Connections, seed: u64) -> Result<Self, String> {
        let (scenario, mut random) = (&model.scenario, Random::new(seed));
        let mut candidates = Software::ALL.to_vec();
        // The broker defers its first batch after an abort too. This model lacks that clause, as its producer reuses no written sequence.
        candidates.retain(|it| *it != Software::Librdkafka1);
        // Only an election treats a client without retries differently.
        if scenario.has_elections() {
            candidates.retain(|it| (*it != Software::KafkaJs) == scenario.client_retries());
        }
        let mut path = Self {
            model,
            cluster: Cluster::new(scenario, &mut random)?,
            software: any_of(&mut random, &candidates),
            producer_id: NO_PRODUCER.0,
            connections: BTreeMap::new(),
            random,
            exclusion: None,
        };
        path.begin_epoch(0)?;
        path.open_connections(&model.init_states().remove(0))?;
        Ok(path)
    }

    /// The model's producer gets a new epoch without a request, so this one has a connection of its own.
    fn begin_epoch(&mut self, epoch: u8) -> Result<(), String> {
        let current = (self.producer_id, i16::from(epoch) - 1);
        let mut request = ClientRequest::new(Api::InitProducerId, TRANSACTIONAL_ID, current, GROUP);
        request.version = any_version(&mut self.random, BUMP_VERSION..=request.version);
        let response = self.cluster.call_once(request.encode()?)?;
        let (id, issued) = response.producer.unwrap_or(NO_PRODUCER);
        self.producer_id = id;
        same(
            "InitProducerId error and epoch",
            (vec![0], epoch.into()),
            (response.codes, issued),
        )
    }

    /// Opens the connections that are new in the model.
    fn open_connections(&mut self, state: &State) -> Result<(), String> {
        for connection in &state.connections {
            if self.connections.contains_key(&connection.id) {
                continue;
            }
            let node = connection.node;
            let link = self.cluster.open(node.shard, role(state, node))?;
            self.cluster.exchange(link, self.software.introduction()?)?;
            let open = Open {
                node,
                link,
                rejected_commit: None,
            };
            self.connections.insert(connection.id, open);
        }
        Ok(())
    }

    /// Removes the connections that the model no longer has.
    fn take_ended(&mut self, state: &State) -> Vec<Link> {
        let ended = self
            .connections
            .extract_if(.., |id, _| state.index_of(*id).is_none());
        ended.map(|(_, open)| open.link).collect()
    }

    fn client_request(&mut self, request: Request) -> ClientRequest {
        let producer = (self.producer_id, request.epoch.into());
        let mut sent = ClientRequest::new(request.api, TRANSACTIONAL_ID, producer, GROUP);
        sent.version = any_version(&mut self.random, tv1_versions(request.api));
        let element =
            |partition: u8, number: u8| Element::new(DATA_TOPIC, partition.into(), number.into());
        match request.api {
            Api::InitProducerId => sent.producer = NO_PRODUCER,
            Api::AddPartitionsToTxn => {
                let partitions = BTreeSet::from_iter(self.model.scenario.batches);
                sent.elements
                    .extend(partitions.into_iter().map(|it| element(*it, 0)));
                if self.random.chance(50) {
                    sent.elements.reverse();
                }
            }
            Api::Produce => sent.elements.push(Element {
                value: logs::value(request.record()),
                ..element(request.batch.partition, request.batch.sequence)
            }),
            Api::TxnOffsetCommit => sent.elements.push(element(0, request.transaction + 1)),
            Api::AddOffsetsToTxn | Api::EndTxn(_) => {}
        }
        sent
    }

    fn send(&mut self, id: u8, request: Request) -> Result<Reaction, String> {
        let (link, sent) = (self.connections[&id].link, self.client_request(request));
        let fenced = |cluster: &mut Cluster| cluster.shards[link.shard].leader().fenced_requests();
        let (call, before) = (sent.encode()?, fenced(&mut self.cluster));
        let mut codes = (call.decode)(self.cluster.exchange(link, call.frame)?)?.codes;
        same(
            "error codes in the response",
            sent.elements.len().max(1),
            codes.len(),
        )?;
        codes.dedup();
        let [code] = codes[..] else {
            return Err(format!("the partitions get different errors: {codes:?}"));
        };
        Ok(Reaction {
            request: sent,
            code,
            is_fenced: fenced(&mut self.cluster) > before,
        })
    }

    fn receive(&mut self, state: &State, id: u8, request: Request) -> Result<(), String> {
        let index = state.index_of(id).ok_or("no such connection")?;
        let connection = &state.connections[index];
        let has_coordinator = connection.node.shard == COORDINATOR;
        let mut expected = self.model.response(state, index);
        if expected == Response::Retired
            && has_coordinator
            && request.epoch < state.log.epoch
            && request.api != Api::InitProducerId
        {
            self.exclusion = Some(SUPERSEDED_EPOCH);
            expected = Response::Fatal;
        }
        if let Some(rejected) = self.connections[&id].rejected_commit
            && rejected != request
            && rejected.epoch == request.epoch
            && request.api == Api::TxnOffsetCommit
            && connection.rejected().any(|it| it == request.fingerprint())
            && self.model.retires(state, index, request.api)
        {
            self.exclusion = Some(OTHER_OFFSET);
            self.send(id, rejected)?;
        }
        let reaction = self.send(id, request)?;
        if reaction.is_fenced && request.api == Api::TxnOffsetCommit {
            self.connections
                .entry(id)
                .and_modify(|it| it.rejected_commit = Some(request));
        }
        let lowest = state.lowest_sequence(connection.node, request);
        if expected == Response::NotFirstBatch
            && lowest.is_some_and(|lowest| lowest < request.batch.sequence)
            && reaction.code == ResponseError::OutOfOrderSequenceNumber.code()
        {
            self.exclusion = Some(BEHIND_VERIFIED);
            expected = Response::OutOfOrder;
        }
        let codes = self.codes(expected, &reaction.request, has_coordinator);
        self.compare(expected, &codes, &reaction)
    }

    /// The error codes that stand for one of the model's responses.
    fn codes(
        &self,
        response: Response,
        request: &ClientRequest,
        has_coordinator: bool,
    ) -> Vec<i16> {
        let error = match response {
            Response::Ok if request.api == Api::EndTxn(Abort) => {
                return vec![self.software.abort_code()];
            }
            Response::Ok => return vec![0],
            Response::Fatal => return FATAL.map(|error| error.code()).to_vec(),
            Response::NotLeader | Response::Unavailable => redirect(request.api),
            Response::Retired => self.software.fence_error(request, has_coordinator),
            Response::NotFirstBatch => ResponseError::NotEnoughReplicas,
            Response::OutOfOrder => ResponseError::OutOfOrderSequenceNumber,
            Response::ReusedSequence => ResponseError::UnknownProducerId,
        };
        vec![error.code()]
    }

    fn compare(
        &self,
        expected: Response,
        codes: &[i16],
        reaction: &Reaction,
    ) -> Result<(), String> {
        if codes.contains(&reaction.code) && reaction.is_fenced == (expected == Response::Retired) {
            return Ok(());
        }
        Err(format!(
            "response to version {} from {:?}: model {expected:?}, broker {:?}{}",
            reaction.request.version,
            self.software,
            ResponseError::try_from_code(reaction.code).map_or(Ok(()), Err),
            if reaction.is_fenced {
                " from the fence"
            } else {
                ""
            },
        ))
    }

    fn reject(&mut self, state: &State, id: u8, request: Request) -> Result<(), String> {
        let Open { node, link, .. } = self.connections[&id];
        // A follower needs no outage to reject a request.
        if link.role == Role::Follower {
            let reaction = self.send(id, request)?;
            return self.compare(
                Response::Unavailable,
                &[redirect(request.api).code()],
                &reaction,
            );
        }
        let outage = any_of(&mut self.random, &Outage::rejecting(state, node, request));
        outage.begin(&mut self.cluster.shards[node.shard])?;
        let reaction = self.send(id, request)?;
        outage.end(&mut self.cluster.shards[node.shard])?;
        self.cluster.settle()?;
        self.compare(
            Response::Unavailable,
            &[outage.error(request.api).code()],
            &reaction,
        )
        .map_err(|difference| format!("{difference}, during {outage:?}"))
    }

    fn elect(&mut self, node: Node, after: &State) -> Result<(), String> {
        self.cluster.shards[node.shard].fail_over()?;
        self.cluster.send_heartbeats()?;
        for open in self.connections.values_mut() {
            open.link.role = role(after, open.node);
        }
        let ended = self
            .take_ended(after)
            .into_iter()
            .map(|link| (link.connection, None));
        let closed = take(&mut self.cluster.shards[node.shard].responses);
        same(
            "closed connections",
            BTreeSet::from_iter(ended),
            BTreeSet::from_iter(closed),
        )
    }

    fn compare_logs(&mut self, state: &State) -> Result<(), String> {
        let (log, batches) = (&state.log, self.model.scenario.batches);
        logs::compare_records(self.cluster.data_shard(), log, batches)?;
        logs::compare_offsets(self.cluster.data_shard(), log)?;
        logs::compare_transaction(&mut self.cluster.shards[COORDINATOR], log, TRANSACTIONAL_ID)
    }
}

impl Replayer for ConnectionsPath<'_> {
    type State = State;
    type Action = Action;

    fn is_crash(action: &Action) -> bool {
        matches!(action, Action::Elect(_) | Action::Restart(_))
    }

    fn take(&mut self, action: Action, step: Step<'_, State>) -> Result<(), String> {
        let Step { before, after, .. } = step;
        match action {
            Action::Send(..) => return self.open_connections(after),
            // The broker sees neither until the requests in flight have arrived.
            Action::TimeOut(_) | Action::Abandon(_) => return Ok(()),
            Action::Receive(id, request) => {
                self.receive(before, id, request)?;
                if after.log.epoch > before.log.epoch && request.api != Api::InitProducerId {
                    self.begin_epoch(after.log.epoch)?;
                }
                for link in self.take_ended(after) {
                    self.cluster.close(link)?;
                }
            }
            Action::Reject(id, request) => self.reject(before, id, request)?,
            Action::Elect(node) => self.elect(node, after)?,
            Action::Restart(node) => {
                // They end with the process.
                self.take_ended(after);
                self.cluster.shards[node.shard].restart()?;
                self.cluster.send_heartbeats()?;
            }
            Action::Evict => self.cluster.pass(PRODUCER_EXPIRATION)?,
        }
        // An earlier path may have taken this election, but with another layout of the logs.
        if step.is_new || Self::is_crash(&action) {
            self.compare_logs(after)?;
        }
        Ok(())
    }

    fn take_exclusion(&mut self) -> Option<Exclusion> {
        self.exclusion.take()
    }
}

fn role(state: &State, node: Node) -> Role {
    if node == state.leader(node.shard) {
        return Role::Leader;
    }
    Role::Follower
}
