//! The connection fence. It reads only what one node knows, and nothing of it is stored or replicated.

use super::Connections;
use super::request::{Api, Class};
use super::rules::Retires;
use super::state::{Node, State};
use crate::protocol::types::TransactionResult;

impl Connections {
    /// Whether the leader would serve this request on the connection with this index. Otherwise it closes the connection.
    pub fn admits(&self, state: &State, index: usize, api: Api, epoch: u8) -> bool {
        let connection = &state.connections[index];
        if connection.predates_term {
            return false;
        }
        let known = state.shards[connection.node.shard].fence_epoch;
        if epoch < known || (epoch > known && self.rules.new_epoch_resets) {
            return true;
        }
        let is_addition = matches!(api, Api::AddPartitionsToTxn | Api::AddOffsetsToTxn);
        if is_addition && !self.rules.fences_additions {
            return true;
        }
        !connection.retired[api.class() as usize]
    }

    /// Retires the connections that an admitted request supersedes.
    pub(super) fn record(&self, state: &mut State, index: usize, api: Api, epoch: u8) {
        let node = state.connections[index].node;
        let known = state.shards[node.shard].fence_epoch;
        // Sequence numbers already make the late copy of a retried batch harmless.
        if api == Api::Produce || (epoch < known && self.rules.ignores_old_epochs) {
            return;
        }
        if epoch != known && self.rules.new_epoch_resets {
            clear(state, node);
        }
        state.shards[node.shard].fence_epoch = epoch;
        match api {
            Api::Produce => {}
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
        if retires && self.rules.election_closes && state.has_led(leader) {
            // The client notices this before it learns of the new leader.
            state.connections.retain(|it| it.node != leader);
        }
        for connection in state.connections_to(leader) {
            connection.predates_term = retires;
        }
        let shard = &mut state.shards[leader.shard];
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
        connection.retired = [false; 3];
        connection.is_usual = false;
    }
    state.shards[node.shard].has_usual_connection = false;
    state.shards[node.shard].fence_epoch = 0;
}
