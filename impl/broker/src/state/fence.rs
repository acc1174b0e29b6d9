//! Applies the [connection fence](fencepost::connection_fence) to the requests of a node.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use fencepost::connection_fence::{ConnectionFence, Request, RequestKind, Verdict};
use fencepost::coordinator::{Claim, Coordinator};
use fencepost::partition::WriteTxnMarker;
use fencepost::types::{
    ProducerIdAndEpoch, Timestamp, TransactionResult, TransactionVersion, TransactionalId,
};
use kafka_protocol::ResponseError;
use tracing::debug;

use super::connections::{ConnectionId, Connections};
use super::software::Software;
use crate::protocol::rejection::RequestError;

/// How long the fence remembers an idle producer. TCP gives up on a stalled connection long before that.
pub(super) const MAX_IDLE_MS: i64 = 24 * 60 * 60 * 1000;

/// Counts the requests that the fence has stopped. Clones share the count, so it survives a change of leader.
#[derive(Clone, Debug, Default)]
pub(crate) struct FencedRequests(Arc<AtomicU64>);

impl FencedRequests {
    pub(crate) fn count(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The fence, borrowed for one request.
pub(crate) struct RequestFence<'a> {
    pub(crate) connections: &'a mut Connections,
    pub(crate) connection: ConnectionId,
    pub(crate) coordinator: &'a Coordinator,
    pub(crate) fenced: FencedRequests,
    pub(crate) software: Software,
}

impl RequestFence<'_> {
    /// Returns a retriable error if the request may belong to an earlier transaction. `content` tells it from the producer's other
    /// requests in flight, and is the same in its retry.
    pub(crate) fn admit(
        &mut self,
        id: &TransactionalId,
        claim: Claim,
        kind: RequestKind,
        content: impl Hash,
        now: Timestamp,
    ) -> Result<Option<ResponseError>, RequestError> {
        let (Some(producer_id), Some(producer_epoch)) = (claim.producer_id, claim.producer_epoch)
        else {
            return Ok(None);
        };
        let producer = ProducerIdAndEpoch {
            producer_id,
            producer_epoch,
        };
        // Such a request gets Kafka's error, and must neither use memory nor displace the real epoch.
        if !self.may_be_current(id, producer, kind) {
            return Ok(None);
        }
        let request = Request {
            transactional_id: id,
            producer,
            kind,
            fingerprint: fingerprint((producer_id, producer_epoch, content)),
        };
        let verdict = self
            .connections
            .admit(self.connection, |fence, connection| {
                fence.admit(connection, request, now)
            });
        self.enforce(verdict, id, self.retriable_error(id, kind))
    }

    /// Returns a retriable error if an InitProducerId may be the late copy of one that was served.
    pub(crate) fn admit_init(
        &mut self,
        id: &TransactionalId,
        content: impl Hash,
        now: Timestamp,
    ) -> Result<Option<ResponseError>, RequestError> {
        // Its client needs the redirect.
        if self.coordinator.owner(id).is_err() {
            return Ok(None);
        }
        let verdict = self
            .connections
            .admit(self.connection, |fence, connection| {
                fence.admit_init(connection, id, fingerprint((id, content)), now)
            });
        self.enforce(verdict, id, ResponseError::CoordinatorLoadInProgress)
    }

    fn enforce(
        &self,
        verdict: Verdict,
        id: &TransactionalId,
        error: ResponseError,
    ) -> Result<Option<ResponseError>, RequestError> {
        let result = match verdict {
            Verdict::Serve => return Ok(None),
            Verdict::Reject => Ok(Some(error)),
            Verdict::Close => Err(RequestError::RetiredConnection),
        };
        self.fenced.0.fetch_add(1, Ordering::Relaxed);
        debug!(transactional_id = ?id.as_str(), ?error, "rejecting a request that may be late");
        result
    }

    /// Kafka returns these while a coordinator loads, so clients retry them on the same connection and take the request as not applied.
    fn retriable_error(&self, id: &TransactionalId, kind: RequestKind) -> ResponseError {
        match kind {
            RequestKind::Produce => ResponseError::NotEnoughReplicas,
            // After each abort on another shard, KafkaJS has an offset commit rejected. It retries no other error of that request.
            RequestKind::TxnOffsetCommit
                if self.software == Software::PossiblyKafkaJs
                    && self.coordinator.owner(id).is_err() =>
            {
                ResponseError::UnknownTopicOrPartition
            }
            RequestKind::AddToTxn | RequestKind::TxnOffsetCommit | RequestKind::EndTxn(_) => {
                ResponseError::CoordinatorLoadInProgress
            }
        }
    }

    fn may_be_current(
        &self,
        id: &TransactionalId,
        producer: ProducerIdAndEpoch,
        kind: RequestKind,
    ) -> bool {
        let Ok(partition) = self.coordinator.owner(id) else {
            // Another shard has the coordinator, and verifies a write later.
            return matches!(kind, RequestKind::Produce | RequestKind::TxnOffsetCommit);
        };
        partition.get(id).is_some_and(|slot| {
            let stored = slot.current();
            stored.producer_id == producer.producer_id
                && stored.producer_epoch == Some(producer.producer_epoch)
        })
    }
}

fn fingerprint(content: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    content.hash(&mut hasher);
    hasher.finish()
}

/// Tells the fence of another shard's marker. Only an abort that keeps its producer's epoch matters.
pub(crate) fn record_remote_marker(
    fence: &mut ConnectionFence,
    marker: &WriteTxnMarker,
    now: Timestamp,
) {
    if marker.result == TransactionResult::Abort
        && marker.transaction_version != TransactionVersion::V2
    {
        let producer = ProducerIdAndEpoch {
            producer_id: marker.producer_id,
            producer_epoch: marker.producer_epoch,
        };
        fence.record_remote_abort(producer, now);
    }
}
