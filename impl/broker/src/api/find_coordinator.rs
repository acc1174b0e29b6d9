//! FindCoordinator. The coordinator of a key leads the shard of its partition in the internal topic.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::find_coordinator_response::Coordinator;
use kafka_protocol::messages::{FindCoordinatorRequest, FindCoordinatorResponse};

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::security::authorization::acl::Resource;
use crate::state::config::NodeConfig;
use crate::state::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, Topics};

/// The first version that batches keys (KIP-699).
const BATCHED_VERSION: i16 = 4;
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;

pub(super) fn handle(cx: RequestContext<'_>, config: &NodeConfig, topics: &Topics) -> Handled {
    let request: FindCoordinatorRequest = cx.decode()?;
    let error = cx
        .hooks
        .reject(cx.head.api_key, None)
        .or(match request.key_type {
            TRANSACTION if cx.hooks.is_coordinator_away() => {
                Some(ResponseError::CoordinatorNotAvailable)
            }
            GROUP | TRANSACTION => None,
            _ => Some(ResponseError::InvalidRequest),
        });
    let brokers = [
        cx.brokers(config),
        cx.former_leaders(config),
        cx.unreachable_brokers(config),
    ]
    .concat();
    let internal = match request.key_type {
        TRANSACTION => TRANSACTIONS_TOPIC,
        _ => OFFSETS_TOPIC,
    };
    let (access, lookup) = (cx.access.clone(), cx.lookup);
    let locate = |key: &str| {
        let verdict = match request.key_type {
            GROUP => access.require(Resource::Group(key)),
            TRANSACTION => access.require(Resource::TransactionalId(key)),
            _ => Ok(()),
        };
        let leader =
            lookup.presumed_leader(&config.topology, topics.coordinator_shard(internal, key));
        let leader = brokers.iter().find(|(id, ..)| Some(id.0) == leader);
        match (verdict.err().or(error), leader.cloned()) {
            (None, Some((id, host, port))) => (0, id.0, host, port),
            (error, _) => (
                error
                    .unwrap_or(ResponseError::CoordinatorNotAvailable)
                    .code(),
                -1,
                text(""),
                -1,
            ),
        }
    };
    let response = FindCoordinatorResponse::default();
    if cx.version() < BATCHED_VERSION {
        let (code, node_id, host, port) = locate(&request.key);
        return cx.respond(
            &response
                .with_error_code(code)
                .with_node_id(node_id.into())
                .with_host(host)
                .with_port(port),
        );
    }
    let coordinators = request.coordinator_keys.into_iter().map(|key| {
        let (code, node_id, host, port) = locate(&key);
        Coordinator::default()
            .with_key(key)
            .with_error_code(code)
            .with_node_id(node_id.into())
            .with_host(host)
            .with_port(port)
    });
    cx.respond(&response.with_coordinators(coordinators.collect()))
}
