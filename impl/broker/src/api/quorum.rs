//! Code shared by the APIs that change the Raft quorum.

use fencepost_cluster::{Command, CommandError};
use kafka_protocol::ResponseError;

use super::context::RequestContext;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::acl::Resource;
use crate::state::controller::Controller;
use crate::state::pending::Outcome;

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
