//! A data partition at its leader: the partition state machine, or its disk contents while it is stopped.

mod abstraction;
mod batch;
mod consumer;
mod leadership;
mod operator;
mod probes;
mod replication;
mod timeline;

pub use abstraction::abstract_leading_without_log;
pub use batch::abstract_batch;

use super::copies::{free_copy, parked_copy};
use super::recovery::{Recovered, recover};
use super::{Difference, Outbox, StepFrame, Write};
use crate::map::{self, Clock, PartitionToken, partition_response};
use bytes::Bytes;
use fencepost::batch::{NewRecord, RecordBatch};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost::partition::{Effect, Event, Partition, PartitionConfig, Role, Snapshot, Stored};
use fencepost::protocol_fixes::ProtocolFixes;
use fencepost::types::{LeaderEpoch, Offset as ImplOffset, RequestId, Timestamp};
use fencepost_spec::actors::partition as s;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::*;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::types::*;
use timeline::Timeline;

/// The disk contents of a stopped replica.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Stopped {
    stored: Stored,
    log_end: ImplOffset,
    /// The running follower that becomes the leader, in which case the disk is its own.
    successor: Option<Box<Partition>>,
}

/// A data partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica {
    index: PartitionIndex,
    config: PartitionConfig,
    state: State,
    /// The last snapshot.
    pub(super) snapshot: Option<Snapshot>,
    /// The leader's batches that only its segments hold, since compaction.
    pub(super) evicted: Vec<RecordBatch>,
    /// A replica that fetches at its own pace.
    follower: Option<Box<Partition>>,
    /// The markers that await replication and whose connection has closed.
    disconnected: Vec<RequestId>,
    /// Whether all records have the same key, instead of none, so that compaction keeps only the last committed one.
    pub(crate) has_one_key: bool,
    /// The expected deadlines, if the clock runs.
    timeline: Option<Timeline>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum State {
    /// It runs. Only a replica of the replicas model then may be a follower.
    Leading(Box<Partition>),
    Stopped(Box<Stopped>),
    /// The model can also restart the broker of a deleted partition.
    Deleted {
        is_restarting: bool,
    },
}

const LEADERSHIP: LeaderEpoch = LeaderEpoch::new(0);

impl Replica {
    /// Creates a leader whose log holds the records of the model's partition, all replicated.
    pub(super) fn new(scenario: &Scenario, model: &s::Partition) -> Result<Self, Difference> {
        let config = PartitionConfig {
            verification: scenario.verification,
            producer_id_expiration_ms: Clock::PRODUCER_EXPIRATION_MS,
        };
        let batches = model.log.iter().map(batch::seed_batch);
        let batches = batches.collect::<Result<Vec<_>, _>>()?;
        let log_end = batches
            .last()
            .map_or(ImplOffset::ZERO, RecordBatch::next_offset);
        let stored = Stored {
            batches,
            snapshot: None,
            aborted: Default::default(),
            high_watermark: log_end,
        };
        let Recovered { core, evicted } = recover(config, stored, log_end)?;
        Ok(Self {
            index: model.index,
            config,
            state: State::Leading(Box::new(leading(core))),
            snapshot: None,
            evicted,
            follower: scenario.follower.then(|| Box::new(Partition::new(config))),
            disconnected: Vec::new(),
            has_one_key: false,
            timeline: None,
        })
    }

    pub(super) fn lacks(&self, fixes: ProtocolFixes) -> bool {
        matches!(&self.state, State::Leading(core) if core.protocol_fixes() != fixes)
    }

    pub(super) fn select_protocol_fixes(&mut self, fixes: ProtocolFixes) {
        if let State::Leading(core) = &mut self.state {
            core.select_protocol_fixes(fixes);
        }
    }

    /// Its disk contents, while it is stopped.
    pub(super) fn stored(&self) -> Option<&Stored> {
        match &self.state {
            State::Stopped(stopped) => Some(&stopped.stored),
            State::Leading(_) | State::Deleted { .. } => None,
        }
    }

    pub(super) fn start_clock(&mut self) {
        self.timeline = Some(Timeline::new());
    }

    pub(super) fn tick(&mut self) {
        self.timeline
            .iter_mut()
            .for_each(|timeline| timeline.clock.tick());
    }

    fn now(&self) -> Timestamp {
        self.timeline
            .as_ref()
            .map_or(now(), |timeline| timeline.clock.now())
    }

    pub(crate) fn leader_epoch(&self) -> Result<LeaderEpoch, Difference> {
        match self.core()?.role() {
            Role::Leader(epoch) => Ok(epoch),
            Role::Follower(_) => Err(Difference::Missing(format!("leader of p{}", self.index.0))),
        }
    }

    /// The state machine, if this replica is the leader.
    pub(super) fn core(&self) -> Result<&Partition, Difference> {
        match &self.state {
            State::Leading(core) => Ok(core),
            State::Stopped(_) | State::Deleted { .. } => {
                Err(Difference::Missing(format!("leader of p{}", self.index.0)))
            }
        }
    }

    /// Whether the topic has been deleted.
    pub(super) fn is_deleted(&self) -> bool {
        matches!(self.state, State::Deleted { .. })
    }

    /// The leader's whole log.
    fn batches(&self) -> Result<impl Iterator<Item = &RecordBatch>, Difference> {
        let log = self.core()?.log();
        Ok(self
            .evicted
            .iter()
            .chain(log.batches_from(log.start_offset())))
    }

    /// Handles Produce.
    pub(super) fn produce(
        &mut self,
        frame: &StepFrame<'_>,
        request: &Produce,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        if self.is_deleted() {
            out.push(Message::ProduceResponse {
                correlation: request.correlation,
                identity: request.identity,
                partition: self.index,
                sequence: request.sequence,
                error: ErrorCode::UnknownTopicOrPartition,
            });
            return Ok(());
        }
        let created = match &mut self.timeline {
            Some(timeline) => timeline.create_time(request),
            None => now(),
        };
        let key = self.has_one_key.then_some(Bytes::from_static(batch::KEY));
        let value = Bytes::copy_from_slice(&[request.payload.0]);
        let record = NewRecord::new(created, key, Some(value));
        let mut produce = map::produce(request, vec![record], self.now())?;
        produce.request = self.free_copy(produce.request)?;
        self.step(frame, Event::Produce(produce), out)
    }

    /// Handles a marker.
    pub(super) fn write_txn_marker(
        &mut self,
        frame: &StepFrame<'_>,
        marker: &WriteTxnMarkers,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        if self.is_deleted() {
            let response = map::response_to_marker(marker, ErrorCode::UnknownTopicOrPartition);
            out.push(Message::WriteTxnMarkersResponse(response));
            return Ok(());
        }
        let mut marker = map::write_txn_marker(marker)?;
        marker.request = self.free_copy(marker.request)?;
        self.step(frame, Event::WriteTxnMarker(marker), out)
    }

    /// Closes the connection of a marker, so that responses still held for its copies are never sent.
    pub(super) fn disconnect(&mut self, marker: &WriteTxnMarkers) -> Result<(), Difference> {
        let token = PartitionToken::unpack(map::write_txn_marker(marker)?.request);
        if let State::Leading(core) = &self.state {
            let held = core.waiting().map(|(_, request, _)| request);
            self.disconnected
                .extend(held.filter(|held| PartitionToken::unpack(*held).copied(0) == token));
            self.disconnected.sort_unstable();
            self.disconnected.dedup();
        }
        Ok(())
    }

    /// Delivers the verification result for a batch. Ignored if the batch is no longer awaiting verification.
    pub(super) fn verified(
        &mut self,
        frame: &StepFrame<'_>,
        batch: (Identity, Sequence),
        answer: Result<(), ImplError>,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        if self.is_deleted() {
            return Ok(());
        }
        let core = self.core()?;
        let parked = core.parked().map(|(request, parked)| {
            Ok((
                abstraction::abstract_parked(self.index, core, request, parked)?,
                request,
            ))
        });
        let Some(request) = parked_copy(parked, batch)? else {
            return Ok(());
        };
        self.step(frame, Event::CoordinatorAnswered { request, answer }, out)
    }

    fn free_copy(&self, request: RequestId) -> Result<RequestId, Difference> {
        let parked = self.core()?.parked().map(|(request, _)| request);
        let waiting = self.core()?.waiting().map(|(_, request, _)| request);
        free_copy(request, parked.chain(waiting))
    }

    /// Advances the high watermark by one record.
    pub(super) fn replicate(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        let core = self.core()?;
        let up_to = ImplOffset::new(core.high_watermark().get() + 1);
        self.apply(Event::Replicated { up_to }, out)
    }

    /// Expires a producer. The harness's clock makes all state due together, so the periodic check is used only if there is no
    /// other.
    pub(super) fn expire(&mut self, id: ProducerId, out: &mut Outbox) -> Result<(), Difference> {
        let later = self.now().plus_millis(Clock::PRODUCER_EXPIRATION_MS);
        let expire = |core: &mut Partition| {
            if core.producers().iter().count() + core.verifications().iter().count() == 1 {
                return core.handle(Event::Tick, later);
            }
            core.expire_producer(map::producer_id(id), later);
            Vec::new()
        };
        self.effects(expire, out)
    }

    /// Writes a producer state snapshot.
    pub(super) fn take_snapshot(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        self.snapshot = Some(self.core()?.snapshot());
        out.write(Write::Snapshot {
            partition: self.index,
        });
        Ok(())
    }

    fn step(
        &mut self,
        frame: &StepFrame<'_>,
        input: Event,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        self.apply(input, out)?;
        if !frame.scenario.pace.replica_behind {
            let up_to = self.core()?.log().end_offset();
            self.apply(Event::Replicated { up_to }, out)?;
        }
        Ok(())
    }

    fn apply(&mut self, event: Event, out: &mut Outbox) -> Result<(), Difference> {
        let now = self.now();
        self.effects(|core| core.handle(event, now), out)
    }

    fn effects(
        &mut self,
        step: impl FnOnce(&mut Partition) -> Vec<Effect>,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let State::Leading(core) = &mut self.state else {
            return Err(Difference::Missing(format!("leader of p{}", self.index.0)));
        };
        let effects = step(core);
        if let Some(timeline) = &mut self.timeline {
            timeline.observe(core);
        }
        for effect in effects {
            if let (Some(timeline), Effect::Append(batch)) = (&self.timeline, &effect) {
                timeline.check_append(batch)?;
            }
            match effect {
                Effect::Append(batch) => out.write(Write::Batch {
                    partition: self.index,
                    batch,
                }),
                // Only the in-memory log is compared.
                Effect::Truncate { .. } => {}
                Effect::AskCoordinator {
                    request,
                    transactional_id,
                    producer_id,
                    producer_epoch,
                    verify_only,
                } => {
                    let identity = Identity::new(
                        map::spec_producer_id(producer_id)?,
                        map::spec_producer_epoch(producer_epoch),
                    );
                    let PartitionToken::Produce { sequence, .. } = PartitionToken::unpack(request)
                    else {
                        return Err(Difference::effect("partition", request));
                    };
                    out.push(Message::VerifyPartition(VerifyPartition {
                        partition: self.index,
                        transactional_id: map::spec_transactional_id(&transactional_id)?,
                        identity,
                        sequence,
                        verify_only,
                        ghost: Ghost::NONE,
                    }));
                }
                Effect::Reply { request, .. } if operator::is_operator(request) => {}
                Effect::Reply { request, .. } if self.disconnected.contains(&request) => {
                    self.disconnected.retain(|other| *other != request);
                }
                Effect::Reply { request, answer } => {
                    let token = PartitionToken::unpack(request);
                    out.push(partition_response(self.index, token, &answer)?);
                }
            }
        }
        Ok(())
    }

    /// The last stable offset, if the partition has a leader.
    pub(super) fn last_stable_offset(&self) -> Result<Option<Offset>, Difference> {
        match &self.state {
            State::Leading(core) => Ok(Some(map::spec_offset(core.last_stable_offset())?)),
            State::Stopped(_) | State::Deleted { .. } => Ok(None),
        }
    }
}

/// The time of every step, unless the clock runs.
fn now() -> Timestamp {
    Clock::default().late()
}

fn leading(mut core: Partition) -> Partition {
    let elected = Event::BecomeLeader {
        leader_epoch: LEADERSHIP,
    };
    core.handle(elected, now());
    core
}
