//! Applies the actions of the group coordinator.

use super::{State, World, spending};
use crate::actors::group::Group;
use crate::actors::{Out, Step};
use crate::protocol::fault::Fault;
use crate::protocol::types::ProducerIndex;

impl World {
    /// Applies the oldest unapplied marker.
    pub(super) fn materialise(&self, state: &mut State, out: &mut Out) -> Step {
        let ctx = self.context(state.version);
        let offsets = state.partitions.get(usize::from(self.scenario.partitions));
        match (state.group.as_mut(), offsets) {
            (Some(group), Some(offsets)) => group.apply_marker(offsets, &ctx, out),
            (None, _) | (_, None) => Step::NotEnabled,
        }
    }

    /// A rebalance begins.
    pub(super) fn prepare_rebalance(&self, state: &mut State) -> Step {
        spending(state, Fault::Rebalance, |state| {
            with_group(state, Group::prepare_rebalance)
        })
    }

    /// A rebalance ends: `member` owns the input.
    pub(super) fn complete_rebalance(&self, state: &mut State, member: ProducerIndex) -> Step {
        with_group(state, |group| group.complete_rebalance(member))
    }

    /// The owner's session ends, and a rebalance begins.
    pub(super) fn expire_member(&self, state: &mut State) -> Step {
        spending(state, Fault::MemberExpiry, |state| {
            with_group(state, Group::expire_member)
        })
    }

    /// `member` takes over the owner's instance id.
    pub(super) fn replace_static_member(&self, state: &mut State, member: ProducerIndex) -> Step {
        spending(state, Fault::StaticReplacement, |state| {
            with_group(state, |group| group.replace_static_member(member))
        })
    }

    /// The group's offsets expire, unless its coordinator is still loading.
    pub(super) fn expire_offsets(&self, state: &mut State) -> Step {
        if state.offsets_partition().is_some_and(|it| it.recovering) {
            return Step::NotEnabled;
        }
        spending(state, Fault::OffsetExpiry, |state| {
            with_group(state, |group| group.expire_offsets(&self.rules.group))
        })
    }
}

fn with_group(state: &mut State, step: impl FnOnce(&mut Group) -> Step) -> Step {
    match state.group.as_mut() {
        Some(group) => step(group),
        None => Step::NotEnabled,
    }
}
