//! Code shared by the APIs that change the Raft quorum.

use fencepost_cluster::{CONTROLLER, Command, CommandError, ShardId};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::AddRaftVoterRequest;

use super::context::RequestContext;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::acl::Resource;
use crate::state::controller::Controller;
use crate::state::pending::Outcome;
use crate::state::topology::Topology;

/// Precedes the number in the name of a shard's peer listener. AddRaftVoter has no other field that could select a quorum.
const SHARD_LISTENER: &str = "SHARD_";

pub(super) fn listener_name(shard: ShardId) -> String {
    match shard {
        CONTROLLER => "CONTROLLER".to_owned(),
        _ => format!("{SHARD_LISTENER}{shard}"),
    }
}

/// The shard that a voter is to join.
pub(crate) fn shard_to_join(request: &AddRaftVoterRequest, topology: &Topology) -> ShardId {
    let named = request
        .listeners
        .first()
        .and_then(|it| it.name.strip_prefix(SHARD_LISTENER)?.parse().ok());
    named
        .or(topology.shard_of_node(request.voter_id))
        .unwrap_or(CONTROLLER)
}

/// Passes an authorized and valid command to the replication engine.
pub(super) fn submit(
    cx: &mut RequestContext<'_>,
    controller: &mut Controller,
    cluster_id: Option<&str>,
    command: Result<Command, String>,
) {
    if let Err(error) = cx.access.require(Resource::Cluster) {
        return cx.reject(error);
    }
    if cluster_id.is_some_and(|it| it != controller.cluster_id()) {
        return cx.reject(ResponseError::InconsistentClusterId);
    }
    match command {
        Ok(command) => controller.submit(cx.defer(), command),
        Err(reason) => cx.complete(Outcome::from(Err(CommandError::Invalid(reason)))),
    }
}

pub(super) fn result(outcome: Outcome) -> Result<(), ApiError> {
    match outcome {
        Outcome::Command(result) => result,
        other => {
            ResponseError::try_from_code(other.code()).map_or(Ok(()), |error| Err(error.into()))
        }
    }
}
