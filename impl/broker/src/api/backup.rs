//! The [private API](crate::protocol::backup) of `fencepost backup`. A backup holds all records and credentials, so no ACL grants it.

use std::time::Duration;

use bytes::Bytes;
use fencepost_cluster::{ShardId, Wire};
use itertools::Itertools;
use tracing::{field, info, warn};

use super::context::{Handled, Response as Handling};
use crate::protocol::backup::{Point, Request, Response};
use crate::protocol::rejection::RequestError;
use crate::security::session::Session;
use crate::state::connections::ConnectionId;
use crate::state::jobs::{Job, Task};
use crate::state::pending::{Outcome, Waiter};
use crate::state::topology::Topology;
use crate::state::{State, data_loss};

/// A restored broker that started without these settings could delete or expose records, or leave a two-phase transaction open for ever.
const RECORDED_SETTINGS: [&str; 7] = [
    "authorizer.class.name",
    "super.users",
    "allow.everyone.",
    "log.retention.",
    "log.clean",
    "offsets.retention.",
    "transaction.two.phase.",
];

pub(super) fn handle(
    state: &mut State,
    connection: ConnectionId,
    number: u64,
    session: &Session,
    body: Bytes,
) -> Handled {
    let request =
        Request::decode(body).map_err(|error| RequestError::Malformed(error.to_string()))?;
    let (topology, topics) = (&state.config.topology, &state.replicas.topics);
    let principal = session.principal.as_str();
    let host = session.address.map(field::display);
    let retry = |reason: &str| Response::Retry(reason.to_owned());
    let response = match request {
        _ if !state
            .config
            .authorizer
            .allows_everything(&session.principal) =>
        {
            warn!(principal, host, "a backup was denied");
            Response::Failed("only a principal in super.users may take a backup".to_owned())
        }
        _ if state.store.reader().is_none() => {
            Response::Failed("the broker has no data directory".to_owned())
        }
        Request::Locate => leaders(topology, session),
        _ if !topics.is_leader => retry("the leader has changed"),
        _ if state.is_recovering() || !topics.losses.is_empty() => {
            retry("a recovery or a restore is not complete")
        }
        Request::Begin(holds) => {
            if state.backups.round(connection).is_none() {
                info!(principal, host, "a backup has begun");
            }
            // Requests between shards must not time out meanwhile.
            let hold = if holds {
                topology.shard_timeout / 2
            } else {
                Duration::ZERO
            };
            state.backups.request(connection, hold);
            Response::Done
        }
        Request::Complete(generation, unix_ms) => {
            info!(principal, host, generation, "a backup is complete");
            state.note_backup(unix_ms);
            Response::Done
        }
        Request::Release if state.backups.release(connection) => Response::Done,
        Request::Release => retry("the shards did not all pause within two election timeouts"),
        Request::Transfer(step) => match state.backups.round(connection) {
            Some(round) => {
                let token = state.pending.register(Waiter::Operation {
                    request: number,
                    index: 0,
                });
                state.jobs.push(Job(Task::Backup(token, round, step)));
                return Ok(Handling::Deferred(
                    vec![None],
                    Box::new(|mut outcomes| match outcomes.pop() {
                        Some(Outcome::Encoded(body)) => Ok(Some(body)),
                        other => unreachable!("a backup job has ended with {other:?}"),
                    }),
                ));
            }
            // A single broker responds to `Begin` before it proposes its next group.
            None if state.backups.has_request() => Response::Pending,
            None => retry("the leader has changed"),
        },
    };
    Ok(Handling::Ready(response.encode()))
}

fn leaders(topology: &Topology, session: &Session) -> Response {
    let address = |shard| {
        let leader = topology.leader_of(shard)?;
        if leader == topology.node {
            return Some(None);
        }
        let mut endpoints = topology.cluster.as_ref()?.brokers.live.get(&leader)?.iter();
        let endpoint = endpoints.find(|endpoint| {
            session
                .listener
                .as_ref()
                .is_none_or(|own| own.name == endpoint.name)
        })?;
        Some(Some((endpoint.host.clone(), endpoint.port)))
    };
    match topology
        .shards()
        .map(|shard| address(shard).ok_or(shard))
        .collect()
    {
        Ok(addresses) => Response::Leaders(addresses),
        Err(shard) => Response::Retry(format!("shard {shard} has no leader")),
    }
}

/// Begins the requested rounds at the end of the group that is proposed now.
pub(crate) fn propose(state: &mut State) {
    let point = state.backups.has_request().then(|| point(state));
    state.backups.propose(
        point.zip(state.store.reader()),
        state.timers.clock().elapsed,
    );
}

fn point(state: &State) -> Point {
    let topology = &state.config.topology;
    let settings = state.config.described.iter().filter(|(name, value)| {
        state.config.explicit.contains(name.as_str())
            && !value.is_empty()
            && RECORDED_SETTINGS
                .iter()
                .any(|prefix| name.starts_with(prefix))
    });
    let voters = topology.cluster.iter().flat_map(|_| topology.replicas());
    Point {
        cluster_id: state.controller.cluster_id(),
        shard: topology.shard(),
        shards: state.metadata.registry().shards().len().max(1) as ShardId,
        voters: voters.map(|broker| broker.0).sorted().collect(),
        term: state.replicas.topics.term(),
        position: state.store.position().0,
        unix_ms: state.timers.now().as_millis(),
        two_phase: data_loss::open_two_phase(&state.coordinator)
            .map(|id| id.as_str().to_owned())
            .collect(),
        settings: settings
            .map(|(name, value)| format!("{name}={value}"))
            .collect(),
    }
}
