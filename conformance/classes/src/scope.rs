//! The bounds of the searches.

use fencepost_spec::scenario::RuleSet;
use fencepost_spec::types::TransactionVersion::{self, Tv1, Tv2};

/// What a search varies. All of it at once would take hours.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Focus {
    /// Neighbouring producer IDs and epochs, both request versions, and the upgrade.
    Requests,
    /// Of two topics, and with different leaders.
    TwoPartitions,
    /// Three partitions, whose markers share a request.
    OneLeader,
    ErrorCodes,
    /// Callbacks of an earlier coordinator epoch, at any later point.
    StaleCallbacks,
    /// Each request and each load finds the clock earlier than the one before.
    EarlierClock,
    /// TV1 with the first format of the transaction log.
    VersionZero,
}

/// The bounds of one search.
pub(crate) struct Scope {
    pub name: &'static str,
    pub focus: Focus,
    /// The initial epoch, unless the transactional ID is new.
    pub start: Option<i16>,
    /// A step beyond this many epoch bumps is compared, but not followed.
    pub bumps: i32,
}

pub(crate) const SCOPES: [Scope; 8] = [
    Scope::new("first epochs", Focus::Requests, None, 2),
    Scope::new("last epochs", Focus::Requests, Some(32764), 5),
    Scope::new("two partitions", Focus::TwoPartitions, Some(32765), 3),
    Scope::new("every error code", Focus::ErrorCodes, Some(32766), 1),
    Scope::new("stale callbacks", Focus::StaleCallbacks, Some(32766), 1),
    Scope::new("one leader", Focus::OneLeader, Some(0), 1),
    Scope::new("earlier clock", Focus::EarlierClock, None, 2),
    Scope::new("version 0", Focus::VersionZero, None, 1),
];

impl Scope {
    const fn new(name: &'static str, focus: Focus, start: Option<i16>, bumps: i32) -> Self {
        Self {
            name,
            focus,
            start,
            bumps,
        }
    }

    /// Of two equally short sequences, that under the first version is reported.
    pub(crate) fn versions(&self, sets: &[RuleSet]) -> Vec<TransactionVersion> {
        let has_tv2 = sets.contains(&RuleSet::Tv2) && self.focus != Focus::VersionZero;
        let has_tv1 = sets.iter().any(|set| *set != RuleSet::Tv2);
        let versions = [has_tv2.then_some(Tv2), has_tv1.then_some(Tv1)];
        versions.into_iter().flatten().collect()
    }
}
