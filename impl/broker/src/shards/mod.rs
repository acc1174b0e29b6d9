//! What a shard's leader does for the other shards. The rules are model-checked in `fencepost_spec_models::shards`.
//!
//! | module | job |
//! |---|---|
//! | `transactions` | serves other shards' markers and verifications; `state::router` sends this shard's |
//! | `registration` | on the controller, admits shards and records their members |
//! | `publisher`, `copy` | send the controller's metadata, and record it in another shard's journal |
//! | `confirmations` | on the controller, completes revocations and frees topic names once every shard has the change |
//! | `known_leaders` | keeps the other shards' brokers across a restart |
//! | `fencing` | ends all transactions after a shard was recovered |
//! | `truncations`, `offset_limits` | report where recovered logs ended, and lower the committed offsets that lie beyond |
//!
//! `cluster` finds the other shards' leaders, and orders the messages between them.

mod confirmations;
mod copy;
mod fencing;
mod known_leaders;
mod offset_limits;
mod publisher;
pub(crate) mod registration;
mod transactions;
mod truncations;

use std::time::Duration;

use bytes::Bytes;
use fencepost::error_code::ErrorCode;
use tracing::{info, warn};

use crate::protocol::rejection::response_error;
use crate::state::pending::{Origin, Outcome, RevocationResponse};
use crate::state::router::Router;
use crate::state::shard_message::{Marker, ShardMessage, Status};
use crate::state::topology::LeaderId;
use crate::state::{State, verification};
use confirmations::Confirmations;
use fencing::Fencer;
use publisher::Publisher;
use transactions::Verifications;
use truncations::Reporter;

/// The state of one term. It does nothing in a cluster without shards.
#[derive(Debug, Default)]
pub(crate) struct ShardLeader {
    verifications: Verifications,
    publisher: Publisher,
    confirmations: Confirmations,
    fencer: Fencer,
    truncations: Reporter,
    /// The warnings that were logged last, and when to compare them with the current ones.
    logged: (Vec<String>, Option<Duration>),
}

impl ShardLeader {
    /// Handles messages in the order in which they were sent.
    pub(crate) fn receive(
        &mut self,
        router: &mut Router<'_>,
        from: LeaderId,
        messages: Vec<ShardMessage>,
    ) {
        for message in messages {
            match message {
                ShardMessage::Verify(token, request) => {
                    self.verifications.serve(router.state, from, token, request)
                }
                ShardMessage::VerifyResponse(token, codes) => {
                    complete(router, token, Outcome::Verified(codes))
                }
                // The truncation must show which transactions were open. The coordinator resends the marker.
                ShardMessage::WriteMarker(Marker(at, _))
                    if truncations::is_unrecorded(router.state, at.topic) => {}
                ShardMessage::WriteMarker(marker) => {
                    transactions::write_marker(router.state, from, marker)
                }
                ShardMessage::WriteMarkerResponse(token, 0) => {
                    complete(router, token, Outcome::MarkerWritten)
                }
                ShardMessage::WriteMarkerResponse(token, code) => {
                    let error = ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError);
                    complete(router, token, Outcome::Rejected(response_error(error)));
                }
                ShardMessage::Status(token, query) => {
                    transactions::report_status(router.state, from, token, &query)
                }
                ShardMessage::StatusResponse(token, Some(Status(status))) => {
                    complete(router, token, Outcome::Status(status))
                }
                ShardMessage::StatusResponse(token, None) => {
                    let error = response_error(verification::UNAVAILABLE);
                    complete(router, token, Outcome::Rejected(error));
                }
                ShardMessage::UpdateMetadata(update) => {
                    // Queued inputs name their topics, which the update may replace.
                    router.run();
                    match copy::apply(router, from, update) {
                        Some(response) => router.state.outbox.send(from, response),
                        None => warn!(
                            "ignoring the controller's metadata, which is from a later release"
                        ),
                    }
                    self.verifications.retry(router.state);
                    self.report_truncations(router);
                }
                ShardMessage::UpdateMetadataResponse(version, larger) => {
                    self.publisher.acknowledged(from, version);
                    self.confirmations.acknowledged(from, version);
                    publisher::restore_partitions(router.state, larger);
                }
                ShardMessage::Truncations(token, truncations) => {
                    // Queued markers may commit offsets.
                    router.run();
                    if offset_limits::adopt(router, from.shard, truncations) {
                        let response = ShardMessage::TruncationsResponse(token);
                        router.state.outbox.send(from, response);
                    }
                    self.report_truncations(router);
                }
                ShardMessage::TruncationsResponse(token) => self.truncations.responded(from, token),
            }
        }
        router.run();
    }

    /// Runs the periodic tasks.
    pub(crate) fn tick(&mut self, router: &mut Router<'_>) {
        if router.state.is_sharded() && router.state.replicas.topics.is_leader {
            self.verifications.retry(router.state);
            known_leaders::note(router.state);
            self.fencer.tick(router);
            self.report_truncations(router);
            self.log_warnings(router.state);
        }
    }

    /// Completes a new topology, on a follower too.
    pub(crate) fn topology_changed(&self, state: &mut State) {
        known_leaders::recall(state);
        // A shard that has just appeared may lack this one's truncations. `cluster status` must not pass before the tick that sends them.
        if state.is_sharded() && state.replicas.topics.is_leader && truncations::exist(state) {
            let awaited = self.truncations.unconfirmed(state);
            state.config.topology.recovery_awaits.extend(awaited);
        }
    }

    /// It also follows each message that may be the first sign of a recovery, so that `cluster status` cannot pass in between.
    fn report_truncations(&mut self, router: &mut Router<'_>) {
        let mut awaited = self.truncations.report(router);
        let state = &mut *router.state;
        if state.metadata.registry().needs_fencing() {
            awaited.extend(state.remote_markers());
        }
        state.config.topology.recovery_awaits = awaited;
    }

    /// Samples them, so that an election or a start rarely causes one.
    fn log_warnings(&mut self, state: &State) {
        let (now, topology) = (state.timers.clock().elapsed, &state.config.topology);
        let (logged, due) = &mut self.logged;
        if now < *due.get_or_insert(now + topology.shard_timeout) {
            return;
        }
        let (shard, warnings) = (topology.shard(), topology.warnings());
        for warning in warnings.iter().filter(|warning| !logged.contains(warning)) {
            warn!(shard, "{warning}");
        }
        for warning in logged.iter().filter(|warning| !warnings.contains(warning)) {
            info!(shard, "resolved: {warning}");
        }
        self.logged = (warnings, None);
    }

    /// Responds to a client. If its request has changed the metadata, that waits until the other shards have the change.
    pub(crate) fn respond(&mut self, router: &mut Router<'_>, origin: Origin, body: Bytes) {
        match publishes(router.state) && self.publisher.collect(router.state) {
            true => self.publisher.hold(router.state, origin, body),
            false => router.respond(&origin, Ok(Some(body))),
        }
    }

    /// Responds to a request that takes access away, once every shard has the current metadata or the wait times out.
    pub(crate) fn respond_to_revocation(
        &mut self,
        router: &mut Router<'_>,
        origin: Origin,
        response: RevocationResponse,
    ) {
        if !publishes(router.state) {
            return router.respond(&origin, Ok(Some(response.confirmed)));
        }
        self.publisher.collect(router.state);
        let version = self.publisher.version();
        self.confirmations
            .hold(router.state, version, origin, response);
    }

    /// Ends a step. On the controller, it sends changed metadata, and the responses that have waited for it.
    pub(crate) fn publish(&mut self, router: &mut Router<'_>) {
        if publishes(router.state) {
            self.publisher.collect(router.state);
            let revocations = self
                .confirmations
                .poll(router.state, self.publisher.version());
            let others = self.publisher.poll(router.state);
            for (origin, body) in revocations.into_iter().chain(others) {
                router.respond(&origin, Ok(Some(body)));
            }
        }
    }
}

fn publishes(state: &State) -> bool {
    state.is_sharded()
        && state.config.topology.is_in_controller()
        && state.replicas.topics.is_leader
}

/// The response to a request that has timed out is ignored.
fn complete(router: &mut Router<'_>, token: u64, outcome: Outcome) {
    let now = router.state.timers.clock().elapsed;
    if router.state.outbox.finish(token, now) {
        router.complete(token, outcome);
    }
}
