//! Transactions that the broker must time out, and one that it must not.

use std::time::Instant;

use fencepost_client::TransactionResult::Commit;
use fencepost_simulation::history::Kind;

use super::super::history::{ABANDONED_TEXT, PARTITIONS};
use super::Producer;
use crate::suite::context::{Outcome, Stop};

const SHORT_TIMEOUT_MS: i32 = 3000;

impl Producer<'_> {
    /// Leaves a transaction to time out. Returns whether all of its writes were acknowledged.
    pub(in super::super) fn abandon(&mut self) -> Result<bool, Stop> {
        self.init(SHORT_TIMEOUT_MS)?;
        let written = self.write();
        self.record_end(Kind::Fail, ABANDONED_TEXT);
        match written {
            Ok(()) => Ok(true),
            // On a slow broker, the timeout can expire between two writes.
            Err(Stop::Wrong(_)) if self.client.run.history.has_written(self.client.txn) => {
                Ok(false)
            }
            Err(stop) => Err(Stop::Unclear(stop.reason())),
        }
    }

    /// Leaves a transaction without records to time out. It has offsets if the producer has inputs, and otherwise only partitions.
    pub(in super::super) fn abandon_without_records(&mut self) -> Outcome {
        self.init(SHORT_TIMEOUT_MS)?;
        self.begin();
        if self.inputs.is_empty() {
            self.add_partitions(&Vec::from_iter(0..PARTITIONS));
        }
        self.add_groups();
        self.add_offsets();
        let written = self.client.complete_additions();
        self.record_end(Kind::Fail, ABANDONED_TEXT);
        ignoring_rejection(written)
    }

    /// Tries to commit the abandoned transaction. If the broker acknowledges that, it owes the records.
    pub(in super::super) fn commit_late(&mut self) {
        self.client.valid_until = Some(Instant::now());
        if self.end_txn(self.identity, Commit).is_ok() {
            self.record_end(Kind::Ok, "EndTxn Commit -> NONE");
        }
    }

    /// Commits a transaction with a short timeout. Returns whether it was in time.
    pub(in super::super) fn commit_before_idling(&mut self) -> Result<bool, Stop> {
        self.init(SHORT_TIMEOUT_MS)?;
        let committed = self.transact(Some(Commit));
        let is_in_time = committed.is_ok();
        ignoring_rejection(committed)?;
        Ok(is_in_time)
    }

    /// Commits another transaction, long after the first. Its timeout must count from its own start.
    pub(in super::super) fn commit_after_idling(&mut self) -> Outcome {
        ignoring_rejection(self.transact(Some(Commit)))
    }
}

/// A short timeout can expire on a slow broker. The client has recorded any rejection that came earlier.
fn ignoring_rejection(outcome: Outcome) -> Outcome {
    match outcome {
        Err(Stop::Wrong(_)) => Ok(()),
        other => other,
    }
}
