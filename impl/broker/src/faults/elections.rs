//! Simulated leader elections of partitions.

use fencepost::batch::RecordBatch;
use fencepost::group::{self, GroupCoordinator};
use fencepost::partition::{Event, Partition, PartitionConfig, Role};
use fencepost::types::{LeaderEpoch, Offset, Timestamp};

use super::restart::recover_truncated;
use crate::state::State;
use crate::state::queue::Work;
use crate::state::replicas::{Groups, Replicas};
use crate::state::topics::OFFSETS_TOPIC;

/// New batches in each fetch of a follower.
const NEW: usize = 2;

/// Replaces each leader by an in-sync follower, which has only what replication gave it.
pub(super) fn fail_over(state: &mut State) {
    let (config, now) = (state.config.partition, state.timers.now());
    let Replicas { topics, groups, .. } = &mut state.replicas;
    for replica in topics.partitions_mut() {
        *replica = follower(config, replica, now);
        lead(replica, now);
    }
    *groups = Groups::new(
        &state.config,
        groups
            .iter()
            .map(|it| follower(config, it.partition(), now)),
    );
    topics.start_epoch(
        OFFSETS_TOPIC,
        groups.iter().map(GroupCoordinator::partition),
    );
    for (index, coordinator) in (0..).zip(groups.iter()) {
        let leader_epoch = next(coordinator.partition().role());
        for event in [
            group::Event::BecomeLeader { leader_epoch },
            group::Event::Load { leader_epoch },
        ] {
            state.queue.push(Work::Group(index, event));
        }
    }
}

/// Sends each leader a duplicate of its election, and messages that were meant for a follower.
pub(super) fn repeat_stale_messages(state: &mut State) {
    let to = Offset::ZERO;
    for replica in state.replicas.topics.partitions_mut() {
        let leader_epoch = known(replica.role());
        for event in [
            Event::BecomeLeader { leader_epoch },
            Event::BecomeFollower { leader_epoch },
            Event::Truncate { to },
        ] {
            replica.handle(event, state.timers.now());
        }
    }
    for (index, coordinator) in (0..).zip(state.replicas.groups.iter()) {
        let leader_epoch = known(coordinator.partition().role());
        for event in [
            group::Event::BecomeLeader { leader_epoch },
            group::Event::BecomeFollower { leader_epoch },
            group::Event::Truncate { to },
        ] {
            state.queue.push(Work::Group(index, event));
        }
    }
}

/// Each user partition follows a leader that lacks its last `lost` batches, and then leads again.
pub(super) fn elect_unclean(state: &mut State, lost: usize) {
    let now = state.timers.now();
    for replica in state.replicas.topics.partitions_mut() {
        let log = replica.log();
        let ends: Vec<Offset> = log
            .batches_from(log.start_offset())
            .map(RecordBatch::base_offset)
            .collect();
        let Some(to) = ends.len().checked_sub(lost).and_then(|kept| ends.get(kept)) else {
            continue;
        };
        let leader_epoch = next(replica.role());
        replica.handle(Event::BecomeFollower { leader_epoch }, now);
        replica.handle(Event::Truncate { to: *to }, now);
        lead(replica, now);
    }
}

fn known(role: Role) -> LeaderEpoch {
    match role {
        Role::Leader(epoch) | Role::Follower(Some(epoch)) => epoch,
        Role::Follower(None) => LeaderEpoch::new(0),
    }
}

fn next(role: Role) -> LeaderEpoch {
    LeaderEpoch::new(known(role).get() + 1)
}

/// As the only replica, it has replicated everything.
fn lead(replica: &mut Partition, now: Timestamp) {
    let leader_epoch = next(replica.role());
    replica.handle(Event::BecomeLeader { leader_epoch }, now);
    let up_to = replica.log().end_offset();
    replica.handle(Event::Replicated { up_to }, now);
}

/// A replica that has followed `leader`. Each fetch repeats one batch and carries a lagging high watermark, and is followed by a
/// truncation that removes nothing.
fn follower(config: PartitionConfig, leader: &Partition, now: Timestamp) -> Partition {
    // Deleted records cannot be fetched again.
    let is_whole = leader.log().start_offset() == Offset::ZERO;
    let mut replica = match is_whole {
        true => Partition::new(config),
        false => recover_truncated(config, leader),
    };
    let leader_epoch = known(leader.role());
    replica.handle(Event::BecomeFollower { leader_epoch }, now);
    let missing = leader.log().batches_from(replica.log().end_offset());
    let batches: Vec<RecordBatch> = missing.cloned().collect();
    let mut had = 0;
    while had < batches.len() {
        let fetched = batches[had.saturating_sub(1)..batches.len().min(had + NEW)].to_vec();
        let high_watermark = batches[had].base_offset();
        replica.handle(
            Event::Replicate {
                batches: fetched,
                high_watermark,
            },
            now,
        );
        let to = replica.log().end_offset();
        replica.handle(Event::Truncate { to }, now);
        had += NEW;
    }
    let high_watermark = leader.high_watermark();
    let batches = Vec::new();
    replica.handle(
        Event::Replicate {
            batches,
            high_watermark,
        },
        now,
    );
    replica
}
