//! The connection fence. It reads only what one node knows, and nothing of it is stored or replicated.

use super::Connections;
use super::catalogue::Client;
use super::producer::close_connections;
use super::request::{Api, Class, Request};
use super::rules::Retires;
use super::state::{Connection, Node, Retired, State};
use fencepost_spec::types::TransactionResult;

impl Connections {
    /// Whether the leader would serve this request on the connection with this index. Otherwise it returns a retriable error.
    pub fn admits(&self, state: &State, index: usize, request: Request) -> bool {
        let connection = self.after_arrival(state, &state.connections[index], request);
        !self.is_retired(state, &connection, request.api, request.epoch)
    }

    /// Whether the connection with this index is retired for a request that is no retry.
    #[doc(hidden)]
    pub fn retires(&self, state: &State, index: usize, api: Api) -> bool {
        self.is_retired(state, &state.connections[index], api, state.epoch())
    }

    /// Passes a request through the fence, and returns whether it is served.
    pub(super) fn pass(&self, state: &mut State, index: usize, request: Request) -> bool {
        state.connections[index] = self.after_arrival(state, &state.connections[index], request);
        if self.is_retired(state, &state.connections[index], request.api, request.epoch) {
            let rejected = &mut state.connections[index].rejected;
            rejected.insert(request.fingerprint(), Retired::default());
            return false;
        }
        self.record(state, index, request);
        true
    }

    /// A retry renews a retired connection: it then counts as one that was accepted at the rejection.
    fn after_arrival(
        &self,
        state: &State,
        connection: &Connection,
        request: Request,
    ) -> Connection {
        let mut connection = connection.clone();
        let since_rejection = match self.rules.only_retry_renews {
            true => connection.rejected.get(&request.fingerprint()),
            false => connection.rejected.values().next(),
        };
        if let Some(&retired) = since_rejection
            && self.is_retired(state, &connection, request.api, request.epoch)
        {
            connection.retired = retired;
            connection.predates_term = false;
            connection.rejected.clear();
        }
        connection
    }

    fn is_retired(&self, state: &State, connection: &Connection, api: Api, epoch: u8) -> bool {
        if connection.predates_term {
            return true;
        }
        let known = state.shards[connection.node.shard].fence_epoch;
        let is_other_epoch = epoch < known || (epoch > known && self.rules.new_epoch_resets);
        // A first InitProducerId has no epoch.
        if is_other_epoch && api != Api::InitProducerId {
            return false;
        }
        let is_addition = matches!(api, Api::AddPartitionsToTxn | Api::AddOffsetsToTxn);
        if is_addition && !self.rules.fences_additions {
            return false;
        }
        api.classes()
            .iter()
            .any(|class| connection.retired[*class as usize])
    }

    /// Retires the connections that an admitted request supersedes.
    fn record(&self, state: &mut State, index: usize, request: Request) {
        let (node, rules) = (state.connections[index].node, &self.rules);
        let retire = |state: &mut State, class| self.retire(state, node, class, Some(index));
        match request.api {
            // Sequence numbers already make the late copy of a retried batch harmless.
            Api::Produce => {}
            Api::InitProducerId => {
                if rules.init_retires {
                    retire(state, Class::Init);
                }
            }
            Api::AddPartitionsToTxn | Api::AddOffsetsToTxn => {
                self.enter_epoch(state, node, request.epoch);
            }
            Api::TxnOffsetCommit => {
                if self.enter_epoch(state, node, request.epoch) && rules.offsets_retire {
                    retire(state, Class::Offsets);
                }
            }
            Api::EndTxn(result) => {
                if !self.enter_epoch(state, node, request.epoch) {
                    return;
                }
                if rules.end_retires {
                    retire(state, Class::Coordinator);
                }
                if result == TransactionResult::Abort && rules.abort_retires_writes {
                    retire(state, Class::Writes);
                    // Otherwise every connection of a pool could be retired for offsets.
                    retire(state, Class::Offsets);
                }
            }
        }
    }

    /// A shard without the coordinator learns of an abort only from its marker, and cannot tell which connection the producer has kept.
    pub(super) fn receive_abort_marker(&self, state: &mut State, epoch: u8) {
        let node = state.leader(self.scenario.shards - 1);
        if self.rules.marker_retires_writes.applies(node.shard != 0)
            && self.enter_epoch(state, node, epoch)
        {
            self.retire(state, node, Class::Writes, None);
        }
    }

    /// Makes this the epoch that a node's fence guards. Returns false if the node knows a later one.
    fn enter_epoch(&self, state: &mut State, node: Node, epoch: u8) -> bool {
        let known = state.shards[node.shard].fence_epoch;
        if epoch < known && self.rules.ignores_old_epochs {
            return false;
        }
        if epoch != known && self.rules.new_epoch_resets {
            for connection in state.connections_to(node) {
                for retired in connection
                    .rejected
                    .values_mut()
                    .chain([&mut connection.retired])
                {
                    for class in [Class::Coordinator, Class::Offsets, Class::Writes] {
                        retired[class as usize] = false;
                    }
                }
            }
        }
        state.shards[node.shard].fence_epoch = epoch;
        true
    }

    /// A new leader does not know what its predecessors have served.
    pub(super) fn begin_term(&self, state: &mut State, leader: Node) {
        let retires = self.rules.election_retires.applies(state.has_led(leader));
        let former = state.leader(leader.shard);
        for connection in state.connections_to(former) {
            connection.retired = Retired::default();
            connection.rejected.clear();
        }
        state
            .lowest_sequences
            .retain(|(node, ..), _| *node != former);
        if retires && state.has_led(leader) {
            match self.scenario.client {
                // The client notices this before it learns of the new leader.
                Client::WithoutRetries if self.rules.election_closes => {
                    close_connections(state, leader)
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
        shard.fence_epoch = 0;
        shard.leader = leader.replica;
        shard.has_led[leader.replica] = true;
    }

    /// `cause` is the index of the connection whose request retires the others.
    fn retire(&self, state: &mut State, node: Node, class: Class, cause: Option<usize>) {
        for (other, connection) in state.connections.iter_mut().enumerate() {
            if connection.node == node {
                connection.retired[class as usize] =
                    cause.is_none_or(|index| match self.rules.retires {
                        Retires::Others => other != index,
                        Retires::Older => other < index,
                    });
                for since_rejection in connection.rejected.values_mut() {
                    since_rejection[class as usize] = true;
                }
            }
        }
    }
}
