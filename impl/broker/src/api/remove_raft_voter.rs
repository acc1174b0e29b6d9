//! RemoveRaftVoter (KIP-853). It also removes a learner, and a directory ID of zero matches any.

use fencepost_cluster::Command;
use kafka_protocol::messages::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use super::quorum;
use crate::state::controller::Controller;

pub(super) fn handle(mut cx: RequestContext<'_>, controller: &mut Controller) -> Handled {
    let request: RemoveRaftVoterRequest = cx.decode()?;
    let command = Command::Remove {
        node: request.voter_id,
        directory: Some(request.voter_directory_id).filter(|it| !it.is_nil()),
    };
    quorum::submit(
        &mut cx,
        controller,
        request.cluster_id.as_deref(),
        Ok(command),
    );
    cx.respond_to_one(|outcome| {
        let (code, message) = error_fields(&quorum::result(outcome));
        RemoveRaftVoterResponse::default()
            .with_error_code(code)
            .with_error_message(message)
    })
}
