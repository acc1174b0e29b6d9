//! The protocol's properties, on the leaders. A follower's log counts once it is elected.

use super::Replicas;
use super::action::Topic;
use super::state::State;
use fencepost_spec::actors::partition::{Record, RecordKind, decided};
use fencepost_spec::actors::producer::{Outcome, Phase, Producer};
use fencepost_spec::error_code::ErrorCode::InvalidProducerIdMapping;
use fencepost_spec::message::Message;
use fencepost_spec::properties::Id;
use fencepost_spec::system::Actors;
use fencepost_spec::system::exemptions::is_rejected_without_cause;
use fencepost_spec::types::{Ghost, TransactionResult};

impl Replicas {
    /// The safety properties that `state` violates, as a mask of bits.
    pub fn violated(&self, state: &State) -> u32 {
        let mut violated = self.system.violated_by_actors(&state.world);
        if state.ghost_excused != 0 {
            violated &= self.system.violated_by_actors(&without_excused(state)) | !Id::S7.bit();
        }
        let is_compacted =
            self.scenario.topic == Topic::Data && self.scenario.faults.compactions > 0;
        if is_compacted && violated & Id::S1.bit() != 0 {
            return self
                .system
                .violated_by_actors(&self.without_overwritten(&state.world));
        }
        violated
    }

    /// S7 derives from the transaction log whether a fatal error was justified. An election can roll that log back, but must not
    /// change the verdict on an error that the coordinator has already sent.
    pub(super) fn retain_exemptions(&self, before: &State, after: &mut State) {
        if before.world.log.committed == after.world.log.committed {
            return;
        }
        let is_rejection_in_flight = before.world.network.iter().any(|it| {
            matches!(it, Message::VerifyResponse { error, .. } if *error == InvalidProducerIdMapping)
        });
        for (at, producer) in before.world.producers.iter().enumerate() {
            let mut stopped = Producer::clone(producer);
            stopped.phase = Phase::Fatal;
            let is_unjustified =
                |world: &Actors| is_rejected_without_cause(&self.system, world, &stopped);
            if (producer.phase == Phase::Fatal || is_rejection_in_flight)
                && !is_unjustified(&before.world)
                && is_unjustified(&after.world)
            {
                after.ghost_excused |= 1 << at;
            }
        }
    }

    /// The properties that `state` violates if it is terminal.
    pub fn violated_terminally(&self, state: &State) -> u32 {
        self.system.violated_terminally_by_actors(&state.world)
    }

    /// A compacted topic owes its consumers only the last committed value of a key. So S1 treats a commit as unacknowledged
    /// once its record is gone and a later transaction has committed.
    fn without_overwritten(&self, state: &Actors) -> Actors {
        let key = self.system.scenario.ghost_key;
        let log = &state.partitions[0].log;
        let data = || log.iter().filter(|it| it.kind == RecordKind::Data);
        let is_committed = |it: &&Record| decided(log, it) == Some(TransactionResult::Commit);
        let last = data().rfind(is_committed);
        let mut state = state.clone();
        if let Some((producer, last)) = last.and_then(|it| it.ghost.ghost_reveal(key)) {
            let outcomes = &mut state.producers[usize::from(producer.0)].outcome;
            for (txn, outcome) in (0..last).zip(outcomes) {
                let is_gone = data().all(|it| it.ghost != Ghost::of(producer, txn, key));
                if is_gone && *outcome == Outcome::CommitAcknowledged {
                    *outcome = Outcome::CommitRequested;
                }
            }
        }
        state
    }
}

/// The state as if the excused producers had finished without an error.
fn without_excused(state: &State) -> Actors {
    let mut world = Actors::clone(&state.world);
    for (at, producer) in world.producers.iter_mut().enumerate() {
        if state.ghost_excused & (1 << at) != 0 {
            producer.phase = Phase::Done;
            producer.ghost_refused = 0;
        }
    }
    world
}
