//! RemoveRaftVoter (KIP-853). It also removes a learner, and a directory ID of zero matches any.

use fencepost_cluster::Command;
use fencepost_storage::Config;
use kafka_protocol::messages::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use super::quorum;
use crate::metadata_log::image::Image;
use crate::settings::cluster::check_min_isr;
use crate::settings::describe::MIN_ISR;
use crate::state::config::NodeConfig;
use crate::state::controller::Controller;
use crate::state::topics::Topics;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    config: &NodeConfig,
    controller: &mut Controller,
    image: &Image,
    topics: &Topics,
) -> Handled {
    let request: RemoveRaftVoterRequest = cx.decode()?;
    let command = Command::Remove {
        node: request.voter_id,
        directory: Some(request.voter_directory_id).filter(|it| !it.is_nil()),
    };
    quorum::submit(
        &mut cx,
        controller,
        request.cluster_id.as_deref(),
        check_copies(request.voter_id, config, image, topics).map(|()| command),
    );
    cx.respond_to_one(|outcome| {
        let (code, message) = error_fields(&quorum::result(outcome));
        RemoveRaftVoterResponse::default()
            .with_error_code(code)
            .with_error_message(message)
    })
}

/// Fewer voters have a smaller majority, which must still satisfy every `min.insync.replicas`.
fn check_copies(
    node: i32,
    config: &NodeConfig,
    image: &Image,
    topics: &Topics,
) -> Result<(), String> {
    let voters = config.topology.replicas();
    if !voters.contains(&node.into()) {
        return Ok(());
    }
    let check = |name: &str, required| {
        check_min_isr(name, required, voters.len() - 1)
            .map_err(|why| format!("without node {node}, {why}"))
    };
    let required = |config: &Config| config.get(MIN_ISR)?.parse().ok();
    let dynamic = image.configs().values().filter_map(required);
    check(
        MIN_ISR,
        dynamic.fold(config.min_insync_replicas, usize::max),
    )?;
    topics
        .iter()
        .filter_map(|(name, topic)| Some((name, required(&topic.config)?)))
        .try_for_each(|(name, required)| check(&format!("{MIN_ISR} of topic {name}"), required))
}
