//! ListPartitionReassignments (KIP-455). With one broker, no reassignment is ever in progress.

use kafka_protocol::messages::ListPartitionReassignmentsResponse;

use super::context::{Handled, RequestContext};

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    cx.respond(&ListPartitionReassignmentsResponse::default())
}
