//! Handles replication, failed appends and leadership changes.

use super::consumer::ConsumerGroups;
use super::generation::GroupPhase;
use super::load::LoadError;
use super::offsets::Offsets;
use super::rebalance::Cause;
use super::timeline::Timeline;
use super::transition::Transition;
use super::txn_offset_commit::Request;
use super::{GroupCoordinator, Output, Status, reply, storage};
use crate::batch::{Decompress, RecordBatch, no_codecs};
use crate::error_code::ErrorCode;
use crate::partition::{self, Role};
use crate::types::{GroupId, LeaderEpoch, Offset, Timestamp};

impl GroupCoordinator {
    pub(super) fn replicated(&mut self, moved: Vec<partition::Effect>) -> Vec<Output> {
        let high_watermark = self.partition.high_watermark();
        self.offsets.replicate(high_watermark);
        self.forget_removed(high_watermark);
        self.consumers.replicated(high_watermark);
        let mut effects = storage(moved);
        effects.extend(
            self.waiting
                .take_reached(high_watermark)
                .into_iter()
                .map(reply),
        );
        effects
    }

    /// Rolls back failed appends, with their offsets, responses and generations.
    pub(super) fn append_failed(&mut self, from: Offset, now: Timestamp) -> Vec<Output> {
        let failed = self
            .partition
            .handle(partition::Event::AppendFailed { from }, now);
        let mut effects = storage(failed);
        let log_end = self.partition.log().end_offset();
        self.offsets.truncate(log_end);
        for (request, response) in self.waiting.take_beyond(log_end) {
            effects.push(reply((
                request,
                response.rejected(ErrorCode::NotCoordinator),
            )));
        }
        // Members that joined after a rolled-back migration must rejoin.
        for id in self.consumers.truncate(log_end) {
            if let Some(mut group) = self.groups.remove(&id) {
                let dismissed = group.dismiss_all(ErrorCode::NotCoordinator);
                effects.extend(dismissed.into_iter().map(reply));
            }
        }
        let config = self.config;
        // The group may have an earlier record, which its deletion must cover. The exact offset does not matter.
        let earlier = Some(self.partition.log().start_offset()).filter(|start| *start < log_end);
        let unrecorded: Vec<GroupId> = self
            .groups
            .iter()
            .filter(|(_, group)| group.record_offset >= Some(log_end))
            .map(|(id, _)| id.clone())
            .collect();
        for id in unrecorded {
            if let Some(group) = self.groups.get_mut(&id) {
                group.record_offset = earlier;
                let transition = match group.phase {
                    GroupPhase::Empty => Transition::default(),
                    GroupPhase::PreparingRebalance
                    | GroupPhase::CompletingRebalance
                    | GroupPhase::Stable => group.rebalance(Cause::Other, &config, now),
                };
                effects.extend(self.take(&id, transition, now));
            }
        }
        self.restore_removed(log_end);
        self.schedule_all();
        effects
    }

    /// A new leader loads the log, unless it has led without interruption, in which case its state is current (KAFKA-9307).
    pub(super) fn become_leader(
        &mut self,
        leader_epoch: LeaderEpoch,
        now: Timestamp,
    ) -> Vec<Output> {
        let before = self.partition.role();
        self.partition
            .handle(partition::Event::BecomeLeader { leader_epoch }, now);
        if self.partition.role() == before {
            return Vec::new();
        }
        match (before, self.status) {
            (Role::Leader(_), Status::Serving) => {}
            (Role::Leader(_), Status::Loading(_) | Status::NotLeader) | (Role::Follower(_), _) => {
                self.status = Status::Loading(leader_epoch);
                self.loading = None;
                self.load_error = None;
            }
        }
        Vec::new()
    }

    /// Loads the log, if all of it is in memory.
    pub(super) fn load(&mut self, leader_epoch: LeaderEpoch, now: Timestamp) -> Vec<Output> {
        let log = self.partition.log();
        if log.held_from() == log.start_offset() {
            let batches: Vec<RecordBatch> = log.batches_from(log.start_offset()).cloned().collect();
            if self.replay(leader_epoch, &batches, &no_codecs).is_ok() {
                self.loaded(leader_epoch, now);
            }
        }
        Vec::new()
    }

    /// Replays the log from its start, in chunks of any size; finish with [`Self::loaded`]. Unlike [`super::Event::Load`], this
    /// does not need the log in memory. Batches for another leader epoch are ignored.
    ///
    /// # Errors
    /// [`LoadError`] if the log is corrupt. Requests then get NOT_COORDINATOR until the next election.
    pub fn replay(
        &mut self,
        leader_epoch: LeaderEpoch,
        batches: &[RecordBatch],
        decompress: Decompress<'_>,
    ) -> Result<(), LoadError> {
        if self.status != Status::Loading(leader_epoch) {
            return Ok(());
        }
        let high_watermark = self.partition.high_watermark();
        let loading = self.loading.get_or_insert_default();
        let mut batches = batches.iter();
        let read = batches.try_for_each(|it| loading.replay(it, decompress, high_watermark));
        if let Err(error) = read {
            self.status = Status::NotLeader;
            self.loading = None;
            self.load_error = Some(error);
        }
        read
    }

    /// Completes loading and starts serving. Returns the number of skipped records of unknown type, or `None` if this leader epoch
    /// is not loading.
    pub fn loaded(&mut self, leader_epoch: LeaderEpoch, now: Timestamp) -> Option<usize> {
        if self.status != Status::Loading(leader_epoch) {
            return None;
        }
        let loaded = self
            .loading
            .take()
            .unwrap_or_default()
            .finish(|group| self.config_of(group).session_timeout_ms, now);
        self.offsets = loaded.offsets;
        // The high watermark may have moved since the last chunk.
        self.offsets.replicate(self.partition.high_watermark());
        self.groups = loaded.groups;
        self.consumers = loaded.consumers;
        self.removed.clear();
        self.schedule_all();
        self.status = Status::Serving;
        Some(loaded.skipped_records)
    }

    /// Why loading failed in the current leader epoch.
    #[must_use]
    pub fn load_error(&self) -> Option<LoadError> {
        self.load_error
    }

    pub(super) fn become_follower(
        &mut self,
        leader_epoch: LeaderEpoch,
        now: Timestamp,
    ) -> Vec<Output> {
        let before = self.partition.role();
        let resigned = self
            .partition
            .handle(partition::Event::BecomeFollower { leader_epoch }, now);
        let mut effects = storage(resigned);
        if self.partition.role() == before {
            return effects;
        }
        self.status = Status::NotLeader;
        self.loading = None;
        self.load_error = None;
        self.offsets = Timeline::new(Offsets::default());
        self.removed.clear();
        self.consumers = ConsumerGroups::default();
        let code = ErrorCode::NotCoordinator;
        for (_, (parked, topic_ids)) in std::mem::take(&mut self.parked) {
            let request = Request {
                commit: &parked.commit,
                topic_ids: topic_ids.as_ref(),
            };
            effects.push(self.rejection(request, code));
        }
        for (request, response) in self.waiting.take_all() {
            effects.push(reply((request, response.rejected(code))));
        }
        for (_, mut group) in std::mem::take(&mut self.groups) {
            effects.extend(group.dismiss_all(code).into_iter().map(reply));
        }
        self.schedule_all();
        effects
    }
}
