//! The production group coordinator with its disk.

use super::input::{Election, GROUPS, Input, Output, Tag};
use super::members::{self, REQUEST, group_id};
use super::translate::{self, request_id};
use crate::equivalence::forms::Retained;
use crate::equivalence::mismatch::Mismatch;
use fencepost::batch::{RecordBatch, no_codecs};
use fencepost::group::{self as imp, Event, Group, GroupConfig, GroupCoordinator, Response};
use fencepost::partition::{Partition, PartitionConfig, Stored, WriteTxnMarker};
use fencepost::types::{LeaderEpoch, Offset, RequestId, Timestamp};
use fencepost_lockstep::map::{self, Clock, Unmapped};
use fencepost_spec::error_code::ErrorCode;

#[derive(Clone, Debug, Hash)]
pub(super) struct Production {
    pub coordinator: GroupCoordinator,
    /// Every batch that the coordinator has appended.
    disk: Vec<RecordBatch>,
    leader_epoch: i32,
    /// The outputs of the current step.
    outputs: Vec<(Tag, Output)>,
}

impl Production {
    /// A coordinator whose groups are in their first generation.
    pub(super) fn new() -> Result<Self, Mismatch> {
        let config = GroupConfig::default();
        let mut production = Self {
            coordinator: GroupCoordinator::new(config, PartitionConfig::default()),
            disk: Vec::new(),
            leader_epoch: 0,
            outputs: Vec::new(),
        };
        production.restart(Offset::ZERO)?;
        let groups = 0..GROUPS.len();
        for event in groups.clone().flat_map(members::first_joins) {
            production.handle(event)?;
        }
        // Twice the initial delay, because it is extended when a second member joins.
        let later = now().plus_millis(2 * config.initial_rebalance_delay_ms);
        let outputs = production.coordinator.handle(Event::ExpireMembers, later);
        production.carry_out(outputs)?;
        for group in groups {
            production.sync(group)?;
        }
        Ok(production)
    }

    pub(super) fn group(&self, group: usize) -> Result<&Group, Mismatch> {
        let state = self.coordinator.group(&group_id(group));
        state.ok_or_else(|| Mismatch::failure(format!("it has lost {}", GROUPS[group])))
    }

    pub(super) fn step(&mut self, input: &Input) -> Result<Vec<(Tag, Output)>, Mismatch> {
        match input {
            Input::Commit(commit) => self.handle(translate::commit(commit)?)?,
            Input::Verified(commit, error) => {
                let answer = match error {
                    ErrorCode::None => Ok(()),
                    error => Err(map::impl_error(*error)?),
                };
                let request = request_id(commit.tag);
                self.handle(Event::CoordinatorAnswered { request, answer })?;
            }
            Input::Marker(tag, marker) => self.handle(Event::WriteTxnMarker(WriteTxnMarker {
                request: request_id(*tag),
                ..map::write_txn_marker(marker)?
            }))?,
            Input::Fetch(fetch) => self.handle(translate::fetch(fetch))?,
            Input::Replicate(batches) => self.replicate(*batches)?,
            Input::PrepareRebalance(group) => self.prepare_rebalance(*group)?,
            Input::Rebalance(rebalance) => {
                self.prepare_rebalance(rebalance.group)?;
                for event in members::complete(*rebalance, self.group(rebalance.group)?) {
                    self.handle(event)?;
                }
                self.sync(rebalance.group)?;
            }
            Input::NewLeader(retained, election) => self.elect(*retained, *election)?,
        }
        Ok(std::mem::take(&mut self.outputs))
    }

    fn replicate(&mut self, batches: usize) -> Result<(), Mismatch> {
        let high_watermark = self.coordinator.partition().high_watermark();
        let ends = self.disk.iter().map(RecordBatch::next_offset);
        let up_to = ends
            .filter(|end| *end > high_watermark)
            .take(batches)
            .last();
        self.handle(Event::Replicated {
            up_to: up_to.unwrap_or(high_watermark),
        })
    }

    fn prepare_rebalance(&mut self, group: usize) -> Result<(), Mismatch> {
        let join = members::prepare(group, self.group(group)?);
        join.map_or(Ok(()), |event| self.handle(event))
    }

    fn sync(&mut self, group: usize) -> Result<(), Mismatch> {
        let sync = members::sync(group, self.group(group)?);
        self.handle(sync.ok_or_else(|| Mismatch::failure("the rebalance has not ended"))?)?;
        self.replicate(usize::MAX)
    }

    fn elect(&mut self, retained: Retained, election: Election) -> Result<(), Mismatch> {
        let partition = self.coordinator.partition();
        let to = match retained {
            Retained::WholeLog => partition.log().end_offset(),
            Retained::Replicated => partition.high_watermark(),
        };
        let leader_epoch = self.next_leader_epoch();
        self.handle(Event::BecomeFollower { leader_epoch })?;
        if election == Election::Restarted {
            return self.restart(to);
        }
        self.handle(Event::Truncate { to })?;
        let leader_epoch = self.next_leader_epoch();
        self.handle(Event::BecomeLeader { leader_epoch })?;
        self.handle(Event::Load { leader_epoch })
    }

    /// Starts a new coordinator from the batches below `end`.
    fn restart(&mut self, end: Offset) -> Result<(), Mismatch> {
        self.disk.retain(|batch| batch.next_offset() <= end);
        let stored = Stored {
            batches: self.disk.clone(),
            snapshot: None,
            aborted: Default::default(),
            high_watermark: self.coordinator.partition().high_watermark(),
        };
        let partition = Partition::recover(PartitionConfig::default(), stored);
        self.coordinator = GroupCoordinator::of(
            GroupConfig::default(),
            partition.map_err(Mismatch::failure)?,
        );
        self.handle(Event::TopicsChanged(translate::topics()))?;
        let leader_epoch = self.next_leader_epoch();
        self.handle(Event::BecomeLeader { leader_epoch })?;
        for chunk in self.disk.chunks(1) {
            let replayed = self.coordinator.replay(leader_epoch, chunk, &no_codecs);
            replayed.map_err(Mismatch::failure)?;
        }
        self.coordinator.loaded(leader_epoch, now());
        Ok(())
    }

    fn next_leader_epoch(&mut self) -> LeaderEpoch {
        self.leader_epoch += 1;
        LeaderEpoch::new(self.leader_epoch)
    }

    fn handle(&mut self, event: Event) -> Result<(), Mismatch> {
        let outputs = self.coordinator.handle(event, now());
        Ok(self.carry_out(outputs)?)
    }

    fn carry_out(&mut self, outputs: Vec<imp::Output>) -> Result<(), Unmapped> {
        for output in outputs {
            match output {
                imp::Output::Append(batch) => self.disk.push(batch),
                imp::Output::Truncate { to } => self.disk.retain(|it| it.next_offset() <= to),
                imp::Output::AskCoordinator {
                    request,
                    transactional_id,
                    producer,
                    verify_only,
                } => {
                    let verify = Output::Verify {
                        id: map::spec_transactional_id(&transactional_id)?,
                        producer: map::spec_identity(producer)?,
                        verify_only,
                    };
                    self.outputs.push((tag(request)?, verify));
                }
                // The model has no membership requests. Their effect shows in the generation and in the commits that are accepted.
                imp::Output::Reply {
                    request: REQUEST, ..
                } => {}
                imp::Output::Reply {
                    request,
                    response: Response::Classic(answer),
                } => self
                    .outputs
                    .push((tag(request)?, translate::response(answer)?)),
                other => return Err(Unmapped::new("output", other)),
            }
        }
        Ok(())
    }
}

fn tag(request: RequestId) -> Result<Tag, Unmapped> {
    Tag::try_from(request.0).map_err(|_| Unmapped::new("request", request))
}

fn now() -> Timestamp {
    Clock::default().late()
}
