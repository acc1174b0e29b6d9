//! An index of groups by their next timeout, so that idle groups cost nothing.

use im::{OrdMap, OrdSet};

use crate::types::{GroupId, Timestamp};

/// The earliest session or rebalance deadline of every group that has one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Deadlines {
    by_group: OrdMap<GroupId, Timestamp>,
    by_time: OrdSet<(Timestamp, GroupId)>,
}

impl Deadlines {
    pub(super) fn set(&mut self, group: &GroupId, deadline: Option<Timestamp>) {
        if self.by_group.get(group).copied() == deadline {
            return;
        }
        if let Some(previous) = self.by_group.remove(group) {
            self.by_time.remove(&(previous, group.clone()));
        }
        if let Some(deadline) = deadline {
            self.by_group.insert(group.clone(), deadline);
            self.by_time.insert((deadline, group.clone()));
        }
    }

    /// The groups with a deadline at or before `now`, ordered by ID.
    pub(super) fn due(&self, now: Timestamp) -> Vec<&GroupId> {
        let due = self.by_time.iter().take_while(|(at, _)| *at <= now);
        let mut groups: Vec<&GroupId> = due.map(|(_, group)| group).collect();
        groups.sort_unstable();
        groups
    }
}
