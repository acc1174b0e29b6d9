//! Conditions on the journal model.

use super::observable::{Observable, has_verb, observes_actors};
use crate::journal::{Action, Node, Record, State};
use fencepost_spec::condition::{Fact, Test, Txn, events};
use fencepost_spec::coverage::Cell;
use fencepost_spec::observation::{actors, consumers};
use fencepost_spec::system::System;
use fencepost_spec::types::Offset;
use fencepost_spec::view::{Field, Object, Value};

impl Observable for Node {
    const WORDS: &[&str] = events::JOURNAL;

    fn has_word(action: &Action, word: &str) -> bool {
        has_verb(action, word)
    }

    fn observes(&self, fact: Fact) -> bool {
        match fact {
            Fact::Happened("power-cut" | "kill") => true,
            Fact::Happened("send_marker") => false,
            Fact::Response(..) => false,
            _ => actors::observes(&self.system, fact),
        }
    }

    fn transactions(&self) -> Vec<Txn> {
        actors::transactions(&self.system)
    }

    fn holds_in(&self, fact: Fact, state: &State) -> bool {
        match fact {
            Fact::Violated(id) => {
                self.violated(state) & id.bit() != 0
                    || self.violated_terminally(state) & id.bit() != 0
                        && self.enabled(state).is_empty()
            }
            Fact::Skipped(who, _) | Fact::Received(who, _) => {
                let mut named = consumers::named(&self.system, who);
                named.any(|n| consumers::below_position(&self.system, &state.world, n, fact))
                    || who.is_none() && in_durable_log(&self.system, state, fact)
            }
            _ => actors::holds_in(&self.system, fact, &state.world),
        }
    }

    fn observes_test(&self, test: &Test) -> bool {
        observes_actors(&self.system, test)
    }

    fn read(&self, state: &State, object: Object, field: &Field) -> Value {
        self.system.read(&state.world, object, field)
    }

    fn happens(&self, fact: Fact, _: &State, action: &Action) -> bool {
        match action {
            Action::Step(step) => actors::is_named(step, fact),
            Action::CutPower => fact == Fact::Happened("power-cut"),
            Action::Kill(_) => fact == Fact::Happened("kill"),
            Action::Fetch(_) | Action::ReserveProducerIds | Action::Write(_) | Action::Flush(_) => {
                false
            }
        }
    }

    fn step_into(
        &self,
        from: &State,
        action: &Action,
        to: &mut State,
        _: &mut Option<Cell>,
    ) -> bool {
        self.take_into(from, action, to)
    }
}

/// Whether the fact is true of a new consumer, whose Fetch response waits until the node takes its records for durable.
fn in_durable_log(world: &System, state: &State, fact: Fact) -> bool {
    let awaited = &state.journal.unflushed[usize::from(state.journal.trusted)..];
    let mut data = state.world.partitions[..usize::from(world.scenario.partitions)].iter();
    data.any(|partition| {
        let own = Record::Partition(partition.index);
        let count = awaited.iter().filter(|record| **record == own).count();
        let durable_end = Offset(partition.log_end.0 - count as u8);
        consumers::in_partition(world, partition, durable_end, fact)
    })
}
