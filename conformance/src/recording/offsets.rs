//! The offsets submitted for each group, which bound what OffsetFetch may return.

use std::collections::{HashMap, VecDeque};

use super::event::PartitionId;

/// Offsets that are remembered for each partition of a group.
const REMEMBERED: usize = 1_000;

/// A group's offset of one partition.
#[derive(Debug, Default)]
struct Committed {
    /// The offset before the recording, once known.
    before: Option<i64>,
    /// Every submitted offset, committed or not.
    values: VecDeque<i64>,
    /// The transactional IDs that submitted offsets.
    stagers: Vec<String>,
    /// Validation of one of them was abandoned, so its commits are unknown.
    is_lost: bool,
    /// An offset was committed outside of any transaction.
    plainly: bool,
    /// No transaction from before the recording has an offset pending.
    is_settled: bool,
}

/// The groups of a run.
#[derive(Debug, Default)]
pub(super) struct Groups {
    offsets: HashMap<String, HashMap<PartitionId, Committed>>,
    /// Groups whose offsets may have been deleted.
    unsure: Vec<String>,
    /// Nothing was committed before the run.
    from_empty: bool,
}

impl Groups {
    /// The run begins on an empty broker.
    pub(super) fn begin_empty(&mut self) {
        self.from_empty = true;
    }

    /// Records a transactional or plain commit request.
    pub(super) fn commit(&mut self, group: &str, by: Option<&str>, offsets: &[(PartitionId, i64)]) {
        for (place, offset) in offsets {
            let committed = self.at(group, place);
            match by {
                Some(id) if !committed.stagers.iter().any(|it| it == id) => {
                    committed.stagers.push(id.to_owned());
                }
                Some(_) => {}
                None => committed.plainly = true,
            }
            committed.values.push_back(*offset);
            if committed.values.len() > REMEMBERED {
                committed.values.pop_front();
                // An evicted offset is indistinguishable from one that predates the recording.
                committed.before = None;
            }
        }
    }

    /// Offsets of the group may be gone.
    pub(super) fn forget(&mut self, group: &str) {
        self.offsets.remove(group);
        if !self.unsure.iter().any(|it| it == group) {
            self.unsure.push(group.to_owned());
        }
    }

    /// Forgets every group that has an offset of a deleted topic. Its coordinator drops that offset at an unknown time, even a pending one.
    pub(super) fn deleted(&mut self, topic: &str) {
        let mut groups = Vec::new();
        for (group, offsets) in &self.offsets {
            if offsets.keys().any(|place| place.0 == topic) {
                groups.push(group.clone());
            }
        }
        for group in groups {
            self.forget(&group);
        }
    }

    /// The IDs that submitted offsets for these partitions; `None` means all.
    pub(super) fn stagers(&self, group: &str, places: Option<&[PartitionId]>) -> Vec<String> {
        let mut found: Vec<String> = Vec::new();
        for (place, committed) in self.offsets.get(group).into_iter().flatten() {
            if places.is_none_or(|it| it.contains(place)) {
                found.extend(committed.stagers.iter().cloned());
            }
        }
        found.sort();
        found.dedup();
        found
    }

    /// Whether one ID alone ever committed offsets there, including the pending one if the offset is unstable.
    pub(super) fn is_alone(&self, group: &str, place: &PartitionId, is_unstable: bool) -> bool {
        let committed = self.offsets.get(group).and_then(|it| it.get(place));
        let sure = !self.unsure.iter().any(|it| it == group);
        sure && committed.is_some_and(|it| {
            it.stagers.len() == 1 && !it.plainly && (it.is_settled || !is_unstable)
        })
    }

    /// Marks the outcomes of an ID's transactions as unknown.
    pub(super) fn lose(&mut self, id: &str) {
        let all = self.offsets.values_mut().flat_map(HashMap::values_mut);
        for committed in all.filter(|it| it.stagers.iter().any(|it| it == id)) {
            committed.is_lost = true;
        }
    }

    /// The offset if no validated transaction has committed, when known.
    pub(super) fn before(&self, group: &str, place: &PartitionId) -> Option<i64> {
        let committed = self.offsets.get(group)?.get(place)?;
        committed.before.filter(|_| !committed.is_lost)
    }

    /// Checks that a fetched offset was committed.
    pub(super) fn given(
        &mut self,
        group: &str,
        place: &PartitionId,
        offset: i64,
        is_stable: bool,
    ) -> Result<(), String> {
        if self.unsure.iter().any(|it| it == group) {
            return Ok(());
        }
        let committed = self.at(group, place);
        committed.is_settled |= is_stable;
        if committed.values.contains(&offset) {
            return Ok(());
        }
        match committed.before {
            // A transaction from before the recording may still replace an unstable offset.
            None => committed.before = committed.is_settled.then_some(offset),
            Some(before) if before == offset => {}
            Some(before) => {
                return Err(format!(
                    "offset {offset} was never committed; before the run it was {before}"
                ));
            }
        }
        Ok(())
    }

    fn at(&mut self, group: &str, place: &PartitionId) -> &mut Committed {
        let before = self.from_empty.then_some(-1);
        let group = self.offsets.entry(group.to_owned()).or_default();
        group.entry(place.clone()).or_insert_with(|| Committed {
            before,
            is_settled: before.is_some(),
            ..Committed::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_abandoned_id_may_have_committed_any_offset_that_it_submitted() {
        let mut groups = Groups::default();
        groups.begin_empty();
        let (own, others) = (("t".to_owned(), 0), ("t".to_owned(), 1));
        groups.commit("g", Some("a"), &[(own.clone(), 8)]);
        groups.commit("g", Some("b"), &[(others.clone(), 8)]);
        assert_eq!(groups.before("g", &own), Some(-1));
        groups.lose("a");
        assert_eq!(groups.before("g", &own), None);
        assert_eq!(groups.before("g", &others), Some(-1));
        assert!(
            groups.given("g", &own, 9, true).is_err(),
            "offset 9 was never submitted"
        );
    }
}
