//! Fail-over and restart: the log is truncated to what is replicated, and the producer state is
//! rebuilt from the last snapshot and the log after it.
//!
//! SOURCE: `UnifiedLog.rebuildProducerState`; KAFKA-6683 (a snapshot past its offset).

use super::deviations::{bug, repair};
use super::{Parked, ParkedRequest, Partition, ProducerEntry, produce};
use crate::actors::{Out, Step};
use crate::clone_in_place;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::rules::ProtocolRules;

/// The producer state as of an offset.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Snapshot {
    /// It covers the log below this offset.
    pub offset: Offset,
    /// The entries, each with its last batch only.
    pub producers: List<ProducerEntry, 2>,
}

clone_in_place!(Snapshot {
    values: [offset],
    lists: [],
    lists_of_others: [producers],
});

impl Partition {
    /// Writes a snapshot of the producer state.
    pub fn write_snapshot(&mut self, rules: &ProtocolRules) -> Step {
        if self.recovering || self.log_end == Offset(0) {
            return Step::NotEnabled;
        }
        let mut producers = self.producers.clone();
        if !repair::snapshot_keeps_batches(rules) {
            for entry in &mut producers {
                let older = entry.batches.len().saturating_sub(1);
                entry.batches.drain(..older);
            }
        }
        if bug::omits_open_transactions(rules) {
            producers.iter_mut().for_each(|it| it.open = None);
        }
        let mut offset = self.log_end;
        bug::misplace_snapshot(rules, self, &mut offset);
        self.snapshot = Some(Box::new(Snapshot { offset, producers }));
        Step::Handled
    }

    /// Fails over to another replica, which has only the replicated records and must rebuild its state.
    pub fn fail_over(&mut self, out: &mut Out) -> Step {
        if self.recovering {
            return Step::NotEnabled;
        }
        let hw = self.high_watermark;
        self.log.retain(|r| r.offset < hw);
        // A follower that has fetched further truncates too (KIP-101).
        if let Some(follower) = &mut self.follower {
            follower.retain(|r| r.offset < hw);
        }
        self.log_end = hw;
        self.applied = self.applied.min(hw);
        self.stop(out);
        Step::Handled
    }

    /// Restarts the broker with its whole log.
    pub fn restart(&mut self, out: &mut Out) -> Step {
        if self.recovering {
            return Step::NotEnabled;
        }
        self.stop(out);
        Step::Handled
    }

    /// Promotes the out-of-sync replica, once it has fetched everything that the leader still has.
    pub fn promote_follower(&mut self, out: &mut Out) -> Step {
        let Some(follower) = self.follower.as_ref() else {
            return Step::NotEnabled;
        };
        let last = follower.last().map(|r| r.offset);
        let behind = self.log.iter().any(|r| last.is_none_or(|l| r.offset > l));
        if behind || self.recovering {
            return Step::NotEnabled;
        }
        let Some(log) = self.follower.take() else {
            return Step::NotEnabled;
        };
        self.log = *log;
        self.stop(out);
        Step::Handled
    }

    /// Deletes the topic. Waiting requests fail with an error that makes the client look up the leader, which no longer
    /// exists.
    pub fn delete(&mut self, out: &mut Out) {
        self.stop(out);
        *self = Partition {
            deleted: true,
            ..Partition::new(self.index, self.pace)
        };
    }

    fn stop(&mut self, out: &mut Out) {
        self.recovering = true;
        self.producers.clear();
        self.producer_history = self.producer_history.emptied();
        self.verification.clear();
        self.aborted.clear();
        self.unreplicated.clear();
        if self
            .snapshot
            .as_ref()
            .is_some_and(|s| s.offset > self.log_end)
        {
            self.snapshot = None;
        }
        for parked in std::mem::take(&mut self.parked) {
            out.send(unavailable(&parked));
        }
        for waiting in std::mem::take(&mut self.waiting) {
            out.send(lost(waiting.answer));
        }
    }

    /// Rebuilds the producer state: the snapshot, then the log from its offset on.
    pub fn recover_state(&mut self, rules: &ProtocolRules) -> Step {
        if !self.recovering {
            return Step::NotEnabled;
        }
        self.recovering = false;
        let mut from = Offset(0);
        if let Some(snapshot) = &self.snapshot
            && !repair::ignores_snapshot(rules, self, snapshot.offset)
        {
            self.producers = snapshot.producers.clone();
            from = snapshot.offset;
        }
        self.rebuild(rules, from);
        Step::Handled
    }

    fn rebuild(&mut self, rules: &ProtocolRules, from: Offset) {
        let index = Self::from_log(rules, self);
        let (records, aborted) = (self.log.clone(), index.aborted);
        for record in records.iter().filter(|r| r.offset >= from) {
            self.remember(rules, record);
        }
        self.aborted = aborted;
        self.unreplicated = index.unreplicated;
    }

    /// Rebuilds a partition from its whole log, without a snapshot. Recovery takes the aborted index from here, because
    /// that index is a separate file and survives a restart.
    pub fn from_log(rules: &ProtocolRules, partition: &Partition) -> Partition {
        let mut fresh = Partition::new(partition.index, partition.pace);
        fresh.high_watermark = partition.high_watermark;
        fresh.producer_history = partition.producer_history.emptied();
        for record in &partition.log {
            fresh.remember(rules, record);
        }
        fresh
    }
}

fn unavailable(parked: &Parked) -> Message {
    let error = ErrorCode::NotLeaderOrFollower;
    match parked.request {
        ParkedRequest::Produce(m) => produce::response_to(&m, error),
        ParkedRequest::TxnOffsetCommit(m) => Message::TxnOffsetCommitResponse {
            correlation: m.correlation,
            error: ErrorCode::NotCoordinator,
        },
    }
}

/// Fails a response whose record was still awaiting replication.
fn lost(response: Message) -> Message {
    match response {
        Message::ProduceResponse {
            correlation,
            identity,
            partition,
            sequence,
            ..
        } => Message::ProduceResponse {
            correlation,
            identity,
            partition,
            sequence,
            error: ErrorCode::NotLeaderOrFollower,
        },
        Message::TxnOffsetCommitResponse { correlation, .. } => Message::TxnOffsetCommitResponse {
            correlation,
            error: ErrorCode::NotCoordinator,
        },
        Message::WriteTxnMarkersResponse(mut m) => {
            m.error = ErrorCode::NotLeaderOrFollower;
            Message::WriteTxnMarkersResponse(m)
        }
        other => other,
    }
}
