//! `unreplicated-tail`: a new leader of the transaction log may have records above the high watermark.
//!
//! They are replicated like its own, unless the next election chooses a replica that lacks them. Every in-sync replica is such
//! a candidate, so that election is clean. The model's brokers are interchangeable, and stand for any of them.
//!
//! SOURCE: `TransactionStateManager.loadTransactionMetadata`, which reads up to the log end offset; KAFKA-21349.

use crate::actors::coordinator::TransactionLog;
use crate::actors::{Out, Step};
use crate::protocol::types::BrokerId;

/// An election or restart after which the leader has the oldest unreplicated records.
pub(crate) fn elect(
    (log, timed_out): (&mut TransactionLog, &mut u8),
    leader: BrokerId,
    records: u8,
) {
    let mut tail = std::mem::take(&mut log.appended);
    tail.truncate(records.into());
    log.elect(leader);
    (log.appended, *timed_out) = (tail, 0);
}

/// Replicates the oldest record. No callback waits for one of an earlier epoch, or for one whose append has timed out.
pub(crate) fn commit_record(
    (log, timed_out): (&mut TransactionLog, &mut u8),
    out: &mut Out,
) -> Step {
    let is_awaited = !has_tail(log) && *timed_out & 1 == 0;
    *timed_out >>= 1;
    let step = log.commit(out);
    if !is_awaited {
        out.messages.clear();
    }
    step
}

/// Whether the leader has inherited a record that is not replicated yet.
pub(super) fn has_tail(log: &TransactionLog) -> bool {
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
