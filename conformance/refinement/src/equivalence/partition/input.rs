//! The inputs that both partitions get, in the model's offsets and sequence numbers.

use crate::equivalence::forms::Retained;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Produce, WriteTxnMarkers};
use fencepost_spec::types::{Offset, ProducerId};

#[derive(Clone, Copy, Debug)]
pub(in crate::equivalence) enum Input {
    Produce(Produce),
    /// The coordinator's response to the verification of this request.
    Verified(Produce, ErrorCode),
    Marker(WriteTxnMarkers),
    /// The high watermark advances to this offset.
    Replicate(Offset),
    /// The state of one producer expires.
    Evict(ProducerId),
    /// The periodic check runs after every producer's expiration time.
    EvictAll,
    Snapshot,
    /// The batches below this offset leave memory, and remain in segments.
    Offload(Offset),
    /// The leadership ends, and a leader with this part of the log follows.
    NewLeader(Retained, Recovery),
}

/// How production's next leader gets its state. The model's always replays the log after the snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::equivalence) enum Recovery {
    /// It keeps running as a follower, and truncates its state in memory.
    Truncation,
    /// It restarts, and loads its log into memory.
    InMemory,
    /// It restarts, and replays its segments.
    FromSegments,
}

impl Input {
    /// The batch that this input may append.
    pub(super) fn batch(&self) -> Option<&Produce> {
        match self {
            Self::Produce(request) | Self::Verified(request, _) => Some(request),
            Self::Marker(_)
            | Self::Replicate(_)
            | Self::Evict(_)
            | Self::EvictAll
            | Self::Snapshot
            | Self::Offload(_)
            | Self::NewLeader(..) => None,
        }
    }
}
