//! Applies the actions of partitions.

use super::super::assumptions::{awaits_marker, is_quiet};
use super::{State, World, spending};
use crate::actors::partition::Partition;
use crate::actors::{Out, Step};
use crate::protocol::fault::Fault;
use crate::protocol::types::*;

impl World {
    /// A partition gets another leader.
    pub(super) fn fail_over(&self, state: &mut State, p: PartitionIndex, out: &mut Out) -> Step {
        spending(state, Fault::FailOver, |state| at(state, p).fail_over(out))
    }

    /// A partition's broker restarts.
    pub(super) fn restart(&self, state: &mut State, p: PartitionIndex, out: &mut Out) -> Step {
        spending(state, Fault::Restart, |state| {
            if let Some(group) = state.group.as_mut().filter(|_| self.is_offsets(p)) {
                group.unload(out);
            }
            at(state, p).restart(out)
        })
    }

    /// A partition's leader rebuilds its producer state, and on the offsets partition the group.
    pub(super) fn recover(&self, state: &mut State, p: PartitionIndex) -> Step {
        let step = at(state, p).recover(&self.rules);
        if step == Step::Handled && self.is_offsets(p) {
            let (partitions, group) = (&state.partitions, &mut state.group);
            if let Some(group) = group {
                group.load(&self.rules.group, &partitions[usize::from(p.0)]);
            }
        }
        step
    }

    /// A partition writes a snapshot of its producer state.
    pub(super) fn take_snapshot(&self, state: &mut State, p: PartitionIndex) -> Step {
        spending(state, Fault::Snapshot, |state| {
            at(state, p).take_snapshot(&self.rules)
        })
    }

    /// A partition evicts the state of an idle producer.
    pub(super) fn evict(&self, state: &mut State, p: PartitionIndex, id: ProducerId) -> Step {
        if self.rules.storage.evict_only_when_quiet && !is_quiet(state, p, id) {
            return Step::NotEnabled;
        }
        spending(state, Fault::Eviction, |state| at(state, p).evict(id))
    }

    /// The cleaner takes a step.
    pub(super) fn compact(&self, state: &mut State, p: PartitionIndex) -> Step {
        spending(state, Fault::Compaction, |state| {
            at(state, p).compact(&self.rules.storage)
        })
    }

    /// A replica that was out of sync becomes the leader.
    pub(super) fn promote(&self, state: &mut State, p: PartitionIndex, out: &mut Out) -> Step {
        spending(state, Fault::Promotion, |state| {
            if let Some(group) = state.group.as_mut().filter(|_| self.is_offsets(p)) {
                group.retain_tombstone();
            }
            at(state, p).promote_follower(out)
        })
    }

    /// A topic is deleted while a transaction on it is decided and not complete.
    pub(super) fn delete_topic(&self, state: &mut State, p: PartitionIndex, out: &mut Out) -> Step {
        if !awaits_marker(state, p) || at(state, p).deleted {
            return Step::NotEnabled;
        }
        spending(state, Fault::TopicDeletion, |state| {
            at(state, p).delete(out);
            Step::Handled
        })
    }

    /// An operator writes an abort marker for a producer's open transaction (KIP-664).
    pub(super) fn operator_marker(&self, state: &mut State, p: PartitionIndex) -> Step {
        let ctx = self.context(state.version);
        spending(state, Fault::OperatorMarker, |state| {
            at(state, p).operator_marker(&ctx)
        })
    }
}

/// The partition `p`.
pub(super) fn at(state: &mut State, p: PartitionIndex) -> &mut Partition {
    &mut state.partitions[usize::from(p.0)]
}
