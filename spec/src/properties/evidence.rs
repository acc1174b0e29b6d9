//! Finds the records that demonstrate a violation, to explain a counterexample. The check itself is
//! [`System::violated`]. Properties that no single record demonstrates yield no records.

use super::Id;
use super::logs::deciding_marker;
use super::outcome::{commit_requested, outcome};
use crate::actors::partition::{Record, RecordKind};
use crate::actors::producer::Outcome;
use crate::protocol::types::*;
use crate::system::{Actors, System};

/// A record's partition and offset.
pub type Place = (PartitionIndex, Offset);

/// The records of `state` that violate `id`: decided by another transaction's marker (S4), committed without a commit
/// request (S2), aborted after an acknowledged commit (S1), or part of a transaction with both outcomes (S3).
pub fn evidence(world: &System, state: &Actors, id: Id) -> Vec<Place> {
    let mut decided = Vec::new();
    for partition in &state.partitions {
        for record in partition.log.iter().filter(|r| r.kind == RecordKind::Data) {
            if let Some(marker) = deciding_marker(partition, record) {
                decided.push(((partition.index, record.offset), record, marker));
            }
        }
    }
    let commits = |marker: &Record| marker.kind == RecordKind::Marker(TransactionResult::Commit);
    let is_blamed = |record: &Record, marker: &Record| {
        let owner = record.ghost.ghost_reveal(world.scenario.ghost_key);
        let outcome_of = |(producer, txn)| outcome(world, state, producer, txn);
        match id {
            Id::S1 => {
                !commits(marker) && owner.map(outcome_of) == Some(Outcome::CommitAcknowledged)
            }
            Id::S2 => {
                commits(marker)
                    && owner.is_some_and(|(p, txn)| !commit_requested(world, state, p, txn))
            }
            Id::S3 => decided.iter().any(|(_, other, by)| {
                other.ghost == record.ghost && commits(by) != commits(marker)
            }),
            Id::S4 => marker.ghost != record.ghost,
            _ => false,
        }
    };
    decided
        .iter()
        .filter(|(_, record, marker)| is_blamed(record, marker))
        .map(|(place, ..)| *place)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{RuleSet, find};
    use crate::system::State;
    use fencepost_search::{Checks, Options, run_bfs};

    /// In the first state that violates each of these properties, a record demonstrates the violation.
    #[test]
    fn violations_of_s1_to_s4_identify_an_affected_record() {
        let entry = find("retry").expect("a scenario of the catalogue");
        let rules = RuleSet::Tv1;
        let world = System::of(entry, rules);
        let checks = Checks::new(
            crate::properties::NAMES.iter().copied(),
            |world: &System, state: &State| u64::from(world.violated(state)),
            |_, _| 0,
        )
        .expect("there are fewer than 64 properties");
        let found = run_bfs(&world, &checks, &Options::default());
        for id in [Id::S1, Id::S2, Id::S3, Id::S4] {
            let hit = found
                .violation(id.name())
                .expect("TV1 violates the property");
            let (last, before) = (hit.trace.states.last(), hit.trace.states.first());
            let shown =
                |state: Option<&State>| evidence(&world, &state.expect("a state").world, id);
            assert!(!shown(last).is_empty(), "{}", id.name());
            assert!(shown(before).is_empty(), "{}", id.name());
        }
        assert_eq!(world.violated(&world.initial()), 0);
    }
}
