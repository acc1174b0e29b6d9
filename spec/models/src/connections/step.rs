//! The network, the faults, and the path of a request through a broker.

use super::Connections;
use super::action::Action;
use super::producer::close_connections;
use super::request::{Api, Request, Response};
use super::state::{Node, State};
use fencepost_spec::types::TransactionResult::Abort;

impl Connections {
    pub(super) fn enabled(&self, state: &State, actions: &mut Vec<Action>) {
        if state.violated() != 0 {
            return;
        }
        let faults = state.faults;
        for connection in &state.connections {
            let Some(&request) = connection.in_flight.first() else {
                continue;
            };
            actions.push(Action::Receive(connection.id, request));
            if connection.is_abandoned() {
                continue;
            }
            if faults.rejections > 0 {
                actions.push(Action::Reject(connection.id, request));
            }
            if faults.timeouts > 0 {
                actions.push(Action::TimeOut(connection.id));
            }
            if faults.abandoned_writes > 0 && self.may_abandon(state, connection) {
                actions.push(Action::Abandon(connection.id));
            }
        }
        self.sends(state, actions);
        for shard in 0..self.scenario.shards {
            let leader = state.leader(shard);
            if faults.elections > 0 {
                let replica = 1 - leader.replica;
                actions.push(Action::Elect(Node { shard, replica }));
            }
            if faults.restarts > 0 {
                actions.push(Action::Restart(leader));
            }
        }
        // Expiry takes a day, and no request is delayed for so long.
        let is_quiet = state.connections.iter().all(|it| it.in_flight.is_empty());
        if faults.evictions > 0
            && is_quiet
            && !state.log.is_ongoing()
            && state.log.knows_producer(0)
        {
            actions.push(Action::Evict);
        }
    }

    /// Takes an enabled action.
    pub(super) fn take(&self, from: &State, action: Action) -> State {
        let mut state = from.clone();
        let index_of = |id| from.index_of(id).expect("the action is enabled");
        match action {
            Action::Send(id, request) => self.send(&mut state, id, request),
            Action::Receive(id, request) => {
                let response = self.serve(&mut state, index_of(id), request);
                self.respond(&mut state, index_of(id), response);
            }
            Action::Reject(id, request) => {
                state.faults.rejections -= 1;
                if self.rules.notes_every_batch {
                    self.note_batch(&mut state, from.connections[index_of(id)].node, request);
                }
                self.respond(&mut state, index_of(id), Response::Unavailable);
            }
            Action::TimeOut(id) => {
                state.faults.timeouts -= 1;
                self.leave(&mut state, index_of(id));
            }
            Action::Abandon(id) => {
                state.faults.abandoned_writes -= 1;
                self.abandon(&mut state, index_of(id));
            }
            Action::Elect(node) => {
                state.faults.elections -= 1;
                self.begin_term(&mut state, node);
            }
            Action::Restart(node) => {
                state.faults.restarts -= 1;
                close_connections(&mut state, node);
                self.begin_term(&mut state, node);
            }
            Action::Evict => {
                state.faults.evictions -= 1;
                state.log.evict_producer();
                state.lowest_sequences.clear();
                state.producer.ghost_allowed_retries += 1;
            }
        }
        state
    }

    /// The response that the oldest request on the connection with this index would get.
    pub fn response(&self, state: &State, index: usize) -> Response {
        self.serve(
            &mut state.clone(),
            index,
            state.connections[index].in_flight[0],
        )
    }

    fn serve(&self, state: &mut State, index: usize, request: Request) -> Response {
        let node = state.connections[index].node;
        let may_start = self.note_batch(state, node, request);
        if node == state.leader(node.shard) {
            if !self.pass(state, index, request) {
                return Response::Retired;
            }
        } else if self.rules.follower_redirects {
            // A forwarded request would reach the leader as if on a new connection.
            return Response::NotLeader;
        }
        let was_ongoing = state.log.is_ongoing();
        let response = state.log.apply(request, self.scenario.batches, may_start);
        if response == Response::Ok && request.api == Api::Produce {
            let key = (node, request.epoch, request.batch.partition);
            state.lowest_sequences.remove(&key);
        }
        if response == Response::Ok && was_ongoing && request.api == Api::EndTxn(Abort) {
            self.receive_abort_marker(state, request.epoch);
        }
        response
    }

    /// Ends the oldest request on a connection.
    fn respond(&self, state: &mut State, index: usize, response: Response) {
        let connection = &mut state.connections[index];
        let (node, request) = (connection.node, connection.in_flight.remove(0));
        if !connection.is_abandoned() {
            self.handle(state, node, request, response);
        } else if connection.in_flight.is_empty() {
            state.connections.remove(index);
        }
    }
}
