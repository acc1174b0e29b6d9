//! The connection fence. It reads only what one node knows, and nothing of it is stored or replicated.

use super::Connections;
use super::catalogue::Client;
use super::request::{Api, Class};
use super::rules::Retires;
use super::state::{Connection, Node, Retired, State};
use crate::protocol::types::TransactionResult;

impl Connections {
    /// Whether the leader would serve this request on the connection with this index. Otherwise it returns a retriable error.
    pub fn admits(&self, state: &State, index: usize, api: Api, epoch: u8) -> bool {
        let connection = &state.connections[index];
        !self.is_retired(
            state,
            &self.after_arrival(state, connection, api, epoch),
            api,
            epoch,
        )
    }

    /// Whether the connection with this index is retired for a request that is no retry.
    #[doc(hidden)]
    pub fn retires(&self, state: &State, index: usize, api: Api) -> bool {
        self.is_retired(state, &state.connections[index], api, state.epoch())
    }

    /// Passes a request through the fence, and returns whether it is served.
    pub(super) fn pass(&self, state: &mut State, index: usize, api: Api, epoch: u8) -> bool {
        state.connections[index] = self.after_arrival(state, &state.connections[index], api, epoch);
        if self.is_retired(state, &state.connections[index], api, epoch) {
            state.connections[index].rejected[api.fingerprint()] = Some(Retired::default());
            return false;
        }
        self.record(state, index, api, epoch);
        true
    }

    /// A retry renews a retired connection: it then counts as one that was accepted at the rejection.
    fn after_arrival(
        &self,
        state: &State,
        connection: &Connection,
        api: Api,
        epoch: u8,
    ) -> Connection {
        let since_rejection = match self.rules.only_retry_renews {
            true => connection.rejected[api.fingerprint()],
            false => connection.rejected.into_iter().flatten().next(),
        };
        match since_rejection {
            Some(retired) if self.is_retired(state, connection, api, epoch) => Connection {
                retired,
                predates_term: false,
                rejected: Default::default(),
                is_usual: false,
                ..*connection
            },
            Some(_) | None => *connection,
        }
    }

    fn is_retired(&self, state: &State, connection: &Connection, api: Api, epoch: u8) -> bool {
        if connection.predates_term {
            return true;
        }
        let known = state.shards[connection.node.shard].fence_epoch;
        if epoch < known || (epoch > known && self.rules.new_epoch_resets) {
            return false;
        }
        let is_addition = matches!(api, Api::AddPartitionsToTxn | Api::AddOffsetsToTxn);
        if is_addition && !self.rules.fences_additions {
            return false;
        }
        connection.retired[api.class() as usize]
    }

    /// Retires the connections that an admitted request supersedes.
    fn record(&self, state: &mut State, index: usize, api: Api, epoch: u8) {
        let node = state.connections[index].node;
        let known = state.shards[node.shard].fence_epoch;
        // Sequence numbers already make the late copy of a retried batch harmless.
        if api == Api::Produce && state.shards[node.shard].aborted_epoch != Some(epoch) {
            return;
        }
        if epoch < known && self.rules.ignores_old_epochs {
            return;
        }
        if epoch != known && self.rules.new_epoch_resets {
            clear(state, node);
        }
        state.shards[node.shard].fence_epoch = epoch;
        match api {
            Api::Produce => {
                if self.rules.produce_after_abort_retires {
                    self.retire(state, index, Class::Records);
                }
            }
            Api::AddPartitionsToTxn | Api::AddOffsetsToTxn => {
                if !state.shards[node.shard].has_usual_connection {
                    set_usual(state, index);
                }
            }
            Api::TxnOffsetCommit => {
                if self.rules.offsets_retire {
                    self.retire(state, index, Class::Offsets);
                }
            }
            Api::EndTxn(result) => {
                let has_moved = !state.connections[index].is_usual;
                if result == TransactionResult::Abort
                    && self.rules.abort_retires_writes.applies(has_moved)
                {
                    self.retire(state, index, Class::Offsets);
                    self.retire(state, index, Class::Records);
                }
                if self.rules.end_retires {
                    self.retire(state, index, Class::Coordinator);
                }
                set_usual(state, index);
                // The next transaction may begin on another one, as after an idle period.
                state.shards[node.shard].has_usual_connection = false;
            }
        }
    }

    /// A new leader does not know what its predecessors have served.
    pub(super) fn begin_term(&self, state: &mut State, leader: Node) {
        let retires = self.rules.election_retires.applies(state.has_led(leader));
        clear(state, state.leader(leader.shard));
        for connection in state.connections_to(state.leader(leader.shard)) {
            connection.rejected = Default::default();
        }
        if retires && state.has_led(leader) {
            match self.scenario.client {
                // The client notices this before it learns of the new leader.
                Client::WithoutRetries if self.rules.election_closes => {
                    state.connections.retain(|it| it.node != leader)
                }
                Client::WithoutRetries => {}
                Client::Java | Client::Pipelining | Client::ReusingSequences => {
                    let is_kept = state.connections_to(leader).any(|it| !it.is_abandoned());
                    state.producer.ghost_allowed_retries +=
                        u8::from(is_kept) * self.scenario.pool_size;
                }
            }
        }
        for connection in state.connections_to(leader) {
            connection.predates_term = retires;
        }
        let shard = &mut state.shards[leader.shard];
        shard.aborted_epoch = None;
        shard.leader = leader.replica;
        shard.has_led[leader.replica] = true;
    }

    fn retire(&self, state: &mut State, index: usize, class: Class) {
        let node = state.connections[index].node;
        for (other, connection) in state.connections.iter_mut().enumerate() {
            if connection.node == node {
                connection.retired[class as usize] = match self.rules.retires {
                    Retires::Others => other != index,
                    Retires::Older => other < index,
                };
                for since_rejection in connection.rejected.iter_mut().flatten() {
                    since_rejection[class as usize] = true;
                }
            }
        }
    }
}

fn set_usual(state: &mut State, index: usize) {
    let node = state.connections[index].node;
    for connection in state.connections_to(node) {
        connection.is_usual = false;
    }
    state.connections[index].is_usual = true;
    state.shards[node.shard].has_usual_connection = true;
}

/// Drops what a leader knows about the producer.
fn clear(state: &mut State, node: Node) {
    for connection in state.connections_to(node) {
        connection.retired = Retired::default();
        for since_rejection in connection.rejected.iter_mut().flatten() {
            *since_rejection = Retired::default();
        }
        connection.is_usual = false;
    }
    state.shards[node.shard].has_usual_connection = false;
    state.shards[node.shard].fence_epoch = 0;
}
