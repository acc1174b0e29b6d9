//! `unreplicated-tail`: a new leader of the transaction log may have records above the high watermark.
//!
//! They are replicated like its own, unless the next election chooses a replica that lacks them. Every in-sync replica is such
//! a candidate, so that election is clean. The model's brokers are interchangeable, and stand for any of them.
//!
//! SOURCE: `TransactionStateManager.loadTransactionMetadata`, which reads up to the log end offset; KAFKA-21349.

use super::TransactionLog;
use crate::actors::{Out, Step};
use crate::protocol::types::BrokerId;

/// The unreplicated records whose append has timed out, so that no callback waits for them. The lowest bit is the oldest record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct TimedOut(u8);

impl TimedOut {
    pub(crate) const NONE: Self = Self(0);

    pub(super) fn insert(&mut self, position: usize) {
        self.0 |= 1 << position;
    }

    /// Drops the oldest record, and returns whether its append had timed out.
    fn pop_oldest(&mut self) -> bool {
        let had_timed_out = self.0 & 1 == 1;
        self.0 >>= 1;
        had_timed_out
    }

    pub(crate) fn count(self) -> u32 {
        self.0.count_ones()
    }
}

/// An election or restart after which the leader has this many of the oldest unreplicated records.
pub(super) fn elect(log: &mut TransactionLog, leader: BrokerId, records: u8) -> Step {
    let mut tail = std::mem::take(&mut log.appended);
    tail.truncate(records.into());
    log.elect(leader);
    log.appended = tail;
    Step::Handled
}

/// Replicates the oldest record. No callback waits for one of an earlier epoch, or for one whose append has timed out.
pub(super) fn commit_record(log: &mut TransactionLog, out: &mut Out) -> Step {
    let has_timed_out = log.timed_out.pop_oldest();
    if has_timed_out || has_tail(log) {
        return log.commit(&mut Out::default());
    }
    log.commit(out)
}

/// Whether the leader has inherited a record that is not replicated yet.
pub(crate) fn has_tail(log: &TransactionLog) -> bool {
    let oldest = log.appended.first();
    oldest.is_some_and(|record| record.coordinator_epoch != log.epoch)
}

/// The log as a load reads it, which does not tell inherited records from replicated ones.
pub(crate) fn as_loaded(log: &TransactionLog) -> TransactionLog {
    let mut log = log.clone();
    while has_tail(&log) {
        log.commit(&mut Out::default());
    }
    log
}
