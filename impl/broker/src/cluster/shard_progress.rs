//! Orders a shard's heartbeats, and detects a shard that was started on a backup without `cluster recover`.
//!
//! Raft cannot notice that all voters have gone back in time, but the other shards remember what the last leader had committed.
//! The controller and each other shard also store that about each other, once per term and after each metadata change.
//!
//! A backup that runs alone appends entries, and would look current after a restart. So its terms are [`Unreported`], and all have
//! the first one's start, until it reaches another shard.

use std::cmp::Ordering;
use std::fmt;

use fencepost_cluster::wire;
use fencepost_storage::Position;
use itertools::Itertools;
use uuid::Uuid;

/// How far a leader's journal has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Progress {
    pub(super) node: i32,
    pub(super) term: u64,
    /// Wall-clock milliseconds. They only tell apart two elections for one term.
    pub(super) elected_at: i64,
    /// The committed journal position at the election, or at that of the first [`Unreported`] term before it.
    pub(super) start: u64,
    pub(super) committed: u64,
    /// Counts the heartbeats.
    pub(super) number: u64,
}

wire!(struct Progress { node, term, elected_at, start, committed, number });

impl Progress {
    pub(super) fn is_after(&self, known: &Self) -> bool {
        (self.term, self.number) > (known.term, known.number)
    }

    /// Whether the sender has lost committed state, **if it still leads this term**. Otherwise its heartbeat was merely delayed.
    pub(super) fn contradicts(&self, known: &Self) -> bool {
        match self.term.cmp(&known.term) {
            // Another node may be a deposed leader that does not know it yet.
            Ordering::Less => self.node == known.node,
            Ordering::Equal => (self.node, self.elected_at) != (known.node, known.elected_at),
            Ordering::Greater => self.start < known.committed,
        }
    }

    /// Whether a note of it exposes a backup that `noted` does not: one from before its term, which began after the stop for the backup.
    pub(super) fn supersedes(&self, noted: &Self) -> bool {
        (self.term, self.committed > self.start) > (noted.term, noted.committed > noted.start)
    }

    /// A stored format.
    pub(super) fn to_text(self, lineage: Uuid) -> String {
        format!(
            "{lineage} {} {} {} {} {}",
            self.node, self.term, self.elected_at, self.start, self.committed
        )
    }

    pub(super) fn from_text(text: &str) -> Option<(Uuid, Self)> {
        let (lineage, node, term, elected_at, start, committed) = text.split(' ').next_tuple()?;
        let progress = Self {
            node: node.parse().ok()?,
            term: term.parse().ok()?,
            elected_at: elected_at.parse().ok()?,
            start: start.parse().ok()?,
            committed: committed.parse().ok()?,
            number: 0,
        };
        Some((lineage.parse().ok()?, progress))
    }
}

/// A term whose heartbeats have reported nothing beyond a journal position. Its text is a stored format.
pub(super) struct Unreported {
    pub(super) term: u64,
    pub(super) since: u64,
}

impl Unreported {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (term, since) = text.split_once(' ')?;
        Some(Self {
            term: term.parse().ok()?,
            since: since.parse().ok()?,
        })
    }

    /// The start of a later term. A leader in between may have reported more, without removing a note that is not its own.
    pub(super) fn inherited_by(&self, term: u64) -> Option<u64> {
        (self.term + 1 == term).then_some(self.since)
    }
}

impl fmt::Display for Unreported {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {}", self.term, self.since)
    }
}

/// Whether a leader's heartbeats follow its commits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reporting {
    /// Its term is noted as [`Unreported`].
    Withheld,
    /// Once this position is committed, the next leader cannot find that note. It would otherwise be fenced as outdated.
    From(Position),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_leader_that_raft_would_not_allow_contradicts_the_known_one() {
        let progress = |node, term, elected_at, start| Progress {
            node,
            term,
            elected_at,
            start,
            committed: start + 10,
            number: 0,
        };
        let stored = "00000000-0000-0000-0000-000000000007 1 5 100 20 30";
        let (lineage, known) = Progress::from_text(stored).unwrap();
        assert_eq!(progress(1, 5, 100, 20).to_text(lineage), stored);
        for (case, other, contradicts) in [
            ("the same leader", known, false),
            ("its successor", progress(2, 6, 50, 30), false),
            ("a deposed leader", progress(2, 4, 50, 0), false),
            (
                "a successor that lacks an entry",
                progress(2, 6, 200, 29),
                true,
            ),
            ("the same term again", progress(1, 5, 200, 20), true),
            ("an earlier term again", progress(1, 4, 200, 0), true),
        ] {
            assert_eq!(other.contradicts(&known), contradicts, "{case}");
        }
    }
}
