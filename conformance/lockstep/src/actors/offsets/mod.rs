//! The offsets partition: the group coordinator state machine, plus the marker responses that the model sends in a separate
//! step.

mod abstraction;
pub(super) mod consumer;
mod leadership;
mod membership;
mod probes;
mod timeline;

use super::copies::{free_copy, parked_copy};
use super::{Difference, Outbox, Write};
use crate::map::{self, Clock, GROUP, PartitionToken, group_response};
use fencepost::batch::RecordBatch;
use fencepost::error_code::ErrorCode as ImplError;
use fencepost::group::{
    Answer, Event, GroupConfig, GroupCoordinator, OffsetFetch, Output, Response,
};
use fencepost::partition::{Partition, PartitionConfig};
use fencepost::protocol_fixes::ProtocolFixes;
use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost::types::{GroupId, LeaderEpoch, Offset, RequestId, Timestamp, TopicPartition};
use fencepost_spec::actors::group::{Group, GroupState};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::*;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::types::*;
use membership::{INITIAL_REBALANCE_DELAY_MS, Instances, REQUEST};
use timeline::Timeline;

/// The offsets partition and its group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Offsets {
    index: PartitionIndex,
    config: PartitionConfig,
    core: GroupCoordinator,
    /// Whether the model replicates each offset commit and marker in a step of its own.
    lags: bool,
    /// Marker acknowledgements that are held back until the model applies the marker.
    held: Vec<Message>,
    /// The markers that the model has acknowledged and production still holds for replication.
    acknowledged: Vec<RequestId>,
    /// Each producer's instance ID.
    pub(super) instances: Instances,
    /// The member that was last assigned the input partition.
    pub(super) owner: ProducerIndex,
    /// The membership at the time the broker stopped, kept until it has reloaded its log.
    stopped: Option<Group>,
    /// A replica that fetches at its own pace.
    follower: Option<Box<Partition>>,
    /// Whether the follower has been elected, and the model's partition has yet to recover.
    is_promoted: bool,
    /// The expected commit times, if the clock runs.
    timeline: Option<Timeline>,
}

const LEADERSHIP: LeaderEpoch = LeaderEpoch::new(0);

impl Offsets {
    /// Creates an empty offsets partition that is ready to serve.
    pub(super) fn new(scenario: &Scenario) -> Self {
        let config = PartitionConfig {
            verification: scenario.verification,
            // The tick that expires offsets must not expire producers too.
            producer_id_expiration_ms: i64::MAX,
        };
        Self {
            index: PartitionIndex(scenario.partitions),
            config,
            core: serving(Partition::new(config)),
            lags: scenario.pace.replica_behind,
            held: Vec::new(),
            acknowledged: Vec::new(),
            instances: Instances::default(),
            owner: ProducerIndex(0),
            stopped: None,
            follower: scenario.follower.then(|| Box::new(Partition::new(config))),
            is_promoted: false,
            timeline: None,
        }
    }

    pub(super) fn lacks(&self, fixes: ProtocolFixes) -> bool {
        self.partition().protocol_fixes() != fixes
    }

    pub(super) fn select_protocol_fixes(&mut self, fixes: ProtocolFixes) {
        self.core.select_protocol_fixes(fixes);
    }

    pub(super) fn start_clock(&mut self) {
        self.timeline = Some(Timeline::new());
    }

    pub(super) fn tick(&mut self) {
        self.timeline
            .iter_mut()
            .for_each(|timeline| timeline.clock.tick());
    }

    /// The time of a transaction's request. The members' requests keep the fixed time, which no session outlasts.
    fn now(&self) -> Timestamp {
        self.timeline
            .as_ref()
            .map_or(now(), |timeline| timeline.clock.now())
    }

    /// When the committed offset is due to expire.
    fn offset_deadline(&self) -> Timestamp {
        let committed = self.core.offsets().committed(&key());
        let known = self.timeline.as_ref().zip(committed);
        let time = known.and_then(|(timeline, it)| timeline.commit_time(it));
        time.unwrap_or(now())
            .plus_millis(Clock::OFFSETS_RETENTION_MS)
    }

    /// The group coordinator's underlying partition.
    pub(super) fn partition(&self) -> &Partition {
        self.core.partition()
    }

    /// Handles TxnOffsetCommit.
    pub(super) fn txn_offset_commit(
        &mut self,
        request: &TxnOffsetCommit,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let member = self.member_identity(request.member);
        let mut commit = map::txn_offset_commit(request, member)?;
        commit.request = self.free_copy(commit.request)?;
        self.step(Event::TxnOffsetCommit(commit), out)
    }

    /// Handles a member's OffsetFetch.
    pub(super) fn offset_fetch(
        &mut self,
        correlation: &Correlation,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let request = PartitionToken::OffsetFetch(*correlation).pack()?;
        let fetch = OffsetFetch {
            request,
            group: GroupId::new(GROUP),
            partitions: Some(vec![key().partition]),
            require_stable: true,
        };
        if self.partition().high_watermark() == self.partition().log().end_offset() {
            return self.step(Event::OffsetFetch(fetch), out);
        }
        // The model responds at once, and production once its log is replicated.
        let mut ahead = self.clone();
        let mut effects = ahead.core.handle(Event::OffsetFetch(fetch), now());
        effects.extend(ahead.replicate_up_to(self.partition().log().end_offset()));
        effects
            .retain(|effect| matches!(effect, Output::Reply { request: to, .. } if *to == request));
        self.effects(effects, out)
    }

    /// Handles a marker. An error is returned immediately, and an acknowledgement is held back.
    pub(super) fn write_txn_marker(
        &mut self,
        marker: &WriteTxnMarkers,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let mut marker = map::write_txn_marker(marker)?;
        marker.request = self.free_copy(marker.request)?;
        self.step(Event::WriteTxnMarker(marker), out)
    }

    /// Advances the high watermark by one record.
    pub(super) fn replicate_one(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        let up_to = Offset::new(self.partition().high_watermark().get() + 1);
        let effects = self.replicate_up_to(up_to);
        self.effects(effects, out)?;
        self.replicate(out)
    }

    /// Releases the oldest held acknowledgement, when the model applies that marker. The model does not wait for replication.
    pub(super) fn materialise(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        if !self.held.is_empty() {
            out.push(self.held.remove(0));
            return Ok(());
        }
        let missing = || Difference::Missing("marker to acknowledge".to_owned());
        let (request, response) = self.unreplicated_marker().ok_or_else(missing)?;
        out.push(self.response_message(request, response)?);
        self.acknowledged.push(request);
        Ok(())
    }

    /// Delivers the verification result for an offset commit. Ignored if the commit is no longer awaiting verification.
    pub(super) fn verified(
        &mut self,
        commit: (Identity, Sequence),
        answer: Result<(), ImplError>,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let parked = self
            .core
            .parked()
            .map(|(request, parked)| Ok((self.abstract_parked(request, parked)?, request)));
        let Some(request) = parked_copy(parked, commit)? else {
            return Ok(());
        };
        self.step(Event::CoordinatorAnswered { request, answer }, out)
    }

    /// Expires the committed offsets by advancing past their retention, while the members keep their sessions. Those
    /// of a rebalancing group never expire, and are deleted instead.
    pub(super) fn expire(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        if self.running_membership()?.state != GroupState::Stable {
            let delete = Event::DeleteOffsets {
                request: REQUEST,
                group: GroupId::new(GROUP),
                partitions: vec![key().partition],
            };
            return self.step(delete, out);
        }
        let later = self.offset_deadline();
        self.heartbeats(None, later.millis_since(now()))?;
        let effects = self.core.handle(Event::Tick, later);
        self.effects(effects, out)?;
        self.replicate(out)?;
        self.heartbeats(None, 0)
    }

    /// Expires one producer's state.
    pub(super) fn evict(&mut self, id: ProducerId) {
        let producer_id_expiration_ms = Clock::PRODUCER_EXPIRATION_MS;
        self.core.set_partition_config(PartitionConfig {
            producer_id_expiration_ms,
            ..self.config
        });
        let later = self.now().plus_millis(producer_id_expiration_ms);
        self.core.expire_producer(map::producer_id(id), later);
        self.core.set_partition_config(self.config);
    }

    fn step(&mut self, input: Event, out: &mut Outbox) -> Result<(), Difference> {
        let effects = self.core.handle(input, self.now());
        if let Some(timeline) = &mut self.timeline {
            timeline.observe(&effects);
        }
        self.effects(effects, out)?;
        self.replicate(out)
    }

    /// Replicates the log, up to the first record that the model replicates in a step of its own.
    pub(super) fn replicate_core(&mut self) -> Vec<Output> {
        let log = self.partition().log();
        let mut unreplicated = log.batches_from(self.partition().high_watermark());
        let first = unreplicated.find(|batch| self.lags && batch.producer().is_some());
        let up_to = first.map_or(log.end_offset(), RecordBatch::base_offset);
        drop(unreplicated);
        self.replicate_up_to(up_to)
    }

    fn replicate_up_to(&mut self, up_to: Offset) -> Vec<Output> {
        self.core.handle(Event::Replicated { up_to }, now())
    }

    /// The group, if any member has joined it.
    pub(super) fn group(&self) -> Option<&fencepost::group::Group> {
        self.core.groups().next().map(|(_, group)| group)
    }

    fn replicate(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        let effects = self.replicate_core();
        self.effects(effects, out)
    }

    fn effects(&mut self, effects: Vec<Output>, out: &mut Outbox) -> Result<(), Difference> {
        for effect in effects {
            match effect {
                Output::Append(batch) => out.write(Write::Batch {
                    partition: self.index,
                    batch,
                }),
                // Only the in-memory log is compared.
                Output::Truncate { .. } => {}
                Output::AskCoordinator {
                    request,
                    transactional_id,
                    producer,
                    verify_only,
                } => {
                    let PartitionToken::TxnOffsetCommit { correlation, .. } =
                        PartitionToken::unpack(request)
                    else {
                        return Err(Difference::effect("group", request));
                    };
                    out.push(Message::VerifyPartition(VerifyPartition {
                        partition: self.index,
                        transactional_id: map::spec_transactional_id(&transactional_id)?,
                        identity: map::spec_identity(producer)?,
                        sequence: Sequence(i32::from(correlation.number)),
                        verify_only,
                        ghost: Ghost::NONE,
                    }));
                }
                // A response to a member. The harness makes it rejoin separately.
                Output::Reply { request, .. } if request == REQUEST => {}
                Output::Reply { request, .. } if self.acknowledged.contains(&request) => {
                    self.acknowledged.retain(|other| *other != request);
                }
                Output::Reply {
                    request,
                    response: Response::Classic(response),
                } => match self.response_message(request, &response)? {
                    response if is_acknowledgement(&response) => self.held.push(response),
                    response => out.push(response),
                },
                other => return Err(Difference::effect("group", other)),
            }
        }
        Ok(())
    }

    fn response_message(
        &self,
        request: RequestId,
        response: &Answer,
    ) -> Result<Message, Difference> {
        let token = PartitionToken::unpack(request);
        let generation = self.membership()?.generation;
        Ok(group_response(
            self.index,
            &key(),
            token,
            response,
            generation,
        )?)
    }

    fn free_copy(&self, request: RequestId) -> Result<RequestId, Difference> {
        let parked = self.core.parked().map(|(request, _)| request);
        let waiting = self.core.pending_responses().map(|(_, request, _)| request);
        free_copy(request, parked.chain(waiting))
    }

    /// Whether production has applied a marker that the model has not applied yet.
    pub(super) fn is_ahead(&self) -> bool {
        !self.held.is_empty() || self.unreplicated_marker().is_some()
    }

    /// The responses that await replication, each with its offset. The model has only the requests of classic groups.
    fn pending_responses(&self) -> impl Iterator<Item = (Offset, RequestId, &Answer)> {
        self.core
            .pending_responses()
            .filter_map(|(reached, request, response)| match response {
                Response::Classic(response) => Some((reached, request, response)),
                _ => None,
            })
    }

    /// The oldest marker that awaits replication and that the model has not applied, with its response.
    fn unreplicated_marker(&self) -> Option<(RequestId, &Answer)> {
        let mut waiting = self
            .pending_responses()
            .map(|(_, request, response)| (request, response));
        waiting.find(|(it, _)| is_marker(*it) && !self.acknowledged.contains(it))
    }
}

/// A group coordinator that is leader and has loaded its log.
fn serving(partition: Partition) -> GroupCoordinator {
    let config = GroupConfig {
        offsets_retention_ms: Clock::OFFSETS_RETENTION_MS,
        initial_rebalance_delay_ms: INITIAL_REBALANCE_DELAY_MS,
        ..GroupConfig::default()
    };
    let mut core = GroupCoordinator::of(config, partition);
    let leader_epoch = LEADERSHIP;
    core.handle(Event::BecomeLeader { leader_epoch }, now());
    core.handle(Event::Load { leader_epoch }, now());
    core
}

/// The offset commit key of the scenario's only input partition.
fn key() -> OffsetCommitKey {
    OffsetCommitKey {
        group: GroupId::new(GROUP),
        partition: TopicPartition::new(map::DATA_TOPIC, 0),
    }
}

pub(super) fn now() -> Timestamp {
    Clock::default().late()
}

fn is_marker(request: RequestId) -> bool {
    matches!(
        PartitionToken::unpack(request),
        PartitionToken::Marker { .. }
    )
}

fn is_acknowledgement(response: &Message) -> bool {
    matches!(response, Message::WriteTxnMarkersResponse(m) if m.error == ErrorCode::None)
}
