//! The group coordinator: generations, and the pending and committed offsets that the offsets partition stores.

mod actor;
mod coverage;
mod deviations;
mod expiry;
pub(crate) mod fail_over;
mod generation;
mod load;
mod markers;
mod membership;
mod offset_fetch;
mod txn_offset_commit;

pub use crate::protocol::guard::StagingGuard;
use deviations::bug;
pub use fail_over::DeposedGroup;
pub use membership::MemberSet;

use crate::clone_in_place;
use crate::protocol::message::WriteTxnMarkers;
use crate::protocol::types::*;
use crate::rules::groups::GroupRules;

/// Whether the group serves its members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum GroupState {
    /// Members own the input.
    Stable,
    /// Between two generations.
    PreparingRebalance,
}

/// A pending transactional offset, invisible until its marker is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Staged {
    /// The committer's producer ID and epoch.
    pub identity: Identity,
    /// The offset.
    pub offset: Payload,
    /// A marker for it is in the log, and not applied yet.
    pub decided: bool,
    /// The transaction that it belongs to.
    pub ghost: Ghost,
}

impl Staged {
    /// The null offset that deletes an expired one. No producer writes it.
    const TOMBSTONE: Self = Self {
        identity: Identity {
            producer_id: ProducerId(0),
            producer_epoch: ProducerEpoch::FIRST,
        },
        offset: Payload(0),
        decided: false,
        ghost: Ghost::NONE,
    };

    /// Whether it is the tombstone of an expired offset, which is pending only while a new leader loads the group.
    #[doc(hidden)]
    pub fn is_tombstone(&self) -> bool {
        *self == Self::TOMBSTONE
    }

    /// Whether a marker with this producer ID and epoch decides it.
    fn is_decided_by(&self, rules: &GroupRules, marker: Identity) -> bool {
        self.identity.producer_id == marker.producer_id
            && !bug::spares_newer_offset(rules, self.identity, marker)
    }
}

/// The group of a scenario.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Group {
    /// Stable or between generations.
    pub state: GroupState,
    /// The current generation.
    pub generation: Generation,
    /// The member that owns the input.
    pub member: ProducerIndex,
    /// The current members.
    pub members: MemberSet,
    /// The members whose instance ID another member has taken over.
    pub replaced: MemberSet,
    /// The committed offset; 0 if there is none.
    pub committed: Payload,
    /// Pending offsets: one per producer ID, plus those whose marker is not applied yet.
    pub staged: List<Staged, 2>,
    /// Markers in the log that are not applied yet.
    pub unapplied: List<WriteTxnMarkers, 1>,
    /// The group coordinator on the previous leader, while it still responds.
    pub deposed: Option<Box<DeposedGroup>>,
    /// The transactions whose offsets were committed.
    pub ghost_published: List<Ghost, 2>,
}

clone_in_place!(Group {
    values: [state, generation, member, members, replaced, committed],
    lists: [staged, unapplied, ghost_published],
    options: [deposed],
});

impl Default for Group {
    fn default() -> Self {
        Self {
            state: GroupState::Stable,
            generation: Generation(1),
            member: ProducerIndex(0),
            members: MemberSet::default().with(ProducerIndex(0)),
            replaced: MemberSet::default(),
            committed: Payload(0),
            staged: List::new(),
            unapplied: List::new(),
            deposed: None,
            ghost_published: List::new(),
        }
    }
}
