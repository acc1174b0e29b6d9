//! AddRaftVoter (KIP-853). The directory ID may be zero, and the new voter replaces an unreachable one with the same node ID.

use std::time::Duration;

use fencepost_cluster::{Command, parse_member};
use kafka_protocol::messages::{AddRaftVoterRequest, AddRaftVoterResponse};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use super::quorum;
use crate::state::controller::Controller;
use crate::state::topology::Topology;

/// Below the time that a follower waits for a forwarded request.
const MAX_TIMEOUT_MS: i32 = 20_000;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    controller: &mut Controller,
    topology: &Topology,
) -> Handled {
    let request: AddRaftVoterRequest = cx.decode()?;
    quorum::submit(
        &mut cx,
        controller,
        request.cluster_id.as_deref(),
        command(&request, topology),
    );
    cx.respond_to_one(|outcome| {
        let (code, message) = error_fields(&quorum::result(outcome));
        AddRaftVoterResponse::default()
            .with_error_code(code)
            .with_error_message(message)
    })
}

fn command(request: &AddRaftVoterRequest, topology: &Topology) -> Result<Command, String> {
    let shard = quorum::shard_to_join(request, topology);
    if shard != topology.shard() {
        return Err(format!("there is no shard {shard}"));
    }
    if let Some(other) = topology
        .shard_of_node(request.voter_id)
        .filter(|it| *it != shard)
    {
        return Err(format!(
            "node ID {} is in use in shard {other}",
            request.voter_id
        ));
    }
    let listener = request
        .listeners
        .first()
        .ok_or("the request has no listener")?;
    let (id, host, port) = (request.voter_id, &listener.host, listener.port);
    let (node, address) = parse_member(&format!("{id}@[{host}]:{port}"))
        .or_else(|_| parse_member(&format!("{id}@{host}:{port}")))?;
    Ok(Command::Add {
        node,
        directory: Some(request.voter_directory_id).filter(|it| !it.is_nil()),
        address,
        timeout: Duration::from_millis(request.timeout_ms.clamp(0, MAX_TIMEOUT_MS) as u64),
        needs_shards: !topology.others.is_empty(),
    })
}
