//! The responses of a recorded run.

use serde::{Deserialize, Serialize};

use super::request::{Pair, PartitionId};

/// A response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum RecordedResponse {
    /// InitProducerId, EndTxn.
    Identity {
        /// Error code, 0 for none.
        error: i16,
        /// The new producer ID and epoch.
        producer: Pair,
        /// KIP-939: the ongoing transaction's producer ID and epoch.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ongoing: Option<Pair>,
    },
    /// AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit: the first error.
    Plain {
        /// Error code, 0 for none.
        error: i16,
    },
    /// AddPartitionsToTxn of a broker, OffsetCommit, WriteTxnMarkers.
    Each {
        /// For each partition.
        verdicts: Vec<Verdict>,
    },
    /// OffsetFetch.
    Offsets {
        /// The groups.
        groups: Vec<OffsetsOf>,
    },
    /// Produce, in the broker's order.
    Produce {
        /// One for each batch.
        written: Vec<Written>,
    },
    /// Fetch.
    Fetch {
        /// The partitions.
        partitions: Vec<Fetched>,
    },
}

/// The result for a batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Written {
    /// The partition.
    pub at: PartitionId,
    /// Error code, 0 for none.
    pub error: i16,
    /// Offset of its first record, -1 for none.
    pub offset: i64,
}

/// A partition of a Fetch's response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fetched {
    /// The partition.
    pub at: PartitionId,
    /// Error code, 0 for none.
    pub error: i16,
    /// High watermark.
    pub high_watermark: i64,
    /// Last stable offset, -1 for none.
    pub last_stable_offset: i64,
    /// Aborted transactions: producer ID and first offset.
    pub aborted: Vec<(i64, i64)>,
    /// The batches.
    pub batches: Vec<Stored>,
}

/// A batch in a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    /// Offset of its first record.
    pub offset: i64,
    /// Offset of its last record.
    pub last: i64,
    /// Producer ID and epoch.
    pub producer: Pair,
    /// First sequence, -1 for none.
    pub sequence: i32,
    /// The transactional flag.
    pub transactional: bool,
    /// A marker: true for commit.
    pub marker: Option<bool>,
}

/// The result for one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// The transactional ID, producer ID or group.
    pub of: String,
    /// The partition.
    pub at: PartitionId,
    /// Error code, 0 for none.
    pub error: i16,
}

/// A group's offsets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OffsetsOf {
    /// The group.
    pub group: String,
    /// The group-level error code, 0 for none.
    pub error: i16,
    /// Each partition's offset (-1 for none) and error code.
    pub offsets: Vec<(PartitionId, i64, i16)>,
}
