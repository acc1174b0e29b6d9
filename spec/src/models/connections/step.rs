//! The producer, the network and the faults.

use super::Connections;
use super::action::Action;
use super::catalogue::{Bumps, Client, Layout};
use super::request::{Api, Class, Request};
use super::state::{Connection, Node, State};
use crate::protocol::types::TransactionResult::{Abort, Commit};

impl Connections {
    pub(super) fn enabled(&self, state: &State, actions: &mut Vec<Action>) {
        if state.violated() != 0 {
            return;
        }
        let mut is_waiting = false;
        for connection in &state.connections {
            let Some(request) = connection.in_flight else {
                continue;
            };
            actions.push(Action::Receive(connection.id, request));
            if connection.pool.is_none() {
                continue;
            }
            is_waiting = true;
            // The transaction is open by then. An abort behind AddPartitionsToTxn can fail without any late request.
            if self.scenario.client == Client::Pipelining
                && request.api == Api::AddOffsetsToTxn
                && connection.queued.is_none()
            {
                let api = Api::EndTxn(Abort);
                actions.push(Action::Send(connection.id, Request { api, ..request }));
            }
            if state.faults.timeouts > 0 {
                actions.push(Action::TimeOut(connection.id));
            }
            if state.faults.abandoned_writes > 0 && self.may_abandon(request.api) {
                actions.push(Action::Abandon(connection.id));
            }
        }
        if !is_waiting && !state.is_finished {
            match state.producer.next {
                Some(api) => self.sends(state, api, actions),
                None => {
                    self.sends(state, Api::EndTxn(Commit), actions);
                    self.sends(state, Api::EndTxn(Abort), actions);
                }
            }
        }
        for shard in 0..self.scenario.shards {
            let leader = state.leader(shard);
            if state.faults.elections > 0 {
                let replica = 1 - leader.replica;
                actions.push(Action::Elect(Node { shard, replica }));
            }
            if state.faults.restarts > 0 {
                actions.push(Action::Restart(leader));
            }
        }
    }

    fn may_abandon(&self, api: Api) -> bool {
        match self.scenario.client {
            Client::ReusingSequences => api == Api::Produce,
            Client::Java | Client::Pipelining | Client::WithoutRetries => {
                api.class() != Class::Coordinator
            }
        }
    }

    /// The producer may take any connection of the request's pool, or open one if the pool is not full.
    fn sends(&self, state: &State, api: Api, actions: &mut Vec<Action>) {
        let request = Request {
            api,
            epoch: state.log.epoch,
            transaction: state.producer.transaction,
        };
        let (node, pool) = self.route(state, api);
        let is_pooled = |it: &&Connection| it.node == node && it.pool == Some(pool);
        let mut ids = Vec::from_iter(state.connections.iter().filter(is_pooled).map(|it| it.id));
        if ids.len() < usize::from(self.scenario.pool_size) {
            ids.extend((0..u8::MAX).find(|id| state.index_of(*id).is_none()));
        }
        actions.extend(ids.into_iter().map(|id| Action::Send(id, request)));
    }

    fn route(&self, state: &State, api: Api) -> (Node, u8) {
        let is_write = api.class() != Class::Coordinator;
        let shard = if is_write {
            self.scenario.shards - 1
        } else {
            0
        };
        let pool = match self.scenario.layout {
            Layout::Shared => 0,
            Layout::SeparateWrites => u8::from(is_write),
            Layout::SeparateCommits => u8::from(api == Api::EndTxn(Commit)),
        };
        let replica = state.producer.leaders[shard];
        (Node { shard, replica }, pool)
    }

    /// Takes an enabled action.
    pub(super) fn take(&self, from: &State, action: Action) -> State {
        let mut state = from.clone();
        let index_of = |id| from.index_of(id).expect("the action is enabled");
        match action {
            Action::Send(id, request) => self.send(&mut state, id, request),
            Action::Receive(id, request) => self.receive(&mut state, index_of(id), request),
            Action::TimeOut(id) => {
                state.faults.timeouts -= 1;
                self.leave(&mut state, index_of(id));
            }
            Action::Abandon(id) => {
                state.faults.abandoned_writes -= 1;
                self.leave(&mut state, index_of(id));
                state.producer.next = Some(Api::EndTxn(Abort));
                state.producer.retries = 0;
                state.producer.needs_bump = self.scenario.bumps == Bumps::AfterAbandonedWrite;
            }
            Action::Elect(node) => {
                state.faults.elections -= 1;
                self.begin_term(&mut state, node);
            }
            Action::Restart(node) => {
                state.faults.restarts -= 1;
                state.connections.retain(|it| it.node != node);
                self.begin_term(&mut state, node);
            }
        }
        state
    }

    fn send(&self, state: &mut State, id: u8, request: Request) {
        let (node, pool) = self.route(state, request.api);
        match state.index_of(id) {
            Some(index) if state.connections[index].in_flight.is_some() => {
                state.connections[index].queued = Some(request);
                state.producer.retries = 0;
            }
            Some(index) => state.connections[index].in_flight = Some(request),
            None => state.connections.push(Connection {
                id,
                node,
                in_flight: Some(request),
                pool: Some(pool),
                ..Connection::default()
            }),
        }
        state.producer.next = Some(request.api);
        if request.api == Api::EndTxn(Commit) {
            state.producer.requested |= 1 << request.transaction;
        }
    }

    fn receive(&self, state: &mut State, index: usize, request: Request) {
        let Connection {
            node, pool, queued, ..
        } = state.connections[index];
        let is_leader = node == state.leader(node.shard);
        let is_fenced = is_leader && !self.pass(state, index, request.api, request.epoch);
        // A forwarded request would reach the leader as if on a new connection.
        let is_served = !is_fenced && (is_leader || !self.rules.follower_redirects);
        // The partition rejects a batch whose sequence number an abandoned one has taken.
        let is_false_duplicate = is_served
            && self.scenario.client == Client::ReusingSequences
            && state.log.has_earlier_record(request);
        let needs_marker = state.log.has_partition;
        let succeeds = is_served && !is_false_duplicate && state.log.apply(request);
        if succeeds && needs_marker && request.api == Api::EndTxn(Abort) {
            state.shards[self.scenario.shards - 1].aborted_epoch = Some(request.epoch);
        }
        state.connections[index].in_flight = queued;
        state.connections[index].queued = None;
        if queued.is_some() {
            // The producer waits only for its abort.
            return;
        }
        if pool.is_none() {
            state.connections.remove(index);
            return;
        }
        if succeeds {
            self.advance(state, request.api);
        } else if is_false_duplicate {
            state.producer.next = Some(Api::EndTxn(Abort));
            state.producer.retries = 0;
        } else if is_fenced {
            state.producer.retries += 1;
        } else if is_served {
            state.producer.is_rejected = true;
        } else {
            find_leader(state, node.shard);
        }
    }

    /// The producer handles a successful response.
    fn advance(&self, state: &mut State, api: Api) {
        let producer = &mut state.producer;
        producer.retries = 0;
        producer.next = match api {
            Api::AddPartitionsToTxn => Some(Api::Produce),
            Api::Produce => Some(Api::AddOffsetsToTxn),
            Api::AddOffsetsToTxn => Some(Api::TxnOffsetCommit),
            Api::TxnOffsetCommit => None,
            Api::EndTxn(_) => Some(Api::AddPartitionsToTxn),
        };
        let Api::EndTxn(result) = api else { return };
        if result == Commit {
            producer.acknowledged |= 1 << producer.transaction;
        }
        producer.transaction += 1;
        state.is_finished = producer.transaction == self.scenario.transactions;
        if std::mem::take(&mut producer.needs_bump) || self.scenario.bumps == Bumps::Always {
            state.log.bump_epoch();
        }
    }

    /// The broker does not learn of this until the request in flight has arrived.
    fn leave(&self, state: &mut State, index: usize) {
        state.connections[index].pool = None;
        // If the request arrives before its retry, it retires the whole pool.
        state.producer.ghost_allowed_retries += self.scenario.pool_size;
        let shard = state.connections[index].node.shard;
        find_leader(state, shard);
    }
}

fn find_leader(state: &mut State, shard: usize) {
    state.producer.leaders[shard] = state.shards[shard].leader;
}
