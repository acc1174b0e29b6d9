//! The producer. It pipelines its batches, and retries each partition's in order.

use super::Connections;
use super::action::Action;
use super::catalogue::{Bumps, Client, Layout};
use super::request::{Api, Batch, Request, Response, record};
use super::state::{Connection, Delivery, Node, State};
use fencepost_spec::types::TransactionResult::{self, Abort, Commit};

impl Connections {
    /// The requests that the producer may send now.
    pub(super) fn sends(&self, state: &State, actions: &mut Vec<Action>) {
        let busy = Vec::from_iter(state.connections.iter().filter(|it| it.is_awaited()));
        match (state.producer.next, &busy[..]) {
            _ if state.is_finished => {}
            (Some(Api::Produce), _) => {
                for index in 0..self.batch_count(state.producer.transaction) {
                    self.sends_of_batch(state, index, actions);
                }
            }
            (Some(api), []) => self.sends_of(state, self.request(state, api, 0), actions),
            (None, []) => {
                for result in [Commit, Abort] {
                    self.sends_of(state, self.request(state, Api::EndTxn(result), 0), actions);
                }
            }
            // The transaction is open by then. An abort behind AddPartitionsToTxn can fail without any late request.
            (Some(Api::AddOffsetsToTxn), [connection])
                if self.scenario.client == Client::Pipelining =>
            {
                let abort = self.request(state, Api::EndTxn(Abort), 0);
                actions.push(Action::Send(connection.id, abort));
            }
            (Some(_) | None, [_, ..]) => {}
        }
    }

    fn sends_of_batch(&self, state: &State, index: usize, actions: &mut Vec<Action>) {
        let deliveries = &state.producer.deliveries;
        let request = self.request(state, Api::Produce, index);
        let mut earlier = self.earlier_batches(index);
        match deliveries[index] {
            // As in Java, it may go to a new leader while an earlier batch is still on its way to the old one.
            Delivery::Unsent => {
                let is_next = !deliveries[..index].contains(&Delivery::Unsent);
                if is_next && earlier.all(|it| deliveries[it] != Delivery::Failed) {
                    self.sends_of(state, request, actions);
                }
            }
            // A retry follows the earlier batches that are not acknowledged, on their connection.
            Delivery::Failed => {
                let ahead =
                    Vec::from_iter(earlier.filter(|it| deliveries[*it] != Delivery::Acknowledged));
                for id in self.usable_connections(state, Api::Produce) {
                    let in_flight = state
                        .index_of(id)
                        .map_or(&[][..], |it| &state.connections[it].in_flight);
                    let is_there = |batch: &usize| {
                        in_flight.contains(&self.request(state, Api::Produce, *batch))
                    };
                    if ahead.iter().all(is_there) {
                        actions.push(Action::Send(id, request));
                    }
                }
            }
            Delivery::InFlight | Delivery::Acknowledged => {}
        }
    }

    fn sends_of(&self, state: &State, request: Request, actions: &mut Vec<Action>) {
        let ids = self.usable_connections(state, request.api);
        actions.extend(ids.into_iter().map(|id| Action::Send(id, request)));
    }

    /// The producer's next request of this API. `batch` is the index of the batch in a Produce.
    pub fn request(&self, state: &State, api: Api, batch: usize) -> Request {
        let producer = &state.producer;
        let mut request = Request {
            api,
            epoch: producer.epoch,
            transaction: producer.transaction,
            batch: Batch::default(),
        };
        if api == Api::Produce {
            let partition = self.scenario.batches[batch];
            request.batch = Batch {
                index: batch as u8,
                partition,
                sequence: producer.first_sequences[usize::from(partition)]
                    + self.earlier_batches(batch).count() as u8,
            };
        }
        request
    }

    fn batch_count(&self, transaction: u8) -> usize {
        let omitted = if self.scenario.shrinks {
            transaction
        } else {
            0
        };
        self.scenario.batches.len() - usize::from(omitted)
    }

    /// The batches of a transaction that precede this one in its partition.
    fn earlier_batches(&self, index: usize) -> impl Iterator<Item = usize> + use<> {
        let batches = self.scenario.batches;
        (0..index).filter(move |earlier| batches[*earlier] == batches[index])
    }

    /// The producer may take any connection of the request's pool, or open one if the pool is not full.
    fn usable_connections(&self, state: &State, api: Api) -> Vec<u8> {
        let (node, pool) = self.route(state, api);
        let is_pooled = |it: &&Connection| it.node == node && it.pool == Some(pool);
        let mut ids = Vec::from_iter(state.connections.iter().filter(is_pooled).map(|it| it.id));
        if ids.len() < usize::from(self.scenario.pool_size) {
            ids.extend((0..u8::MAX).find(|id| state.index_of(*id).is_none()));
        }
        ids
    }

    fn route(&self, state: &State, api: Api) -> (Node, u8) {
        let shard = if api.is_write() {
            self.scenario.shards - 1
        } else {
            0
        };
        let pool = match self.scenario.layout {
            Layout::Shared => 0,
            Layout::SeparateWrites => u8::from(api.is_write()),
            Layout::SeparateCommits => u8::from(api == Api::EndTxn(Commit)),
        };
        let replica = state.producer.leaders[shard];
        (Node { shard, replica }, pool)
    }

    pub(super) fn send(&self, state: &mut State, id: u8, request: Request) {
        let (node, pool) = self.route(state, request.api);
        match state.index_of(id) {
            Some(index) => state.connections[index].in_flight.push(request),
            None => state.connections.push(Connection {
                id,
                node,
                in_flight: vec![request],
                pool: Some(pool),
                ..Connection::default()
            }),
        }
        let producer = &mut state.producer;
        if producer.next.replace(request.api) != Some(request.api) {
            producer.retries = Default::default();
        }
        if request.api == Api::Produce {
            producer.deliveries[usize::from(request.batch.index)] = Delivery::InFlight;
        }
        if request.api == Api::EndTxn(Commit) {
            producer.requested |= 1 << request.transaction;
        }
    }

    /// The producer handles a response from this node.
    pub(super) fn handle(
        &self,
        state: &mut State,
        node: Node,
        request: Request,
        response: Response,
    ) {
        // The producer has moved on, for example to an abort that it has sent behind this request.
        if state.producer.next != Some(request.api) {
            return;
        }
        let index = usize::from(request.batch.index);
        let deliveries = state.producer.deliveries;
        let is_oldest = self
            .earlier_batches(index)
            .all(|it| deliveries[it] == Delivery::Acknowledged);
        match response {
            Response::Ok => return self.succeed(state, request),
            Response::Fatal => return state.producer.is_rejected = true,
            Response::OutOfOrder | Response::ReusedSequence if is_oldest => {
                state.producer.needs_bump = true;
                return begin_abort(state);
            }
            Response::Retired | Response::NotFirstBatch if is_oldest => {
                state.producer.retries[index] += 1
            }
            Response::NotLeader => find_leader(state, node.shard),
            Response::Unavailable
            | Response::Retired
            | Response::NotFirstBatch
            | Response::OutOfOrder
            | Response::ReusedSequence => {}
        }
        prepare_retry(state, request);
    }

    fn succeed(&self, state: &mut State, request: Request) {
        let producer = &mut state.producer;
        let next = match request.api {
            Api::InitProducerId => {
                producer.epoch = state.log.epoch;
                Some(Api::AddPartitionsToTxn)
            }
            Api::AddPartitionsToTxn => Some(Api::Produce),
            Api::Produce => {
                // librdkafka takes an acknowledgement as proof that the partition has the earlier batches too.
                let index = usize::from(request.batch.index);
                for batch in self.earlier_batches(index).chain([index]) {
                    producer.deliveries[batch] = Delivery::Acknowledged;
                    producer.retries[batch] = 0;
                }
                let deliveries = &producer.deliveries[..self.batch_count(producer.transaction)];
                if deliveries.iter().any(|it| *it != Delivery::Acknowledged) {
                    return;
                }
                Some(Api::AddOffsetsToTxn)
            }
            Api::AddOffsetsToTxn => Some(Api::TxnOffsetCommit),
            Api::TxnOffsetCommit => None,
            Api::EndTxn(result) => {
                self.end_transaction(state, result);
                Some(Api::AddPartitionsToTxn)
            }
        };
        state.producer.next = next;
        state.producer.retries = Default::default();
    }

    fn end_transaction(&self, state: &mut State, result: TransactionResult) {
        let writes_elsewhere =
            self.route(state, Api::Produce) != self.route(state, Api::EndTxn(Abort));
        let producer = &mut state.producer;
        let deliveries = std::mem::take(&mut producer.deliveries);
        let batches = &self.scenario.batches[..self.batch_count(producer.transaction)];
        for (index, partition) in batches.iter().enumerate() {
            let has_used_sequence = match deliveries[index] {
                Delivery::Unsent => false,
                Delivery::InFlight | Delivery::Failed => {
                    self.scenario.client != Client::ReusingSequences
                }
                Delivery::Acknowledged => true,
            };
            producer.first_sequences[usize::from(*partition)] += u8::from(has_used_sequence);
            if result == Commit {
                producer.acknowledged_records |= record(producer.transaction, index as u8);
            }
        }
        if result == Commit {
            producer.acknowledged |= 1 << producer.transaction;
        }
        producer.ghost_write_may_be_retired = result == Abort && writes_elsewhere;
        producer.transaction += 1;
        state.is_finished = producer.transaction == self.scenario.transactions;
        if std::mem::take(&mut producer.needs_bump) || self.scenario.bumps == Bumps::Always {
            state.log.bump_epoch();
            producer.epoch = state.log.epoch;
            producer.first_sequences = Default::default();
        }
    }

    /// Whether the producer may give up the writes on this connection. It waits for those on any other.
    pub(super) fn may_abandon(&self, state: &State, connection: &Connection) -> bool {
        let api = connection.in_flight[0].api;
        let is_last = state
            .connections
            .iter()
            .filter(|it| it.is_awaited())
            .count()
            == 1;
        match self.scenario.client {
            Client::ReusingSequences => is_last && api == Api::Produce,
            Client::Java | Client::Pipelining | Client::WithoutRetries => is_last && api.is_write(),
        }
    }

    pub(super) fn abandon(&self, state: &mut State, index: usize) {
        self.leave(state, index);
        state.producer.needs_bump |= self.scenario.bumps == Bumps::AfterAbandonedWrite;
        begin_abort(state);
    }

    /// The broker does not learn of this until the requests in flight have arrived.
    pub(super) fn leave(&self, state: &mut State, index: usize) {
        state.connections[index].pool = None;
        for request in state.connections[index].in_flight.clone() {
            prepare_retry(state, request);
        }
        // If the request arrives before its retry, it retires the whole pool.
        state.producer.ghost_allowed_retries += self.scenario.pool_size;
        find_leader(state, state.connections[index].node.shard);
    }
}

/// Closes a node's connections. The producer will retry what it had sent on them.
pub(super) fn close_connections(state: &mut State, node: Node) {
    let closed = Vec::from_iter(state.connections.extract_if(.., |it| it.node == node));
    for connection in closed.into_iter().filter(Connection::is_awaited) {
        for request in connection.in_flight {
            prepare_retry(state, request);
        }
    }
}

fn prepare_retry(state: &mut State, request: Request) {
    let delivery = &mut state.producer.deliveries[usize::from(request.batch.index)];
    if request.api == Api::Produce && *delivery == Delivery::InFlight {
        *delivery = Delivery::Failed;
    }
}

fn begin_abort(state: &mut State) {
    state.producer.next = Some(Api::EndTxn(Abort));
    state.producer.retries = Default::default();
}

fn find_leader(state: &mut State, shard: usize) {
    state.producer.leaders[shard] = state.shards[shard].leader;
}
