//! Bugs in the fencing of group members that the model must detect.

use super::rules::{OlderEpoch, Rules};
use fencepost_spec::properties::Id::{self, *};

/// A bug injected into the rules of the group.
#[derive(Clone, Copy, Debug)]
pub struct Mutant {
    /// Its ID.
    pub id: &'static str,
    /// The bug, in one sentence.
    pub description: &'static str,
    /// The scenario that kills it.
    pub scenario: &'static str,
    /// A property that it violates there.
    pub violates: Id,
    pub(super) edit: fn(&mut Rules),
}

/// Every mutant.
pub const MUTANTS: &[Mutant] = &[
    Mutant {
        id: "G01",
        description: "TxnOffsetCommit accepts a member whose session has expired.",
        scenario: "consumer-zombie",
        violates: S6,
        edit: |r| r.checks_member = false,
    },
    Mutant {
        id: "G02",
        description: "TxnOffsetCommit accepts any older member epoch.",
        scenario: "consumer-revocation",
        violates: S6,
        edit: |r| r.older_epoch = OlderEpoch::Any,
    },
    Mutant {
        id: "G03",
        description: "TxnOffsetCommit accepts an older member epoch for a partition that the member lost and got back.",
        scenario: "consumer-revocation",
        violates: S6,
        edit: |r| r.older_epoch = OlderEpoch::Held,
    },
    Mutant {
        id: "G04",
        description: "TxnOffsetCommit requires the current member epoch, as before KIP-1251.",
        scenario: "consumer-zombie",
        violates: S7,
        edit: |r| r.older_epoch = OlderEpoch::None,
    },
    Mutant {
        id: "G05",
        description: "TxnOffsetCommit rejects an older member epoch for a partition that is pending revocation.",
        scenario: "consumer-zombie",
        violates: S7,
        edit: |r| r.older_epoch = OlderEpoch::AssignedSince,
    },
    Mutant {
        id: "G06",
        description: "A partition is assigned before its previous owner has revoked it.",
        scenario: "consumer-zombie",
        violates: S6,
        edit: |r| r.waits_for_revocation = false,
    },
    Mutant {
        id: "G07",
        description: "A partition's new owner fetches its offset while that of the previous owner is pending.",
        scenario: "consumer-zombie",
        violates: S6,
        edit: |r| r.fetch_is_stable = false,
    },
    Mutant {
        id: "G08",
        description: "The application commits with the latest group metadata, although it has revoked the partition since it polled.",
        scenario: "consumer-revocation",
        violates: S6,
        edit: |r| r.metadata_from_poll = false,
    },
];
