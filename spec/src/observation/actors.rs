//! Facts about the actors' states and ordinary steps, for every model that has these actors.

use super::{consumers, responses};
use crate::actors::partition::RecordKind;
use crate::actors::producer::Outcome;
use crate::condition::events::{OTHER_FAULTS, PROTOCOL};
use crate::condition::{Fact, Fate, Kind, Test, Txn};
use crate::properties::known_outcome;
use crate::system::Action;
use crate::system::{State, System};
use crate::types::*;

/// Whether a model with these actors has everything that a fact refers to.
pub fn observes(system: &System, fact: Fact) -> bool {
    match fact {
        Fact::Happened(word) => !OTHER_FAULTS.contains(&word) && !fact.is_internal(),
        Fact::Violated(id) if id.is_invariant() => system.scenario.invariant(id).is_some(),
        Fact::Violated(_) => !fact.is_internal(),
        _ => fact.objects().all(|object| system.scenario.has(object)),
    }
}

/// Whether the scenario has every object that a test names.
pub fn has_objects(system: &System, test: &Test) -> bool {
    test.objects()
        .into_iter()
        .all(|object| system.scenario.has(object))
}

/// The transactions that `it` ranges over.
pub fn transactions(system: &System) -> Vec<Txn> {
    system.scenario.transactions()
}

/// Whether the fact is that this step, or one of its faults, has happened.
pub fn is_named(action: &Action, fact: Fact) -> bool {
    let Fact::Happened(word) = fact else {
        return false;
    };
    let mut faults = action.faults().into_iter().flatten();
    action.verb().word == word || faults.any(|fault| fault.name() == word)
}

/// Whether a step has one of the words in [`PROTOCOL`].
pub fn has_word(action: &Action, word: &str) -> bool {
    if !PROTOCOL.contains(&word) {
        return false;
    }
    let line = action.line();
    line.verb == word || line.field("fails") == Some(word)
}

/// Whether a step can make the fact true for the rest of the run.
pub fn is_event(system: &System, fact: Fact) -> bool {
    match fact {
        Fact::Skipped(who, _) | Fact::Received(who, _) => {
            consumers::named(system, who).next().is_some()
        }
        _ => matches!(fact, Fact::Response(..) | Fact::Happened(_)),
    }
}

/// Evaluates a fact about a step.
pub fn happens(system: &System, fact: Fact, from: &State, action: &Action) -> bool {
    match fact {
        Fact::Response(who, request, error) => {
            responses::sends(system, from, action, (who, request, error))
        }
        Fact::Skipped(..) | Fact::Received(..) => consumers::in_fetch(system, from, action, fact),
        _ => is_named(action, fact),
    }
}

/// Evaluates a fact about a state.
pub fn holds_in(world: &System, fact: Fact, state: &State) -> bool {
    let at = |wanted: Option<PartitionIndex>| {
        let all = state.partitions.iter();
        all.filter(move |p| wanted.is_none_or(|wanted| p.index == wanted))
    };
    match fact {
        Fact::Outcome(Txn::Of(who, txn), wanted) => {
            usize::from(who.0) < state.producers.len()
                && fate(known_outcome(world, &state.world, who, txn)) == Some(wanted)
        }
        Fact::Holds(p, kind, txn) => at(p).any(|p| {
            p.log.iter().any(|record| {
                let kinds = match kind {
                    Kind::Data => record.kind == RecordKind::Data,
                    Kind::CommitMarker => {
                        record.kind == RecordKind::Marker(TransactionResult::Commit)
                    }
                    Kind::AbortMarker => {
                        record.kind == RecordKind::Marker(TransactionResult::Abort)
                    }
                };
                kinds && txn.is_none_or(|txn| consumers::is_of(world, txn, record))
            })
        }),
        Fact::Skipped(None, _) | Fact::Received(None, _) => consumers::in_log(world, state, fact),
        Fact::Violated(id) => {
            world.violated_by_actors(state) & id.bit() != 0
                || world.violated_terminally_by_actors(state) & id.bit() != 0
                    && world.enabled(state).is_empty()
        }
        // `it` has already been substituted, and facts about steps are tracked by watches.
        Fact::Outcome(Txn::It, _)
        | Fact::Response(..)
        | Fact::Happened(_)
        | Fact::Skipped(Some(_), _)
        | Fact::Received(Some(_), _) => false,
    }
}

fn fate(outcome: Outcome) -> Option<Fate> {
    match outcome {
        Outcome::Open => None,
        Outcome::CommitRequested => Some(Fate::CommitRequested),
        Outcome::AbortRequested => Some(Fate::AbortRequested),
        Outcome::CommitAcknowledged => Some(Fate::Committed),
        Outcome::AbortAcknowledged => Some(Fate::Aborted),
        Outcome::DefiniteError => Some(Fate::Refused),
        Outcome::Unknown => Some(Fate::Unknown),
    }
}
