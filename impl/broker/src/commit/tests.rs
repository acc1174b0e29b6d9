use std::sync::Arc;

use fencepost_storage::{Entry, Metadata, Options, SimDisk, Storage};

use super::*;

#[derive(Default)]
struct Proposed(Vec<u64>);

impl Journal for Proposed {
    fn propose(&mut self, group: Group) {
        self.0.push(group.last().0);
    }
}

fn gate(committed: u64) -> CommitGate<Proposed, char, u32> {
    CommitGate::new(Proposed::default(), Position(committed))
}

#[test]
fn a_response_is_held_until_its_position_is_committed() {
    let mut gate = gate(5);
    assert_eq!(gate.submit('a', Position(5), 1), Some(('a', 1)));
    assert_eq!(gate.submit('a', Position(6), 2), None);
    assert_eq!(gate.submit('b', Position(7), 3), None);
    assert_eq!(gate.commit(Position(6)), [('a', 2)]);
    assert_eq!(gate.commit(Position(7)), [('b', 3)]);
    assert!(gate.last_held.is_empty());
}

#[test]
fn responses_keep_their_order_within_a_connection_only() {
    let mut gate = gate(0);
    assert_eq!(gate.submit('a', Position(2), 1), None);
    assert_eq!(gate.commit(Position(1)), []);
    assert_eq!(gate.submit('a', Position(0), 2), None);
    assert_eq!(gate.submit('b', Position(0), 3), Some(('b', 3)));
    assert_eq!(gate.commit(Position(2)), [('a', 1), ('a', 2)]);
}

#[test]
fn appends_during_a_commit_form_one_group() {
    let (mut storage, _) = Storage::open(Arc::new(SimDisk::new(1)), Options::default()).unwrap();
    let start = storage.journal.last().0;
    let mut gate = gate(start);
    for id in 1..=3 {
        storage
            .journal
            .append(Entry::Metadata(Metadata::NextProducerId(id)));
        gate.propose(|| storage.journal.take_group());
    }
    assert_eq!(gate.commit(Position(start + 1)), []);
    gate.propose(|| storage.journal.take_group());
    assert_eq!(gate.journal().0, [start + 1, start + 3]);
}

/// Counts its quorum rounds.
#[derive(Default)]
struct Replicated(usize);

impl Journal for Replicated {
    const IS_REPLICATED: bool = true;

    fn propose(&mut self, _: Group) {
        self.0 += 1;
    }

    fn confirm(&mut self) {
        self.0 += 1;
    }
}

#[test]
fn a_replicated_response_waits_for_a_round_that_began_after_it() {
    let mut gate = CommitGate::new(Replicated::default(), Position(5));
    gate.propose(|| None);
    assert_eq!(gate.journal().0, 0, "no response waits");
    assert_eq!(gate.submit('a', Position(0), 1), None);
    gate.propose(|| None);
    assert_eq!(gate.submit('b', Position(0), 2), None);
    gate.propose(|| None);
    assert_eq!(gate.journal().0, 1, "one round at a time");
    assert_eq!(gate.commit(Position(5)), [('a', 1)]);
    gate.propose(|| None);
    assert_eq!(gate.commit(Position(5)), [('b', 2)]);
}
