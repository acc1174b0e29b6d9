//! Serves the markers and verifications of other shards, whose metadata may be older or newer than this shard's.

use std::time::Duration;

use fencepost::coordinator::{Correlation, Input, Request};
use fencepost::partition::WriteTxnMarker;
use fencepost::types::{RequestId, TopicPartition, TransactionResult};
use fencepost_storage::PartitionId;
use tracing::warn;

use crate::state::pending::Waiter;
use crate::state::queue::Work;
use crate::state::shard_message::{Marker, ShardMessage, Status, StatusQuery, Verification};
use crate::state::topology::LeaderId;
use crate::state::{State, fence, operator_markers, verification};

/// A verification fails at the first tick after it has waited this long for metadata.
const MAX_WAIT: Duration = Duration::from_millis(100);

#[derive(Debug)]
struct Received {
    from: LeaderId,
    token: u64,
    request: Verification,
    deadline: Duration,
}

/// The verifications that wait for metadata. They do not block later messages (mutant H07).
#[derive(Debug, Default)]
pub(super) struct Verifications(Vec<Received>);

impl Verifications {
    pub(super) fn serve(
        &mut self,
        state: &mut State,
        from: LeaderId,
        token: u64,
        request: Verification,
    ) {
        let deadline = state.timers.clock().elapsed + MAX_WAIT;
        self.attempt(
            state,
            Received {
                from,
                token,
                request,
                deadline,
            },
        );
    }

    pub(super) fn retry(&mut self, state: &mut State) {
        for received in std::mem::take(&mut self.0) {
            self.attempt(state, received);
        }
    }

    /// The transaction log holds topic names, so the marker finds the partition only if this shard knows it (mutant H08).
    fn attempt(&mut self, state: &mut State, received: Received) {
        let (from, token, ids) = (received.from, received.token, &received.request.partitions);
        let partitions = ids.len();
        match ids
            .iter()
            .map(|it| find(state, *it))
            .collect::<Option<Vec<_>>>()
        {
            Some(names) => {
                let own = state.pending.register(Waiter::RemoteVerification {
                    from,
                    token,
                    partitions,
                });
                let request = verification::request(received.request.transaction, names);
                state.queue.push(Input::Request(
                    Correlation(own),
                    Request::AddPartitionsToTxn(request),
                ));
            }
            None if state.timers.clock().elapsed < received.deadline => self.0.push(received),
            None => {
                let codes = vec![verification::UNAVAILABLE.code(); partitions];
                state
                    .outbox
                    .send(from, ShardMessage::VerifyResponse(token, codes));
            }
        }
    }
}

/// A partition that this shard has deleted, or does not have yet, has no records that need the marker.
pub(super) fn write_marker(state: &mut State, from: LeaderId, Marker(id, mut marker): Marker) {
    let token = marker.request.0;
    if state.config.connection_fence {
        fence::record_remote_marker(&mut state.connections.fence, &marker, state.timers.now());
    }
    let Some(at) = find(state, id) else {
        return state
            .outbox
            .send(from, ShardMessage::WriteMarkerResponse(token, 0));
    };
    if marker.result == TransactionResult::Commit && meets_earlier_transaction(state, &at, &marker)
    {
        warn!(partition = %at, producer_id = marker.producer_id.get(), "aborting a transaction whose outcome was lost in a recovery");
        marker.result = TransactionResult::Abort;
    }
    let request = RequestId(state.pending.register(Waiter::RemoteMarker { from, token }));
    state
        .queue
        .push(Work::marker(at, WriteTxnMarker { request, ..marker }));
}

/// Whether a backup has brought back an open transaction that had ended before the marker's own. It may have been aborted (mutant
/// H15). Under TV1, only a new instance of the producer has another epoch.
fn meets_earlier_transaction(state: &State, at: &TopicPartition, marker: &WriteTxnMarker) -> bool {
    let lineages = state
        .metadata
        .registry()
        .lineages(state.config.topology.shard());
    let bump = i16::from(marker.transaction_version.supports_epoch_bump());
    (lineages.len() > 1 || state.awaits_registration())
        && state
            .replicas
            .get(at)
            .and_then(|partition| partition.producers().get(marker.producer_id))
            .is_some_and(|producer| {
                producer.current_txn_first_offset.is_some()
                    && producer.epoch.get() < marker.producer_epoch.get() - bump
            })
}

/// Tells another shard whether the transaction that an operator's marker would end there is hanging.
pub(super) fn report_status(state: &mut State, from: LeaderId, token: u64, query: &StatusQuery) {
    let status = find(state, query.partition)
        .and_then(|at| operator_markers::status(state, query.producer_id, &at).ok());
    let response = ShardMessage::StatusResponse(token, status.map(Status));
    state.outbox.send(from, response);
}

fn find(state: &State, id: PartitionId) -> Option<TopicPartition> {
    let at = state.replicas.topics.partition_name(id);
    at.filter(|it| state.replicas.get(it).is_some())
}
