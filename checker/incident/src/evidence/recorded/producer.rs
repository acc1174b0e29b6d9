//! What a recording proves about one transactional ID: its state at the coordinator, and its writes that have no marker yet.
//!
//! Only a successful response proves that a transaction is Ongoing. Any request that may end it withdraws that proof.

use fencepost_conformance::recording::{Pair, PartitionId};
use std::collections::BTreeSet;

/// Where a transactional write goes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Target {
    Partition(PartitionId),
    /// A group's offset for this partition.
    Offset(String, PartitionId),
}

/// What a coordinator adds to a transaction. A recorded AddOffsetsToTxn does not name its group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Participant {
    Partition(PartitionId),
    Offsets,
}

impl Target {
    pub(super) fn participant(&self) -> Participant {
        match self {
            Self::Partition(partition) => Participant::Partition(partition.clone()),
            Self::Offset(..) => Participant::Offsets,
        }
    }
}

/// How a write relates to the coordinator's transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Timing {
    /// It was acknowledged before any request could end its transaction.
    InTime,
    /// It raced with the end of its transaction, so it may precede or follow the marker.
    Racing,
    /// It raced with the end, and an earlier batch of its transaction is in the same partition. If the last stable offset stops at
    /// this batch, the marker lies between the two.
    RacingAfterBatch,
    /// No transaction included its partition when it was sent (KAFKA-12671).
    Outside,
}

/// An acknowledged write.
#[derive(Clone, Debug)]
pub(super) struct Write {
    pub target: Target,
    pub producer: Pair,
    /// `None` for a group's offset.
    pub offset: Option<i64>,
    pub timing: Timing,
    /// The number of the event that acknowledged it.
    pub acknowledged_at: u64,
}

#[derive(Default)]
pub(super) struct Producer {
    /// The producer ID and epoch of the transaction that is known to be Ongoing.
    pub ongoing: Option<Pair>,
    /// Whether it was last initialized for two-phase commit (KIP-939).
    pub two_phase: bool,
    /// The number of the last event that may have ended a transaction.
    pub last_end: Option<u64>,
    /// The first write of each kind to each target, until something may have ended it.
    pub writes: Vec<Write>,
    /// The participants that the Ongoing transaction is known to have.
    added: BTreeSet<Participant>,
    /// The participants that were requested since the last confirmed end.
    requested: BTreeSet<Participant>,
    /// Whether the coordinator has no participants besides `requested`.
    is_requested_complete: bool,
    /// The newest producer ID and epoch that the coordinator has accepted or returned.
    current: Option<Pair>,
    former_producer_ids: BTreeSet<i64>,
    /// The producer ID and epoch of the last EndTxn under TV2, which no later transaction can have.
    pub ended_under_tv2: Option<Pair>,
}

impl Producer {
    /// Whether the coordinator has moved past this producer ID and epoch.
    pub(super) fn is_stale(&self, (id, epoch): Pair) -> bool {
        let is_older = |(current_id, current_epoch)| id == current_id && epoch < current_epoch;
        self.former_producer_ids.contains(&id) || self.current.is_some_and(is_older)
    }

    pub(super) fn learn(&mut self, producer: Pair) {
        if producer.0 < 0 || self.is_stale(producer) {
            return;
        }
        if let Some((former, _)) = self.current.replace(producer)
            && former != producer.0
        {
            self.former_producer_ids.insert(former);
        }
    }

    pub(super) fn has_ended_since(&self, event: u64) -> bool {
        self.last_end > Some(event)
    }

    pub(super) fn request(&mut self, participant: Participant) {
        self.requested.insert(participant);
    }

    /// Notes that the coordinator has accepted a participant, for a request sent at this event.
    pub(super) fn confirm_addition(&mut self, producer: Pair, added: Participant, sent_at: u64) {
        self.requested.insert(added.clone());
        if self.has_ended_since(sent_at) || self.is_stale(producer) {
            return;
        }
        self.learn(producer);
        if self.ongoing.replace(producer) != Some(producer) {
            self.added.clear();
        }
        self.added.insert(added);
    }

    /// Notes that the transaction may have ended at this event.
    pub(super) fn may_end(&mut self, event: u64) {
        self.last_end = Some(event);
        self.ongoing = None;
        self.is_requested_complete = false;
    }

    /// Notes the success of a request, sent at this event, that ends any transaction. Returns the writes that its markers end.
    pub(super) fn confirm_end(&mut self, sent_at: u64, now: u64) -> Vec<Write> {
        // The next transaction has begun meanwhile, and a delayed request may have ended that one (KAFKA-17754).
        if self.ongoing.is_some() {
            self.may_end(now);
            return Vec::new();
        }
        self.is_requested_complete = true;
        let requested = std::mem::take(&mut self.requested);
        let is_ended = |write: &mut Write| {
            let is_included = requested.contains(&write.target.participant());
            write.timing == Timing::InTime || is_included && write.acknowledged_at < sent_at
        };
        self.writes.extract_if(.., is_ended).collect()
    }

    /// Whether the Ongoing transaction's marker will end what this producer ID has written to the target.
    pub(super) fn will_end(&self, target: &Target, producer_id: i64) -> bool {
        // Only a commit shows which group an AddOffsetsToTxn has added.
        let is_same_group = |write: &Write| match (&write.target, target) {
            (Target::Offset(committed, _), Target::Offset(group, _)) => {
                write.timing == Timing::InTime && committed == group
            }
            (_, _) => false,
        };
        if matches!(target, Target::Offset(..)) && !self.writes.iter().any(is_same_group) {
            return false;
        }
        self.ongoing.is_some_and(|(id, _)| id == producer_id)
            && self.added.contains(&target.participant())
    }

    /// Whether the coordinator is known to have no transaction that includes the target.
    pub(super) fn excludes(&self, target: &Target) -> bool {
        self.is_requested_complete && !self.requested.contains(&target.participant())
    }

    /// The timing of a write that is sent now, if nothing ends its transaction before the response.
    pub(super) fn timing(&self, target: &Target, producer: Pair, adds_itself: bool) -> Timing {
        let is_stale = self.is_stale(producer);
        let is_in_time = if adds_itself {
            !is_stale && self.ended_under_tv2 != Some(producer)
        } else if self.excludes(target) {
            return Timing::Outside;
        } else {
            !is_stale && (self.ongoing.is_some() || self.last_end.is_none())
        };
        if is_in_time {
            Timing::InTime
        } else {
            self.racing(target)
        }
    }

    /// The timing of a write that is sent now, if it races with the end of its transaction.
    pub(super) fn racing(&self, target: &Target) -> Timing {
        let is_earlier_batch = |write: &Write| write.target == *target && write.offset.is_some();
        if self.writes.iter().any(is_earlier_batch) {
            Timing::RacingAfterBatch
        } else {
            Timing::Racing
        }
    }

    pub(super) fn add_write(&mut self, write: Write) {
        let is_covered = |earlier: &Write| {
            matches!(write.timing, Timing::InTime | Timing::Outside)
                && (earlier.timing, earlier.producer) == (write.timing, write.producer)
                && earlier.target == write.target
        };
        if !self.writes.iter().any(is_covered) {
            self.writes.push(write);
        }
    }
}
