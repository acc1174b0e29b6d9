//! The normal form in which the two sides' states are compared.
//!
//! Each function removes from a model actor exactly what the implementation's abstraction cannot represent. The report lists
//! each such field as an exclusion.

use super::without_ghost;
use fencepost_spec::actors::coordinator::{Coordinator, Slot};
use fencepost_spec::actors::group::Group;
use fencepost_spec::actors::partition::{ParkedRequest, Partition};
use fencepost_spec::actors::{Context, Out, Step};
use fencepost_spec::system::{Actors, World};
use fencepost_spec::types::{Ghost, PartitionSet, Sequence};

/// A coordinator without ghost variables, paused threads, rounds, or the partitions of a decided transaction. The implementation keeps only the
/// partitions that still await their marker, which the stage lists. The failed-fence flag is cleared after the decision,
/// because nothing reads it then.
pub fn normal_coordinator(coordinator: &Coordinator) -> Coordinator {
    let mut coordinator = coordinator.clone();
    coordinator.slots.iter_mut().for_each(normal_slot);
    coordinator.paused.clear();
    coordinator.ghost_timed_out.clear();
    coordinator
}

fn normal_slot(slot: &mut Slot) {
    slot.round = 0;
    if let Some(metadata) = slot.metadata.as_mut() {
        metadata.ghost = Ghost::NONE;
        if metadata.state.prepared().is_some() {
            metadata.partitions = PartitionSet::EMPTY;
            slot.has_failed_epoch_fence = false;
        }
    }
    if let Some(pending) = &mut slot.pending
        && let Some(to) = &mut pending.to
    {
        to.ghost = Ghost::NONE;
    }
}

/// A partition without ghost variables or the harness's own fields: the known coordinator, the pace and the lagging follower.
/// `offsets` marks the offsets partition, whose records have no sequences.
pub fn normal_partition(partition: &Partition, offsets: bool) -> Partition {
    let mut partition = partition.clone();
    partition.known_coordinator = Default::default();
    partition.pace = Default::default();
    partition.follower = None;
    // Only the cleaner reads the history, so a difference in it shows in the compacted log.
    partition.producer_history = Default::default();
    // Only a trace of Kafka has a record that is not applied. A fetch that it holds back still differs.
    partition.applied = partition.log_end;
    partition.unreplicated.sort_unstable();
    for record in &mut partition.log {
        record.ghost = Ghost::NONE;
    }
    for parked in &mut partition.parked {
        match &mut parked.request {
            ParkedRequest::Produce(m) => {
                // The implementation moves the transactional ID into its verification request.
                m.transactional_id = None;
                m.ghost = Ghost::NONE;
            }
            ParkedRequest::TxnOffsetCommit(m) => m.ghost = Ghost::NONE,
        }
    }
    partition.parked.sort_unstable();
    for waiting in &mut partition.waiting {
        waiting.answer = without_ghost(waiting.answer);
    }
    partition.waiting.sort_unstable();
    partition.verification.sort_unstable();
    if offsets {
        for entry in &mut partition.producers {
            entry.batches.clear();
        }
        for entry in &mut partition.verification {
            entry.lowest_sequence = Sequence::FIRST;
        }
    }
    partition
}

/// The group without its queue of markers. Under our broker's rules these only await their acknowledgement, and in a trace of Kafka
/// they are applied first.
pub(crate) fn applied_group(state: &Actors, ctx: &Context<'_>) -> Option<Group> {
    let mut group = Group::clone(state.group.as_ref()?);
    let offsets = state.offsets_partition()?;
    let mut out = Out::default();
    while group.apply_marker(offsets, ctx, &mut out) == Step::Handled {}
    Some(group)
}

/// A group without ghost variables.
pub(crate) fn normal_group(mut group: Group) -> Group {
    // Production has no deposed group coordinator that responds.
    group.deposed = None;
    group.ghost_published.clear();
    group.staged.retain(|offset| !offset.is_tombstone());
    for staged in &mut group.staged {
        staged.ghost = Ghost::NONE;
    }
    group.staged.sort_unstable();
    group
}
