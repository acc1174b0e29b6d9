//! The rules of the group coordinator and its clients. A [mutant](super::Mutant) is an edit of them.

/// For which partitions TxnOffsetCommit accepts a member epoch below the current one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OlderEpoch {
    /// Those that the member has held since that epoch (KIP-1251).
    HeldSince,
    /// The same, but not those pending revocation.
    AssignedSince,
    /// Those that it holds now.
    Held,
    Any,
    None,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    /// TxnOffsetCommit rejects an unknown member ID.
    pub checks_member: bool,
    /// A member that has not reached the group epoch may commit, at its own epoch, only partitions that it holds. Kafka
    /// accepts any partition at the member's epoch.
    pub lagging_member_must_hold: bool,
    pub older_epoch: OlderEpoch,
    /// A partition is assigned only once its previous owner has acknowledged the revocation.
    pub waits_for_revocation: bool,
    /// OffsetFetch waits for pending transactional offsets (KIP-447).
    pub fetch_is_stable: bool,
    /// The application commits with the group metadata under which it polled the records.
    pub metadata_from_poll: bool,
}

impl Rules {
    pub(super) const KAFKA: Self = Self {
        checks_member: true,
        lagging_member_must_hold: false,
        older_epoch: OlderEpoch::HeldSince,
        waits_for_revocation: true,
        fetch_is_stable: true,
        metadata_from_poll: true,
    };
}
