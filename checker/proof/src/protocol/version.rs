//! What identifies a transaction in the formulas that both transaction versions share.

use super::state::*;
use crate::logic::{FALSE, TRUE, Term, all};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::types::TransactionVersion;

/// Under TV2 a producer ID and epoch identify a transaction, even before an instance holds them. Under TV1 many share them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// Transaction version 1.
    Tv1,
    /// Transaction version 2.
    Tv2,
}

impl Version {
    pub(crate) fn of(rules: &ProtocolRules) -> Self {
        match rules.transaction_version {
            TransactionVersion::Tv1 => Self::Tv1,
            TransactionVersion::Tv2 => Self::Tv2,
        }
    }

    /// The model's rule set for it.
    pub fn rule_set(self) -> RuleSet {
        match self {
            Self::Tv1 => RuleSet::Tv1,
            Self::Tv2 => RuleSet::Tv2,
        }
    }

    pub(super) fn flushed(self, t: Term) -> Term {
        match self {
            Self::Tv1 => txn_flushed(t),
            Self::Tv2 => flushed(held(t)),
        }
    }

    pub(super) fn commit_requested(self, t: Term) -> Term {
        match self {
            Self::Tv1 => txn_commit_requested(t),
            Self::Tv2 => commit_requested(held(t)),
        }
    }

    /// The transaction's application, or one that took it over, has requested a commit.
    pub(super) fn wanted(self, t: Term) -> Term {
        match self {
            Self::Tv1 => txn_commit_requested(t),
            Self::Tv2 => wanted(held(t)),
        }
    }

    pub(super) fn decided(self, t: Term, c: Term) -> Term {
        match self {
            Self::Tv1 => txn_decided(t, c),
            Self::Tv2 => decided(held(t), c),
        }
    }

    pub(super) fn can_be_decided(self, t: Term) -> Term {
        match self {
            Self::Tv1 => all([
                current(t.clone()) & is_current(held(t.clone())),
                !txn_decided(t.clone(), TRUE) & !txn_decided(t, FALSE),
            ]),
            Self::Tv2 => is_current(held(t)),
        }
    }

    /// An exception for KIP-939, which TV1 lacks.
    pub(super) fn with_takeover(self, exception: Term) -> Term {
        match self {
            Self::Tv1 => FALSE,
            Self::Tv2 => exception,
        }
    }
}
