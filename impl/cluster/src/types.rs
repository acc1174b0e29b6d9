//! openraft's types, as this package instantiates them.

use fencepost_storage::Position;
use fencepost_storage::replica::EncodedGroup;
use openraft::BasicNode;
use openraft::type_config::alias;
use openraft::vote::leader_id_std::{CommittedLeaderId, LeaderId};

use crate::identity::ReplicaId;
use crate::runtime::SteppedRuntime;

openraft::declare_raft_types!(
    pub(crate) Types:
        D = EncodedGroup,
        R = (),
        NodeId = ReplicaId,
        // At most one leader per term, so the term can serve as leader epoch and coordinator epoch.
        LeaderId = LeaderId<u64, ReplicaId>,
        AsyncRuntime = SteppedRuntime,
);

pub(crate) type Payload = openraft::EntryPayload<EncodedGroup, Membership>;
pub(crate) type Entry = openraft::Entry<CommittedLeaderId<u64>, Payload>;
pub(crate) type LogId = openraft::LogId<CommittedLeaderId<u64>>;
pub(crate) type Vote = openraft::Vote<LeaderId<u64, ReplicaId>>;
pub(crate) type Membership = openraft::Membership<ReplicaId, BasicNode>;
pub(crate) type StoredMembership = openraft::StoredMembership<CommittedLeaderId<u64>, Membership>;
pub(crate) type SnapshotMeta = alias::SnapshotMetaOf<Types>;
pub(crate) type Snapshot = alias::SnapshotOf<Types, Base>;
pub(crate) type Metrics = openraft::RaftMetrics<Types>;

/// Where the log starts. It is also the current snapshot: any later checkpoint of `generation` holds everything up to here.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Base {
    pub(crate) last: Option<LogId>,
    pub(crate) membership: StoredMembership,
    /// The journal position after entry `last`.
    pub(crate) position: Position,
    pub(crate) generation: u64,
}

impl Base {
    pub(crate) fn into_snapshot(self) -> Snapshot {
        let meta = SnapshotMeta {
            last_log_id: self.last,
            last_membership: self.membership.clone(),
        };
        Snapshot {
            meta,
            snapshot: self,
        }
    }
}

/// Roughly the memory that an entry takes.
pub(crate) fn entry_bytes(entry: &Entry) -> usize {
    match &entry.payload {
        openraft::EntryPayload::Normal(group) => size_of::<Entry>() + group.bytes.len(),
        openraft::EntryPayload::Blank | openraft::EntryPayload::Membership(_) => size_of::<Entry>(),
    }
}
