//! The transaction-state partition: a replicated log with an appended and a committed part.
//!
//! The committed part is kept compacted (the last record of each id), which loses nothing: load
//! reads no more than that. An election truncates what is not replicated.

mod actor;
mod deviations;
pub(crate) mod tail;

use crate::actors::{LoadedLog, Out, Step};
use crate::clone_in_place;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{AppendTxnRecord, AppendTxnRecordResponse, Message};
use crate::protocol::transaction_metadata::TransactionMetadata;
use crate::protocol::types::{BrokerId, CoordinatorEpoch, List};
use tail::TimedOut;

/// The log of `__transaction_state`, for the ids of the scenario.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionLog {
    /// The leader.
    pub leader: BrokerId,
    /// The leader epoch, which is also the coordinator epoch.
    pub epoch: CoordinatorEpoch,
    /// Replicated: the last record by transactional id; `None` where there is none or a tombstone.
    pub committed: List<Option<TransactionMetadata>, 2>,
    /// Appended by the leader, not replicated yet.
    pub appended: List<AppendTxnRecord, 2>,
    /// Which of those have timed out.
    pub(crate) timed_out: TimedOut,
    /// Whether the leader's load has failed, or an older one has replaced its cache. It then serves nothing until the next election.
    pub(crate) leader_has_no_cache: bool,
}

clone_in_place!(TransactionLog {
    values: [leader, epoch, timed_out, leader_has_no_cache],
    lists: [committed, appended],
});

impl TransactionLog {
    /// An empty log that broker 0 leads.
    pub fn new(ids: usize) -> Self {
        Self {
            leader: BrokerId(0),
            epoch: CoordinatorEpoch(0),
            committed: (0..ids).map(|_| None).collect(),
            appended: List::new(),
            timed_out: TimedOut::NONE,
            leader_has_no_cache: false,
        }
    }

    /// Appends a coordinator's record if it is from the current leader. `fails` injects NOT_ENOUGH_REPLICAS.
    pub fn append(&mut self, record: &AppendTxnRecord, fails: bool, out: &mut Out) {
        if record.coordinator_epoch != self.epoch {
            self.respond(record, ErrorCode::NotLeaderOrFollower, out);
        } else if fails {
            self.respond(record, ErrorCode::NotEnoughReplicas, out);
        } else {
            self.appended.push(*record);
        }
    }

    /// The oldest appended record reaches every replica.
    pub fn commit(&mut self, out: &mut Out) -> Step {
        if self.appended.is_empty() {
            return Step::NotEnabled;
        }
        let record = self.appended.remove(0);
        self.committed[usize::from(record.transactional_id.0)] = record.value;
        self.respond(&record, ErrorCode::None, out);
        Step::Handled
    }

    /// Elects a new leader and truncates unreplicated records.
    pub fn elect(&mut self, leader: BrokerId) {
        self.leader = leader;
        self.epoch = CoordinatorEpoch(self.epoch.0 + 1);
        self.appended.clear();
        self.timed_out = TimedOut::NONE;
        self.leader_has_no_cache = false;
    }

    fn respond(&self, record: &AppendTxnRecord, error: ErrorCode, out: &mut Out) {
        out.send(Message::AppendTxnRecordResponse(AppendTxnRecordResponse {
            broker: record.broker,
            coordinator_epoch: record.coordinator_epoch,
            transactional_id: record.transactional_id,
            value: record.value,
            error,
        }));
    }
}

impl From<TransactionLog> for Box<LoadedLog> {
    fn from(log: TransactionLog) -> Self {
        Box::new(LoadedLog {
            leader: log.leader,
            epoch: log.epoch,
            committed: log.committed,
            appended: log.appended,
        })
    }
}

impl LoadedLog {
    pub(crate) fn to_log(&self) -> TransactionLog {
        TransactionLog {
            leader: self.leader,
            epoch: self.epoch,
            committed: self.committed.clone(),
            appended: self.appended.clone(),
            ..TransactionLog::new(0)
        }
    }
}
