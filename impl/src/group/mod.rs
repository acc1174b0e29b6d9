//! The group coordinator of one `__consumer_offsets` partition: committed offsets, pending transactional offsets, and group
//! membership under the classic protocol and [KIP-848](consumer).
//!
//! [`GroupCoordinator::handle`] applies one [`Event`] and returns [`Output`]s. The coordinator owns the partition's log and
//! validates, appends and applies a commit in one step, so nothing can invalidate the validation before the append. The
//! commit becomes visible when it is replicated.

mod classic;
pub mod consumer;
mod consumer_error;
mod consumer_heartbeat;
mod deadlines;
mod delete;
mod describe;
mod error;
mod event;
mod expiry;
mod footprint;
mod generation;
mod group_record;
mod initial_delay;
mod load;
mod lower_offsets;
mod markers;
mod membership;
mod offset_commit;
mod offset_fetch;
mod offsets;
mod output;
mod rebalance;
mod requests;
mod responses;
mod roles;
mod static_leader;
mod timeline;
mod topics;
mod transition;
mod txn_offset_commit;

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use im::OrdMap;

pub use describe::{GroupDescription, GroupListing, MemberDescription};
pub use error::{GroupError, TxnOffsetCommitError};
pub use event::Event;
pub use generation::{Group, GroupPhase, Member, MemberIdentity, may_commit};
pub use load::LoadError;
pub use offsets::{CommittedOffset, Offsets};
pub use output::{Output, Response};
pub use requests::{
    Heartbeat, JoinGroup, LeaveGroup, OffsetCommit, OffsetFetch, OffsetToCommit, SyncGroup,
    TxnOffsetCommit,
};
pub use responses::{Answer, Joined, JoinedMember, NotJoined, PartitionResult};
pub use topics::{Topic, TopicIds, Topics};
pub use txn_offset_commit::ParkedCommit;

use crate::batch::{RecordBatch, no_codecs};
use crate::error_code::ErrorCode;
use crate::partition::waiting::Waiting;
use crate::partition::{self, Partition, PartitionConfig};
use crate::protocol_fixes::ProtocolFixes;
use crate::types::{GroupId, LeaderEpoch, Offset, RequestId, Timestamp};
use consumer::{ConsumerGroupConfig, ConsumerGroups, GroupOverrides};
use deadlines::Deadlines;
use delete::Removed;
use load::Loading;
use timeline::Timeline;

/// The version of the group records that are written.
const GROUP_VALUE_VERSION: i16 = 3;

/// The settings of a group coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupConfig {
    /// Milliseconds after which an offset of a group without members expires: `offsets.retention.minutes`.
    pub offsets_retention_ms: i64,
    /// The size limit of an offset's metadata: `offset.metadata.max.bytes`, which Kafka counts in UTF-16 units.
    pub offset_metadata_max_bytes: usize,
    /// Shortest session timeout that a member may request, in milliseconds: `group.min.session.timeout.ms`.
    pub min_session_timeout_ms: i32,
    /// Longest session timeout that a member may request, in milliseconds: `group.max.session.timeout.ms`.
    pub max_session_timeout_ms: i32,
    /// Milliseconds that an empty group waits for more members: `group.initial.rebalance.delay.ms`.
    pub initial_rebalance_delay_ms: i64,
}

impl Default for GroupConfig {
    fn default() -> Self {
        Self {
            offsets_retention_ms: 7 * 24 * 60 * 60 * 1000,
            offset_metadata_max_bytes: 4096,
            min_session_timeout_ms: 6000,
            max_session_timeout_ms: 1_800_000,
            initial_rebalance_delay_ms: 3000,
        }
    }
}

/// Whether requests are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Status {
    /// Another replica leads.
    NotLeader,
    /// The log has not been read yet.
    Loading(LeaderEpoch),
    /// Requests are served.
    Serving,
}

/// The group coordinator of one partition of `__consumer_offsets`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct GroupCoordinator {
    config: GroupConfig,
    partition: Partition,
    status: Status,
    /// The state replayed so far, while loading.
    loading: Option<Loading>,
    load_error: Option<LoadError>,
    /// The topics that exist; `None` before the first [`Event::TopicsChanged`].
    topics: Option<Topics>,
    offsets: Timeline<Offsets>,
    groups: OrdMap<GroupId, Group>,
    consumer_config: ConsumerGroupConfig,
    overrides: OrdMap<GroupId, GroupOverrides>,
    /// The KIP-848 groups.
    consumers: ConsumerGroups,
    /// Groups whose tombstones are not replicated yet, in the order of the log.
    removed: VecDeque<Removed>,
    parked: OrdMap<RequestId, (ParkedCommit, Option<TopicIds>)>,
    waiting: Waiting<Response>,
    deadlines: Deadlines,
}

impl GroupCoordinator {
    /// A coordinator of an empty partition, a follower without a known leader.
    #[must_use]
    pub fn new(config: GroupConfig, partition: PartitionConfig) -> Self {
        Self::of(config, Partition::new(partition))
    }

    /// A coordinator of a recovered partition.
    #[must_use]
    pub fn of(config: GroupConfig, partition: Partition) -> Self {
        Self {
            config,
            partition,
            status: Status::NotLeader,
            loading: None,
            load_error: None,
            topics: None,
            offsets: Timeline::new(Offsets::default()),
            groups: OrdMap::new(),
            consumer_config: ConsumerGroupConfig::default(),
            overrides: OrdMap::new(),
            consumers: ConsumerGroups::default(),
            removed: VecDeque::new(),
            parked: OrdMap::new(),
            waiting: Waiting::default(),
            deadlines: Deadlines::default(),
        }
    }

    /// As [`Partition::select_protocol_fixes`].
    #[doc(hidden)]
    pub fn select_protocol_fixes(&mut self, fixes: ProtocolFixes) {
        self.partition.select_protocol_fixes(fixes);
    }

    /// As [`Partition::set_ordered_verifications`], for TxnOffsetCommit.
    #[doc(hidden)]
    pub fn set_ordered_verifications(&mut self, are_ordered: bool) {
        self.partition.set_ordered_verifications(are_ordered);
    }

    /// Applies one event and returns the outputs to carry out, in order. `now` need not be monotonic.
    pub fn handle(&mut self, event: Event, now: Timestamp) -> Vec<Output> {
        let group = event.group().cloned();
        let outputs = self.dispatch(event, now);
        if let Some(group) = group {
            self.schedule(&group);
        }
        outputs
    }

    fn dispatch(&mut self, event: Event, now: Timestamp) -> Vec<Output> {
        match event {
            Event::TxnOffsetCommit(commit) => self.txn_offset_commit(commit, None, now),
            Event::TxnOffsetCommitById { commit, topic_ids } => {
                self.txn_offset_commit(commit, Some(topic_ids), now)
            }
            Event::CoordinatorAnswered { request, answer } => {
                self.on_coordinator_response(request, answer, now)
            }
            Event::OffsetCommit {
                commit,
                retention_ms,
            } => self.offset_commit(&commit, retention_ms.map(|it| now.plus_millis(it)), now),
            Event::OffsetFetch(fetch) => self.offset_fetch(fetch),
            Event::WriteTxnMarker(marker) => self.write_txn_marker(&marker, now),
            Event::JoinGroup(join) => self.join_group(&join, now),
            Event::SyncGroup(sync) => self.sync_group(&sync, now),
            Event::Heartbeat(heartbeat) => self.heartbeat(&heartbeat, now),
            Event::LeaveGroup(leave) => self.leave_group(&leave, now),
            Event::ConsumerHeartbeat {
                request,
                heartbeat,
                regexes,
            } => {
                let result = self.consumer_group_heartbeat(&heartbeat, &regexes, now);
                self.respond(request, result, Response::ConsumerHeartbeat)
            }
            Event::DeleteGroup { request, group } => {
                let result = self.delete_empty_group(&group, now).map(|it| (it, ()));
                self.respond(request, result, Response::DeleteGroup)
            }
            Event::DeleteOffsets {
                request,
                group,
                partitions,
            } => {
                let result = self.offset_delete(&group, &partitions, now);
                self.respond(request, result, Response::DeleteOffsets)
            }
            Event::TopicsChanged(topics) => {
                self.topics = Some(topics);
                Vec::new()
            }
            Event::TopicDeleted { name, id } => self
                .delete_topic_offsets(&[(name, id)].into(), now)
                .unwrap_or_default(),
            Event::TopicsDeleted(topics) => {
                self.delete_topic_offsets(&topics, now).unwrap_or_default()
            }
            Event::LowerOffsets(limits) => self.lower_offsets(&limits, now),
            Event::Replicated { up_to } => {
                let moved = self
                    .partition
                    .handle(partition::Event::Replicated { up_to }, now);
                self.replicated(moved)
            }
            Event::AppendFailed { from } => self.append_failed(from, now),
            Event::BecomeLeader { leader_epoch } => self.become_leader(leader_epoch, now),
            Event::Load { leader_epoch } => self.load(leader_epoch, now),
            Event::BecomeFollower { leader_epoch } => self.become_follower(leader_epoch, now),
            Event::Truncate { to } => {
                let cut = self
                    .partition
                    .handle(partition::Event::Truncate { to }, now);
                storage(cut)
            }
            Event::Replicate {
                batches,
                high_watermark,
            } => {
                let followed = self.partition.handle(
                    partition::Event::Replicate {
                        batches,
                        high_watermark,
                    },
                    now,
                );
                storage(followed)
            }
            Event::ExpireMembers => self.expire_members(now),
            Event::Tick => self.tick(now, &|_| 0),
            Event::ClockSet { by_ms } => {
                self.shift_deadlines(by_ms);
                Vec::new()
            }
        }
    }

    /// Whether requests are served.
    #[must_use]
    pub fn status(&self) -> Status {
        self.status
    }

    /// The underlying partition.
    #[must_use]
    pub fn partition(&self) -> &Partition {
        &self.partition
    }

    /// Changes the settings of the partition.
    pub fn set_partition_config(&mut self, config: PartitionConfig) {
        self.partition.set_config(config);
    }

    /// As [`Partition::forget`], on the underlying partition.
    pub fn forget(&mut self, below: Offset) {
        self.partition.forget(below);
    }

    /// As [`Partition::forget_aborted`], on the underlying partition.
    pub fn forget_aborted(&mut self, markers: &[Offset]) {
        self.partition.forget_aborted(markers);
    }

    /// As [`Partition::expire_producer`], on the underlying partition.
    #[doc(hidden)]
    pub fn expire_producer(&mut self, id: crate::types::ProducerId, now: Timestamp) {
        self.partition.expire_producer(id, now);
    }

    /// The offsets at the log end.
    #[must_use]
    pub fn offsets(&self) -> &Offsets {
        self.offsets.latest()
    }

    /// The offsets at the high watermark.
    #[cfg(test)]
    fn replicated_offsets(&self) -> &Offsets {
        self.offsets.replicated()
    }

    /// The groups with members, or that have had some.
    pub fn groups(&self) -> impl Iterator<Item = (&GroupId, &Group)> {
        self.groups.iter()
    }

    /// A group that has members, or has had some.
    #[must_use]
    pub fn group(&self, id: &GroupId) -> Option<&Group> {
        self.groups.get(id)
    }

    /// The transactional commits that await verification.
    pub fn parked(&self) -> impl Iterator<Item = (RequestId, &ParkedCommit)> {
        self.parked.iter().map(|(request, (it, _))| (*request, it))
    }

    /// The responses that wait for the high watermark, with the offset that it must reach.
    pub fn pending_responses(&self) -> impl Iterator<Item = (Offset, RequestId, &Response)> {
        self.waiting.iter()
    }

    fn serving(&self) -> Result<(), ErrorCode> {
        match self.status {
            Status::NotLeader => Err(ErrorCode::NotCoordinator),
            Status::Loading(_) => Err(ErrorCode::CoordinatorLoadInProgress),
            Status::Serving => Ok(()),
        }
    }

    /// Applies a newly appended batch to the offsets.
    fn follow(&mut self, batch: &RecordBatch) {
        let mut offsets = self.offsets.latest().clone();
        let followed = load::replay(batch, &no_codecs, &mut offsets, |_, _| {});
        assert!(followed.is_ok(), "an encoded record can be decoded");
        self.offsets.push(batch.next_offset(), offsets);
    }

    fn follow_and_reply(
        &mut self,
        batch: RecordBatch,
        request: RequestId,
        response: impl Into<Response>,
    ) -> Vec<Output> {
        self.follow(&batch);
        let reached = batch.next_offset();
        let mut effects = vec![Output::Append(batch)];
        self.reply_at(reached, request, response, &mut effects);
        effects
    }

    /// Responds to a rejected request at once, and to a successful one when the whole log is replicated: even without an
    /// append of its own, the response may reflect earlier ones.
    fn respond<T, E>(
        &mut self,
        request: RequestId,
        result: Result<(Vec<Output>, T), E>,
        response: fn(Result<T, E>) -> Response,
    ) -> Vec<Output> {
        match result {
            Ok((mut outputs, value)) => {
                let log_end = self.partition.log().end_offset();
                self.reply_at(log_end, request, response(Ok(value)), &mut outputs);
                outputs
            }
            Err(error) => vec![Output::reply(request, response(Err(error)))],
        }
    }

    fn reply_at(
        &mut self,
        reached: Offset,
        request: RequestId,
        response: impl Into<Response>,
        effects: &mut Vec<Output>,
    ) {
        if self.partition.high_watermark() >= reached {
            effects.push(Output::reply(request, response));
        } else {
            self.waiting.insert(reached, request, response.into());
        }
    }
}

fn reply((request, response): (RequestId, impl Into<Response>)) -> Output {
    Output::reply(request, response)
}

/// Converts the partition's storage effects. It has no others, because the coordinator handles the requests.
fn storage(effects: Vec<partition::Effect>) -> Vec<Output> {
    let own = |effect| match effect {
        partition::Effect::Append(batch) => Some(Output::Append(batch)),
        partition::Effect::Truncate { to } => Some(Output::Truncate { to }),
        partition::Effect::AskCoordinator { .. } | partition::Effect::Reply { .. } => None,
    };
    effects.into_iter().filter_map(own).collect()
}
