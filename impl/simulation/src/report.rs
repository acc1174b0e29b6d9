//! Simulation statistics.

use std::ops::AddAssign;

use serde::Serialize;

use crate::history::{Event, Kind, Property, Violation, What};

/// How often each fault and outcome occurred. A run in which no fault took effect proves nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// Process crashes without power loss.
    pub crashes: u64,
    /// Power losses.
    pub power_losses: u64,
    /// Power losses that preserved only part of a file's unsynced writes.
    pub torn_writes: u64,
    /// Starts that truncated an incomplete journal write.
    pub cut_off: u64,
    /// Failed disk operations.
    pub io_errors: u64,
    /// Times that the disk became full.
    pub full_disks: u64,
    /// Steps of the broker's wall clock.
    pub clock_steps: u64,
    /// Dropped connections.
    pub cuts: u64,
    /// Transactions whose commit was acknowledged to the client.
    pub commits_acknowledged: u64,
    /// Transactions that definitely did not commit.
    pub aborts: u64,
    /// Transactions whose outcome is unknown to the client.
    pub unknown: u64,
    /// Committed records that were lost.
    pub lost: u64,
}

impl Counts {
    /// Counts the transactions of a history by outcome, and its lost records.
    pub(crate) fn add_outcomes(&mut self, history: &[Event], violations: &[Violation]) {
        for event in history {
            if let What::Txn(_) = event.what {
                match event.kind {
                    Kind::Invoke => {}
                    Kind::Ok => self.commits_acknowledged += 1,
                    Kind::Fail => self.aborts += 1,
                    Kind::Info => self.unknown += 1,
                }
            }
        }
        let is_lost =
            |it: &&Violation| matches!(it.property, Property::LostWrite | Property::UnseenMessage);
        self.lost = violations.iter().filter(is_lost).count() as u64;
    }
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.crashes += other.crashes;
        self.power_losses += other.power_losses;
        self.torn_writes += other.torn_writes;
        self.cut_off += other.cut_off;
        self.io_errors += other.io_errors;
        self.full_disks += other.full_disks;
        self.clock_steps += other.clock_steps;
        self.cuts += other.cuts;
        self.commits_acknowledged += other.commits_acknowledged;
        self.aborts += other.aborts;
        self.unknown += other.unknown;
        self.lost += other.lost;
    }
}
