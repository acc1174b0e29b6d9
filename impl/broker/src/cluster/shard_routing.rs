//! The requests that a broker forwards to another shard. Clients find partition leaders and coordinators themselves.

use bytes::Bytes;
use fencepost_cluster::{CONTROLLER, ShardId};
use kafka_protocol::messages::ApiKey::{self, *};
use kafka_protocol::messages::{
    AddRaftVoterRequest, DescribeQuorumRequest, EndQuorumEpochRequest, RemoveRaftVoterRequest,
};
use kafka_protocol::protocol::Decodable;

use super::routing::{Action, Route, route};
use crate::api::quorum::shard_to_join;
use crate::protocol::apis::Api;
use crate::protocol::split;
use crate::state::State;
use crate::state::topology::LeaderId;

/// What happens to a request while its shard has no leader that this member reaches.
#[derive(Clone, Copy, Debug)]
enum Otherwise {
    /// This shard responds from its copy of the metadata.
    Serve,
    Wait,
}

/// `None` if this shard handles the request. `is_next` means that the connection's earlier requests have their responses.
pub(super) fn decide(
    frame: &Bytes,
    state: &State,
    is_reachable: impl Fn(&LeaderId) -> bool,
    is_holding: bool,
    is_next: bool,
    has_timed_out: bool,
) -> Option<Action> {
    let topology = &state.config.topology;
    let wait = if has_timed_out {
        Action::Close
    } else {
        Action::Wait
    };
    if is_holding || state.awaits_metadata() {
        return Some(wait);
    }
    if !state.is_sharded() {
        return None;
    }
    let (shard, otherwise) = owner(frame, state)?;
    if shard == topology.shard() || !state.metadata.registry().shards().contains_key(&shard) {
        return None;
    }
    match (topology.serving(shard).filter(is_reachable), otherwise) {
        (None, Otherwise::Serve) => None,
        _ if !is_next => Some(Action::Wait),
        (None, Otherwise::Wait) => Some(wait),
        (Some(leader), _) => Some(Action::ForwardToShard(leader)),
    }
}

fn owner(frame: &Bytes, state: &State) -> Option<(ShardId, Otherwise)> {
    let topology = &state.config.topology;
    let key = ApiKey::try_from(i16::from_be_bytes(*frame.first_chunk()?)).ok()?;
    match key {
        // The first three are frequent, so they are not parsed. The others need a leader, but of any shard.
        Produce | Fetch | EndTxn | InitProducerId | DescribeProducers => None,
        DescribeQuorum => {
            let request: DescribeQuorumRequest = decode(frame)?;
            let index = request.topics.first()?.partitions.first()?.partition_index;
            Some((index.try_into().ok()?, Otherwise::Serve))
        }
        EndQuorumEpoch => {
            let request: EndQuorumEpochRequest = decode(frame)?;
            let index = request.topics.first()?.partitions.first()?.partition_index;
            Some((index.try_into().ok()?, Otherwise::Wait))
        }
        AddRaftVoter => Some((
            shard_to_join(&decode::<AddRaftVoterRequest>(frame)?, topology),
            Otherwise::Wait,
        )),
        RemoveRaftVoter => {
            let request: RemoveRaftVoterRequest = decode(frame)?;
            Some((topology.shard_of_node(request.voter_id)?, Otherwise::Wait))
        }
        _ if topology.is_in_controller() => None,
        _ => match route(frame, &state.replicas.topics) {
            Route::Unrestricted
            | Route::Local
            | Route::Query
            | Route::Discovery
            | Route::Quorum => None,
            Route::Leader if !only_reads(key) => Some((CONTROLLER, Otherwise::Wait)),
            Route::Leader | Route::PreferLeader => Some((CONTROLLER, Otherwise::Serve)),
        },
    }
}

fn only_reads(key: ApiKey) -> bool {
    matches!(
        key,
        DescribeAcls
            | DescribeClientQuotas
            | DescribeConfigs
            | DescribeUserScramCredentials
            | ListConfigResources
            | ListPartitionReassignments
    )
}

fn decode<R: Decodable>(frame: &Bytes) -> Option<R> {
    let (head, mut body) = split(frame.clone()).ok()?;
    Api::find(head.api_key, head.version)?
        .check(head.version, &body)
        .ok()?;
    R::decode(&mut body, head.version).ok()
}
