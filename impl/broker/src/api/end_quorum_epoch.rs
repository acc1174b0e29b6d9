//! EndQuorumEpoch (KIP-595). In Kafka a leader announces its resignation with it; here `cluster transfer-leader` requests one.

use fencepost_cluster::Command;
use kafka_protocol::messages::{EndQuorumEpochRequest, EndQuorumEpochResponse};

use super::context::{Handled, RequestContext};
use super::quorum;
use crate::state::controller::Controller;
use crate::state::topology::Topology;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    controller: &mut Controller,
    topology: &Topology,
) -> Handled {
    let request: EndQuorumEpochRequest = cx.decode()?;
    let term = topology.cluster.as_ref().map(|it| it.status.term);
    // The epoch makes a retry harmless.
    let partition = request
        .topics
        .iter()
        .flat_map(|it| &it.partitions)
        .filter(|it| {
            topology.others.is_empty() || it.partition_index == i32::from(topology.shard())
        })
        .find(|it| u64::try_from(it.leader_epoch).ok() == term);
    let command =
        partition.map(|it| Command::TransferLeadership(it.preferred_successors.first().copied()));
    quorum::submit(
        &mut cx,
        controller,
        request.cluster_id.as_deref(),
        command.ok_or_else(|| "the epoch is not current".to_owned()),
    );
    cx.respond_to_one(|outcome| EndQuorumEpochResponse::default().with_error_code(outcome.code()))
}
