//! The result of a cluster simulation.

use std::fmt;
use std::ops::AddAssign;

use serde::Serialize;

use crate::coverage::Coverage;
use crate::history::{self, Event};
use crate::report::Counts;

/// What happened in one run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Outcome {
    /// The clients' operations, the faults and the elections.
    pub history: Vec<Event>,
    /// The counts that a single broker has too.
    pub counts: Counts,
    /// The counts of replication.
    pub replication: ReplicationCounts,
    /// What the run reached.
    pub coverage: Coverage,
    /// Empty if every property held.
    pub violations: Vec<Violation>,
}

/// A violation of a [`history::Property`], or of a property of responses, the journal or replication.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Violation {
    /// The property's name.
    pub property: &'static str,
    /// What was observed.
    pub evidence: String,
}

impl From<history::Violation> for Violation {
    fn from(violation: history::Violation) -> Self {
        Self {
            property: violation.property.name(),
            evidence: violation.description,
        }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}", self.property, self.evidence)
    }
}

/// How often each replication event or fault occurred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ReplicationCounts {
    /// Terms whose leader loaded its state, including planned transfers.
    pub elections: u64,
    /// Snapshots that replaced a replica's state.
    pub snapshots_installed: u64,
    /// Completed additions and removals of voters.
    pub membership_changes: u64,
    /// Runs in which a single broker became a cluster.
    pub migrations: u64,
    /// Full, one-way and partial network partitions.
    pub network_partitions: u64,
    /// Process pauses.
    pub pauses: u64,
    /// Corrupted files.
    pub corruptions: u64,
    /// Disks that were wiped, or replaced after corruption.
    pub disks_replaced: u64,
}

impl AddAssign for ReplicationCounts {
    fn add_assign(&mut self, other: Self) {
        self.elections += other.elections;
        self.snapshots_installed += other.snapshots_installed;
        self.membership_changes += other.membership_changes;
        self.migrations += other.migrations;
        self.network_partitions += other.network_partitions;
        self.pauses += other.pauses;
        self.corruptions += other.corruptions;
        self.disks_replaced += other.disks_replaced;
    }
}
