//! The requests of a recorded run.

use serde::{Deserialize, Serialize};

/// Producer ID and epoch, -1 for none.
pub type Pair = (i64, i16);
/// Topic and partition.
pub type PartitionId = (String, i32);

/// A request that the model knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum RecordedRequest {
    /// InitProducerId.
    InitProducerId {
        /// Transactional ID, none for an idempotent producer.
        id: Option<String>,
        /// KIP-360: the expected producer ID and epoch.
        expected: Option<Pair>,
        /// KIP-939: enable2Pc.
        #[serde(default)]
        two_phase: bool,
        /// KIP-939: keepPreparedTxn.
        #[serde(default)]
        keep_prepared: bool,
    },
    /// AddPartitionsToTxn as clients send it.
    AddPartitions {
        /// Transactional ID.
        id: String,
        /// Producer ID and epoch.
        producer: Pair,
        /// The partitions.
        partitions: Vec<PartitionId>,
    },
    /// AddPartitionsToTxn as brokers send it.
    BrokerAdditions {
        /// For each transaction.
        transactions: Vec<Addition>,
    },
    /// AddOffsetsToTxn.
    AddOffsets {
        /// Transactional ID.
        id: String,
        /// Producer ID and epoch.
        producer: Pair,
    },
    /// EndTxn.
    EndTxn {
        /// From 5 on TV2's table applies.
        version: i16,
        /// Transactional ID.
        id: String,
        /// Producer ID and epoch.
        producer: Pair,
        /// Commit or abort.
        commit: bool,
    },
    /// Produce.
    Produce {
        /// From 12 on the leader adds its partition to the transaction.
        version: i16,
        /// Transactional ID.
        id: Option<String>,
        /// A batch for each partition.
        batches: Vec<Sent>,
    },
    /// TxnOffsetCommit.
    TxnOffsetCommit {
        /// From 5 on the group coordinator adds its partition to the transaction.
        version: i16,
        /// Transactional ID.
        id: String,
        /// Producer ID and epoch.
        producer: Pair,
        /// The group.
        #[serde(default)]
        group: String,
        /// The offsets to commit.
        #[serde(default)]
        offsets: Vec<(PartitionId, i64)>,
    },
    /// OffsetCommit, outside of any transaction.
    OffsetCommit {
        /// The group.
        group: String,
        /// The offsets to commit.
        offsets: Vec<(PartitionId, i64)>,
    },
    /// OffsetFetch.
    OffsetFetch {
        /// Whether a pending transactional offset is an error (KIP-447).
        require_stable: bool,
        /// The groups, each with its partitions; none for all.
        groups: Vec<(String, Option<Vec<PartitionId>>)>,
    },
    /// OffsetDelete and DeleteGroups: offsets of these groups may be gone.
    ForgetOffsets {
        /// The groups.
        groups: Vec<String>,
    },
    /// ConsumerGroupHeartbeat (KIP-848): a kind of group that the model does not have.
    ConsumerGroup {
        /// The group.
        group: String,
    },
    /// WriteTxnMarkers, as an operator or a coordinator sends it.
    WriteTxnMarkers {
        /// The markers.
        markers: Vec<RecordedMarker>,
    },
    /// DeleteTopics.
    DeleteTopics {
        /// By name.
        topics: Vec<String>,
    },
    /// Fetch.
    Fetch {
        /// read_committed.
        committed: bool,
        /// Partitions, each with the offset from which it is read.
        partitions: Vec<(PartitionId, i64)>,
    },
}

/// A batch in a Produce request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sent {
    /// The partition.
    pub at: PartitionId,
    /// Producer ID and epoch.
    pub producer: Pair,
    /// First sequence, -1 for none.
    pub sequence: i32,
    /// Records.
    pub count: i32,
    /// The transactional flag.
    pub transactional: bool,
}

/// A transaction of an AddPartitionsToTxn that a broker sends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addition {
    /// Transactional ID.
    pub id: String,
    /// Producer ID and epoch.
    pub producer: Pair,
    /// Verify the partitions without adding them.
    pub verify_only: bool,
    /// The partitions.
    pub partitions: Vec<PartitionId>,
}

/// A marker in a WriteTxnMarkers request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordedMarker {
    /// Producer ID and the marker's epoch.
    pub producer: Pair,
    /// Commit or abort.
    pub commit: bool,
    /// Epoch of the coordinator.
    pub coordinator_epoch: i32,
    /// The transaction version (KIP-1228), or 0 if the request has none.
    pub version: i8,
    /// The partitions.
    pub partitions: Vec<PartitionId>,
}
