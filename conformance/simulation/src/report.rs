//! What happened in simulations, in numbers.

use std::ops::AddAssign;

use serde::Serialize;

use crate::history::{Event, Kind, Property, Violation, What};

/// How often things really happened. A simulation in which nothing went wrong shows nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// The broker's process ended against its will, with its disk alive.
    pub crashes: u64,
    /// The power failed.
    pub power_losses: u64,
    /// A power loss left a part of what had been written to a file since its last flush, and took the rest.
    pub torn_writes: u64,
    /// A start met a write of the journal that was not whole, and cut it off.
    pub cut_off: u64,
    /// An operation of the disk failed.
    pub io_errors: u64,
    /// The disk became full.
    pub full_disks: u64,
    /// The broker's time of day moved.
    pub clock_steps: u64,
    /// A connection broke.
    pub cuts: u64,
    /// Transactions whose client was told that they are committed.
    pub commits_acknowledged: u64,
    /// Transactions that were surely not committed.
    pub aborts: u64,
    /// Transactions whose client does not know.
    pub unknown: u64,
    /// Committed records that were gone.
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
