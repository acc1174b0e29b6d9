//! The invariants, checked against the log and the processed inputs rather than derived from the coordinator's memory.

use super::state::{Kind, State};
use super::{Group, TOPICS};
use fencepost_spec::properties::Id;
use fencepost_spec::types::TransactionResult;

/// The properties that `state` violates, as a mask of bits.
pub fn violated(group: &Group, state: &State) -> u32 {
    let mut broken = 0;
    if (0..TOPICS).any(|topic| is_overwritten(state, topic as u8)) {
        broken |= Id::S1.bit();
    }
    // A non-transactional commit may skip inputs or cause them to be reprocessed.
    let by_hand = group.scenario.plain_commits > 0;
    if !by_hand && (state.ghost_twice || (0..TOPICS).any(|topic| is_passed_over(state, topic))) {
        broken |= Id::S6.bit();
    }
    if state.ghost_refused {
        broken |= Id::S7.bit();
    }
    broken
}

/// S1: the committed offset differs from the last commit in the log.
fn is_overwritten(state: &State, topic: u8) -> bool {
    let log = state.log.iter().enumerate();
    let after = log
        .clone()
        .rev()
        .find(|(_, it)| it.kind == Kind::Tombstone(topic));
    let after = after.map_or(0, |(at, _)| at + 1);
    let commits = |transaction: u8| {
        let marker = Kind::Marker(TransactionResult::Commit);
        let is_its = |it: &super::Record| it.kind == marker && it.transaction == Some(transaction);
        state.log.iter().any(is_its)
    };
    let last = log.skip(after).rev().find(|(_, it)| {
        matches!(it.kind, Kind::Offset(of, _) if of == topic) && it.transaction.is_none_or(commits)
    });
    let counts = state.offsets.committed[usize::from(topic)];
    counts.map(|it| usize::from(it.at)) != last.map(|(at, _)| at)
}

/// S6: an input below the committed offset that no committed transaction has processed.
fn is_passed_over(state: &State, topic: usize) -> bool {
    let id = state.topics[topic].id;
    let committed = state.offsets.committed[topic].map_or(0, |it| it.offset);
    let was_processed = |input| state.ghost_processed.contains(&(topic as u8, id, input));
    state.topics[topic].exists && (0..committed).any(|input| !was_processed(input))
}
