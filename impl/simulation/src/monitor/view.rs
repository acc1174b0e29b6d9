//! What every check of the monitor can see.

use std::cell::RefCell;
use std::collections::BTreeMap;

use fencepost_codec::ErrorCode;
use fencepost_storage::Position;
use kafka_protocol::ResponseError;

use super::request::{Body, Request};
use crate::coverage::{Category, Coverage};
use crate::reference::{Log, Partition, Reference, Topic, TopicRef};
use crate::swarm::Expiry;
use crate::topology::CONTROLLER;

/// A property's name and the evidence.
pub(crate) type Failure = (&'static str, String);
pub(super) type Verdict<T = ()> = Result<T, Failure>;

/// The journal has an entry that no request, timeout or retention accounts for.
pub(super) const UNREQUESTED: &str = "unrequested-write";
/// A request succeeded, but the committed journal lacks its effect.
pub(super) const UNWRITTEN: &str = "unwritten-acknowledgement";
/// No state that the journal had during a request gives its response.
pub(crate) const WRONG_RESPONSE: &str = "wrong-response";
pub(crate) const HEALTHY_REJECTED: &str = "healthy-producer-rejected";
pub(crate) const EARLY: &str = "expired-early";
pub(crate) const LATE: &str = "expired-late";

/// How long after its deadline a periodic check may act, in milliseconds.
pub(crate) const SLACK: i64 = 400;

/// Returns a violation of a property unless the condition holds.
macro_rules! ensure {
    ($condition:expr, $property:expr, $($evidence:tt)+) => {
        let holds: bool = $condition;
        if !holds {
            return Err(($property, format!($($evidence)+)));
        }
    };
}
pub(crate) use ensure;

/// The settings and faults that decide which bounds apply.
#[derive(Clone, Debug)]
pub(crate) struct Conditions {
    pub expiry: Expiry,
    pub fetch_max_bytes: usize,
    pub has_authorizer: bool,
    pub is_cluster: bool,
    pub is_sharded: bool,
    /// Whether a node may respond from outdated metadata.
    pub has_stale_nodes: bool,
    /// Whether responses wait for nothing but a fast disk.
    pub is_fast: bool,
    pub has_clock_stepped: bool,
    pub is_corrupt: bool,
    pub leader_epoch: i32,
    /// The journal position that the leader loaded.
    pub term_start: Position,
    /// Since when the leader has run without a pause.
    pub stable_since: i64,
    pub recovery: Recovery,
}

/// What a return to an earlier state suspends, on every shard. Each response must still follow from its own shard's journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Recovery {
    /// The last one, if any, had ended by this time.
    Ended(i64),
    /// The shards agree with each other, but end the transactions and remove the transactional IDs without a request.
    Consistent,
    /// They may also disagree on transactions and metadata, and lower committed offsets.
    Lossy,
}

impl Conditions {
    pub(super) fn is_recovering(&self) -> bool {
        !matches!(self.recovery, Recovery::Ended(_))
    }

    /// Whether a recovery may remove transactional IDs. The operator can see it end a few ticks before a coordinator has aborted its
    /// transactions and removed their IDs. That coordinator rejects requests meanwhile.
    pub(super) fn may_remove_ids(&self, time: i64) -> bool {
        match self.recovery {
            Recovery::Ended(end) => time <= end + SLACK,
            Recovery::Consistent | Recovery::Lossy => true,
        }
    }

    pub(super) fn is_overdue(&self, deadline: i64, time: i64) -> bool {
        !self.has_clock_stepped
            && !self.is_recovering()
            && time > deadline.max(self.stable_since) + SLACK
    }
}

/// What is known of one shard.
#[derive(Debug)]
pub(crate) struct Shard {
    pub reference: Reference,
    pub conditions: Conditions,
    /// See [`super::History`].
    pub recoveries: Vec<(Position, i32)>,
}

pub(super) struct View<'a> {
    pub shards: &'a [Shard],
    /// The shard whose journal entry or response is checked. The next two fields are its own.
    pub shard: usize,
    pub reference: &'a Reference,
    pub conditions: Conditions,
    /// The requests that have reached a broker and have no response. Only they can cause a journal entry.
    pub unresolved: &'a BTreeMap<u64, Request>,
    pub coverage: &'a RefCell<Coverage>,
    /// When the response was sent, or the entry was proposed.
    pub now: i64,
}

impl<'a> View<'a> {
    pub(super) fn reach(&self, behaviour: &'static str) {
        self.coverage
            .borrow_mut()
            .reach(Category::Behaviour, behaviour);
    }

    pub(super) fn is_sharded(&self) -> bool {
        self.shards.len() > 1
    }

    /// Whether the controller has deleted a topic. A shard that still has it gets no more markers for it.
    pub(super) fn is_deleted(&self, topic: &Topic) -> bool {
        self.shards[CONTROLLER]
            .reference
            .live()
            .all(|it| it.id != topic.id)
    }

    /// Passes on the verdict of a rule that relates several shards, unless they may be of different ages.
    pub(super) fn across_shards(&self, verdict: Verdict) -> Verdict {
        if self.conditions.recovery == Recovery::Lossy {
            Ok(())
        } else {
            verdict
        }
    }

    /// Those for this shard, the newest first.
    pub(super) fn requests(&self) -> impl Iterator<Item = &'a Request> + use<'a> {
        let shard = self.shard;
        self.unresolved
            .values()
            .rev()
            .filter(move |it| it.shard == shard)
    }

    pub(super) fn is_requested(&self, matches: impl Fn(&Body) -> bool) -> bool {
        self.requests().any(|it| matches(&it.body))
    }

    /// Whether a leader that acts only at `time` has missed this deadline.
    pub(super) fn is_overdue(&self, deadline: i64, time: i64) -> bool {
        self.conditions.is_overdue(deadline, time)
    }

    /// Checks that a partition's error code agrees with its existence. Returns it if it has existed throughout the request.
    pub(super) fn partition(
        &self,
        topic: &TopicRef,
        index: i32,
        since: Position,
        code: i16,
    ) -> Verdict<Option<(&'a Topic, &'a Log)>> {
        use ResponseError::{
            InconsistentTopicId, UnknownServerError, UnknownTopicId, UnknownTopicOrPartition,
        };
        let error = ResponseError::try_from_code(code);
        let is_unknown = matches!(
            error,
            Some(UnknownTopicOrPartition | UnknownTopicId | InconsistentTopicId)
        );
        let partition = self.reference.partition(topic, index, since);
        let (is_right, found) = match partition {
            Partition::Present(topic, log) => (
                !is_unknown || self.conditions.has_stale_nodes,
                Some((topic, log)),
            ),
            Partition::Absent => (code != 0, None),
            Partition::Changed => (true, None),
        };
        let state = if found.is_some() {
            "exists"
        } else {
            "does not exist"
        };
        ensure!(
            is_right && error != Some(UnknownServerError),
            WRONG_RESPONSE,
            "{} for partition {index} of {topic:?}, which {state}",
            ErrorCode(code)
        );
        Ok(found)
    }

    /// KIP-320: checks the error code for a request's `current_leader_epoch`.
    pub(super) fn check_leader_epoch(
        &self,
        request: &Request,
        topic: &Topic,
        epoch: i32,
        code: i16,
    ) -> Verdict {
        let current = topic.leader_epoch(self.shard, self.conditions.leader_epoch);
        let is_current = epoch < 0 || epoch == current;
        let is_right = match ResponseError::try_from_code(code) {
            None => is_current,
            Some(ResponseError::FencedLeaderEpoch | ResponseError::UnknownLeaderEpoch) => {
                !is_current || self.conditions.has_stale_nodes
            }
            Some(_) => true,
        };
        ensure!(
            is_right || self.conditions.stable_since >= request.arrived,
            WRONG_RESPONSE,
            "{} for leader epoch {epoch} in epoch {current}",
            ErrorCode(code)
        );
        Ok(())
    }
}

/// Checks that a response has exactly the parts of its request, in any order.
pub(super) fn same_parts<T: Ord + std::fmt::Debug>(
    requested: impl Iterator<Item = T>,
    returned: impl Iterator<Item = T>,
) -> Verdict {
    let (mut requested, mut returned) = (Vec::from_iter(requested), Vec::from_iter(returned));
    requested.sort();
    returned.sort();
    ensure!(
        requested == returned,
        WRONG_RESPONSE,
        "the request has {requested:?}, and the response {returned:?}"
    );
    Ok(())
}
