//! The inputs that both group coordinators get, and their outputs.

use crate::equivalence::forms::Retained;
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Correlation, GroupMember, TxnOffsetCommit, WriteTxnMarkers};
use fencepost_spec::types::*;

/// One name is a prefix of the other, so their keys are adjacent.
pub(super) const GROUPS: [&str; 2] = ["group", "group-2"];

/// The topic and number of each partition. The last one does not exist.
pub(super) const PARTITIONS: [(&str, i32); 4] = [("a", 0), ("a", 1), ("b", 0), ("b", 1)];

/// The index of the partition that does not exist, which is also the number of those that do.
pub(super) const UNKNOWN: usize = PARTITIONS.len() - 1;

/// Matches an output to its request. No two pending requests have the same.
pub(super) type Tag = u8;

#[derive(Clone, Debug)]
pub(in crate::equivalence) enum Input {
    Commit(Commit),
    /// The transaction coordinator's response to the verification of this commit.
    Verified(Commit, ErrorCode),
    Marker(Tag, WriteTxnMarkers),
    Fetch(Fetch),
    /// This many batches are replicated.
    Replicate(usize),
    /// A rebalance of this group begins.
    PrepareRebalance(usize),
    /// A rebalance runs to its end, and its record is replicated.
    Rebalance(Rebalance),
    NewLeader(Retained, Election),
}

/// TxnOffsetCommit or OffsetCommit.
#[derive(Clone, Debug, Hash)]
pub(in crate::equivalence) struct Commit {
    pub(super) tag: Tag,
    pub(super) group: usize,
    /// `None` for OffsetCommit.
    pub(super) producer: Option<(Identity, TransactionVersion)>,
    pub(super) member: Option<GroupMember>,
    /// At least one is valid.
    pub(super) offsets: Vec<(Target, Payload)>,
}

/// An element of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Target {
    /// The partition with this index.
    Partition(usize),
    /// The first partition, with metadata above `offset.metadata.max.bytes`.
    LargeMetadata,
}

#[derive(Clone, Debug)]
pub(in crate::equivalence) struct Fetch {
    pub(super) tag: Tag,
    pub(super) group: usize,
    /// `None` for all.
    pub(super) partitions: Option<Vec<usize>>,
    pub(super) require_stable: bool,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::equivalence) struct Rebalance {
    pub(super) group: usize,
    /// The member that gets the partitions. It joins if it is new.
    pub(super) owner: ProducerIndex,
    /// The previous owner, if it leaves.
    pub(super) leaving: Option<ProducerIndex>,
}

/// How production's next leader starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::equivalence) enum Election {
    /// It keeps running as a follower, and loads its log from memory.
    Running,
    /// It restarts, and loads its log one batch at a time.
    Restarted,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Output {
    /// AddPartitionsToTxn to the transaction coordinator.
    Verify {
        id: TransactionalId,
        producer: Identity,
        verify_only: bool,
    },
    /// Each partition's error, in the order of the request.
    Commit(Vec<(usize, ImplError)>),
    Marker(ImplError),
    Fetch(Result<Vec<(usize, Fetched)>, ImplError>),
}

/// A partition's committed offset, if it has one.
pub(super) type Fetched = Result<Option<Payload>, ImplError>;

/// The committed offset of a group and partition, or the pending one of a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StoredOffset {
    pub pending_for: Option<ProducerId>,
    pub group: usize,
    pub partition: usize,
    pub offset: Payload,
}

impl Target {
    pub(super) fn partition(self) -> usize {
        match self {
            Self::Partition(index) => index,
            Self::LargeMetadata => 0,
        }
    }

    pub(super) fn is_valid(self) -> bool {
        self != Self::Partition(UNKNOWN) && self != Self::LargeMetadata
    }
}

impl Commit {
    /// The model's request, which has one offset.
    pub(super) fn request(
        &self,
        (identity, version): (Identity, TransactionVersion),
    ) -> TxnOffsetCommit {
        TxnOffsetCommit {
            correlation: correlation(self.tag),
            transactional_id: TransactionalId(identity.producer_id.0),
            identity,
            member: self.member,
            offset: self.offsets[0].1,
            version,
            ghost: Ghost::NONE,
        }
    }
}

pub(super) fn correlation(tag: Tag) -> Correlation {
    Correlation {
        producer: ProducerIndex(0),
        number: tag,
        attempt: 0,
    }
}
