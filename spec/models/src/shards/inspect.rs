//! What conditions and the replay on real brokers need to know about a state.

use super::placement::{COORDINATOR, Position};
use super::{Shards, State};
use fencepost_spec::actors::coordinator::TransactionLog;
use fencepost_spec::actors::partition::{Partition, Record};
use fencepost_spec::message::Message;
use fencepost_spec::types::PartitionIndex;

#[doc(hidden)]
impl State {
    /// Whether the cluster is one that was restored from a backup of both shards.
    #[doc(hidden)]
    pub fn is_restored(&self) -> bool {
        self.operator.online.is_restored()
    }

    /// The committed offset of the group that consumes partition 0 during recoveries, and the position of its member.
    #[doc(hidden)]
    pub fn consumer_offsets(&self) -> (u8, Option<u8>) {
        (
            self.operator.consumer.committed,
            self.operator.consumer.position,
        )
    }

    /// The first committed record that this group has passed without consuming it.
    #[doc(hidden)]
    pub fn skipped_record(&self) -> Option<&Record> {
        self.operator
            .consumer
            .skipped(&self.world.partitions[0].log)
    }

    /// The messages on their way to a shard, in order, and whether each responds to a verification of an earlier term.
    pub fn in_flight(&self, shard: usize) -> impl Iterator<Item = (Message, bool)> {
        let own = &self.shards[shard];
        own.stream.iter().map(move |it| {
            let token = it.token.filter(|token| token.shard == shard);
            (it.message, token.is_some_and(|token| token.term < own.term))
        })
    }

    /// A shard's verification requests that have no response, with their tokens, oldest first.
    pub fn verifying(&self, shard: usize) -> impl Iterator<Item = (u8, Message)> {
        let requests = self.shards[shard].verifying.iter();
        requests.filter_map(|it| Some((it.token?.number, it.message)))
    }

    /// The restarts, backups and recoveries that may still occur.
    pub fn procedures_left(&self) -> u8 {
        let left = self.operator.left;
        left.restarts + left.backups + left.recoveries
    }

    /// Whether a shard has no election left, and so commits in every step.
    pub fn commits_at_once(&self, shard: usize) -> bool {
        self.shards[shard].committed.is_none()
    }

    /// The transaction log, as far as its shard has committed it.
    pub fn committed_transactions(&self) -> &TransactionLog {
        let committed = self.shards[COORDINATOR].committed.as_ref();
        match committed.and_then(|it| it.transactions.as_ref()) {
            Some((log, _)) => log,
            None => &self.world.log,
        }
    }
}

#[doc(hidden)]
impl Shards {
    /// The shard of each data partition, according to the controller.
    pub fn assignment(&self, state: &State) -> Vec<usize> {
        let placement = self.scenario.placement;
        let mut shards = placement.shards[..self.scenario.actors.partitions.into()].to_vec();
        if let (Position::Recreated, Some(shard)) = (state.controller, placement.recreated) {
            shards[0] = shard;
        }
        shards
    }

    /// Each data partition of an existing topic, as far as its shard has committed it.
    pub(crate) fn committed_data<'a>(
        &self,
        state: &'a State,
    ) -> impl Iterator<Item = &'a Partition> {
        let data = (0..self.scenario.actors.partitions).map(PartitionIndex);
        data.filter_map(move |index| self.committed_partition(state, index))
    }

    /// A partition as far as its shard has committed it; `None` if its topic is deleted.
    pub fn committed_partition<'a>(
        &self,
        state: &'a State,
        index: PartitionIndex,
    ) -> Option<&'a Partition> {
        let placement = self.scenario.placement;
        let assignment = placement.at(state.controller, index)?;
        let committed = state.shards[assignment.shard].committed.iter();
        let mut all = placement
            .of(assignment.shard)
            .zip(committed.flat_map(|it| &it.partitions));
        let own = all.find(|(other, _)| *other == assignment);
        Some(own.map_or_else(|| state.partition(assignment), |(_, partition)| partition))
    }

    /// The data partitions that a shard serves according to its own metadata, which may still have a deleted one.
    pub fn served<'a>(&self, state: &'a State, shard: usize) -> Vec<&'a Partition> {
        let (placement, metadata) = (self.scenario.placement, state.shards[shard].metadata);
        let served = placement.of(shard).filter(|it| {
            it.partition.0 < self.scenario.actors.partitions
                && placement.at(metadata, it.partition) == Some(*it)
        });
        served.map(|it| state.partition(it)).collect()
    }
}
