//! The protocol's properties, on the leaders. A follower's log counts once it is elected.

use super::Replicas;
use super::action::Topic;
use super::state::State;
use crate::client::Outcome;
use crate::partition::{Record, RecordKind, decided};
use crate::properties::{self, Id};
use crate::types::{Ghost, TransactionResult};
use crate::world;

impl Replicas {
    /// The safety properties that `state` violates, as a mask of bits.
    pub fn violated(&self, state: &State) -> u32 {
        let violated = properties::violated(&self.world, &state.world);
        let is_compacted =
            self.scenario.topic == Topic::Data && self.scenario.faults.compactions > 0;
        if is_compacted && violated & Id::S1.bit() != 0 {
            return properties::violated(&self.world, &self.without_overwritten(&state.world));
        }
        violated
    }

    /// The properties that `state` violates if it is terminal.
    pub fn violated_terminally(&self, state: &State) -> u32 {
        properties::violated_terminally(&self.world, &state.world)
    }

    /// A compacted topic owes its consumers only the last committed value of a key. So S1 treats a commit as unacknowledged
    /// once its record is gone and a later transaction has committed.
    fn without_overwritten(&self, state: &world::State) -> world::State {
        let key = self.world.scenario.ghost_key;
        let log = &state.partitions[0].log;
        let data = || log.iter().filter(|it| it.kind == RecordKind::Data);
        let is_committed = |it: &&Record| decided(log, it) == Some(TransactionResult::Commit);
        let last = data().rfind(is_committed);
        let mut state = state.clone();
        if let Some((producer, last)) = last.and_then(|it| it.ghost.ghost_reveal(key)) {
            let outcomes = &mut state.producers[usize::from(producer.0)].outcome;
            for (txn, outcome) in (0..last).zip(outcomes) {
                let is_gone = data().all(|it| it.ghost != Ghost::of(producer, txn, key));
                if is_gone && *outcome == Outcome::CommitTold {
                    *outcome = Outcome::CommitAsked;
                }
            }
        }
        state
    }
}
