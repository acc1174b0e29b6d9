//! The broker's shards: transactions across two Raft groups with independent elections.
//!
//! The actors are those of the [protocol model](fencepost_spec::system). Shard 0 has the transaction coordinator, and either shard may
//! have partitions. A leader handles an input and all its local consequences in one step, ahead of its journal, and an
//! election can undo the steps that are not committed. Each shard copies the controller's metadata into its journal at its
//! own pace. In some scenarios an operator restarts a shard, recovers it from a copy, or backs up and restores both.
//!
//! `rules.rs` states the design, and `leader.rs` applies it. The [cluster model](crate::cluster) covers what happens inside one
//! group: deposed leaders, and the loss of part of a step's records.

mod action;
mod backup;
mod catalogue;
mod consumer;
mod faults;
mod inspect;
mod leader;
mod mutants;
mod operator;
mod placement;
mod procedures;
mod rules;
mod shard;
mod state;
mod step;

pub use action::{Action, Event};
pub use catalogue::{CATALOGUE, Entry, Scenario};
pub use faults::Faults;
pub use mutants::{MUTANTS, Mutant};
pub use state::State;

use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::System;
use fencepost_spec::types::TransactionVersion;
use operator::Fencing;
use placement::Position;
use rules::Rules;
use stateright::Model;

/// A scenario on two shards under a rule set, as a stateright [`Model`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Shards {
    /// The clients, and the state machines of both leaders.
    pub system: System,
    /// The bounds.
    pub scenario: Scenario,
    rules: Rules,
}

impl Shards {
    /// The model of a built-in scenario, optionally with an injected bug.
    pub fn new(entry: &Entry, rules: RuleSet, mutant: Option<&Mutant>) -> Self {
        let mut rules = Rules::design(match rules {
            RuleSet::Tv1 | RuleSet::Upgrade => TransactionVersion::Tv1,
            RuleSet::Tv2 => TransactionVersion::Tv2,
        });
        if let Some(mutant) = mutant {
            (mutant.edit)(&mut rules);
        }
        let scenario = entry.scenario();
        Self {
            system: System::new(scenario.actors.clone(), rules.protocol.clone()),
            scenario,
            rules,
        }
    }

    /// The only initial state.
    #[doc(hidden)]
    pub fn initial(&self) -> State {
        State::new(self.system.initial(), &self.scenario)
    }

    /// The safety properties that `state` violates, as a mask of bits.
    pub fn violated(&self, state: &State) -> u32 {
        let operator = &state.operator;
        if operator.online.is_restored() {
            // The clients are those of the original cluster, which went on after the backup.
            let of_logs =
                self.violated_by_protocol(state) & (Id::S2.bit() | Id::S3.bit() | Id::S4.bit());
            return of_logs
                | if state.has_open_transaction() {
                    0
                } else {
                    operator.online.violated(&state.world)
                };
        }
        let skips = operator.is_settled() && state.skipped_record().is_some();
        self.violated_by_protocol(state) & self.promised(state)
            | if skips { Id::S6.bit() } else { 0 }
    }

    /// The properties that are not checked after a recovery, which loses writes and fences producers by design.
    #[doc(hidden)]
    pub fn waived(&self) -> Option<u32> {
        use Id::*;
        // A TV1 marker does not identify its transaction (KIP-890).
        let aborted_reads =
            (self.system.rules.transaction_version == TransactionVersion::Tv1).then_some(S2);
        let skipped_input = (!self.scenario.procedures.has_consumer).then_some(S6);
        let waived = [S1, S3, S4, S5, S7, S10, S12, S13, L4]
            .into_iter()
            .chain(aborted_reads)
            .chain(skipped_input);
        (self.scenario.procedures.recoveries > 0).then(|| waived.map(Id::bit).sum())
    }

    fn promised(&self, state: &State) -> u32 {
        match state.operator.fencing {
            Fencing::Unneeded => u32::MAX,
            Fencing::InProgress | Fencing::Below(_) => !self.waived().unwrap_or(0),
        }
    }

    fn violated_by_protocol(&self, state: &State) -> u32 {
        if state.controller == Position::Created {
            return self.system.violated_by_actors(&state.world);
        }
        // Records may have gone with the deleted topic. Those of the new one must still have the right outcome.
        let mut world = state.world.clone();
        world.partitions[0].deleted = true;
        self.system.violated_by_actors(&world)
    }

    /// The properties that `state` violates if it is terminal.
    pub fn violated_terminally(&self, state: &State) -> u32 {
        if state.operator.online.is_restored() {
            return if state.has_open_transaction() {
                Id::L1.bit()
            } else {
                0
            };
        }
        self.system.violated_terminally_by_actors(&state.world) & self.promised(state)
    }
}

impl Model for Shards {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![self.initial()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.candidates(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.take(state, &action, &mut |_, _, _| ())
    }
}
