//! Conditions on the actors' states and ordinary steps, for every model that has these actors.

use super::condition::*;
use super::term::{MetadataField, Term};
use super::{consumers, responses};
use fencepost_spec::actors::partition::{Partition, RecordKind};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::properties::Id;
use fencepost_spec::properties::known_outcome;
use fencepost_spec::system::Action;
use fencepost_spec::system::Fault;
use fencepost_spec::system::{Actors, State, System, World};
use fencepost_spec::types::*;

pub(crate) fn observes(system: &System, fact: Fact) -> bool {
    let scenario = &system.scenario;
    let all = scenario.partitions + u8::from(scenario.offsets);
    let partition = |p: PartitionIndex| p.0 < all;
    let producer = |p: ProducerIndex| usize::from(p.0) < scenario.workloads.len();
    let consumer = |n: u8| usize::from(n) < scenario.consumers.len();
    let id = |id: u8| usize::from(id) < scenario.ids;
    let txn = |txn: Txn| match txn {
        Txn::Of(..) => transactions(system).contains(&txn),
        Txn::It => true,
    };
    let number = |number: Term| match number {
        Term::Literal(_) => true,
        Term::LastStableOffset(p) | Term::HighWatermark(p) | Term::LogEnd(p) => partition(p),
        Term::IdEpoch(n) | Term::Logged(n, _) => id(n),
        Term::ProducerEpoch(p) | Term::ProducerId(p) => producer(p),
        Term::Position(n) => consumer(n),
        Term::CommittedOffset | Term::Generation => scenario.offsets,
    };
    match fact {
        Fact::Compare(left, _, right) => number(left) && number(right),
        Fact::Id(n, _) => id(n),
        Fact::Cached(broker, n, _) => broker < scenario.brokers && id(n),
        Fact::Producer(who, _) | Fact::Response(who, ..) => who.is_none_or(producer),
        Fact::Outcome(it, _) => txn(it),
        Fact::Holds(p, _, it) => p.is_none_or(partition) && it.is_none_or(txn),
        Fact::Open(p) => p.is_none_or(partition),
        Fact::Skipped(who, it) | Fact::Received(who, it) => who.is_none_or(consumer) && txn(it),
        Fact::Happened(word) => !OTHER_FAULTS.contains(&word) && !is_internal(fact),
        Fact::Violated(_) => !is_internal(fact),
    }
}

pub(crate) fn transactions(system: &System) -> Vec<Txn> {
    let workloads = (0..).map(ProducerIndex).zip(&system.scenario.workloads);
    let transactional = workloads.filter(|(_, w)| w.transactional_id.is_some());
    transactional
        .flat_map(|(who, w)| (0..w.transactions).map(move |n| Txn::Of(who, n)))
        .collect()
}

/// Whether the fact is about a fault or an exception inside a broker, which only the protocol model has.
pub(super) fn is_internal(fact: Fact) -> bool {
    fact == Fact::Violated(Id::S15)
        || Fault::variations().any(|fault| fact == Fact::Happened(fault.name()))
}

/// Whether the fact is that this step, or one of its faults, has happened.
pub(super) fn is_named(action: &Action, fact: Fact) -> bool {
    let Fact::Happened(word) = fact else {
        return false;
    };
    let mut faults = action.faults().into_iter().flatten();
    action.verb().word == word || faults.any(|fault| fault.name() == word)
}

pub(crate) fn is_event(system: &System, fact: Fact) -> bool {
    match fact {
        Fact::Skipped(who, _) | Fact::Received(who, _) => {
            consumers::named(system, who).next().is_some()
        }
        _ => matches!(fact, Fact::Response(..) | Fact::Happened(_)),
    }
}

pub(crate) fn happens(system: &System, fact: Fact, from: &State, action: &Action) -> bool {
    match fact {
        Fact::Response(who, request, error) => {
            responses::sends(system, from, action, (who, request, error))
        }
        Fact::Skipped(..) | Fact::Received(..) => consumers::in_fetch(system, from, action, fact),
        _ => is_named(action, fact),
    }
}

pub(crate) fn holds_in(world: &System, fact: Fact, state: &State) -> bool {
    let at = |wanted: Option<PartitionIndex>| {
        let all = state.partitions.iter();
        all.filter(move |p| wanted.is_none_or(|wanted| p.index == wanted))
    };
    match fact {
        Fact::Compare(left, order, right) => {
            match (value_in(left, state), value_in(right, state)) {
                (Some(left), Some(right)) => order.holds(left, right),
                // A comparison with an undefined value is false.
                (_, _) => false,
            }
        }
        Fact::Id(id, wanted) => {
            let logged = state.log.committed.get(usize::from(id)).copied().flatten();
            logged.is_some_and(|m| m.state == wanted)
        }
        Fact::Cached(broker, id, wanted) => {
            let slots = state
                .coordinators
                .get(usize::from(broker))
                .map(|c| &c.slots);
            let slot = slots.and_then(|slots| slots.get(usize::from(id)));
            slot.and_then(|slot| slot.metadata)
                .is_some_and(|m| m.state == wanted)
        }
        Fact::Producer(who, stage) => state
            .producers
            .iter()
            .any(|p| who.is_none_or(|who| p.index == who) && Stage::of(p.phase) == stage),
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
        Fact::Open(p) => at(p).any(|p| {
            // A new leader has no producer state yet, but the transaction is in its log.
            let replayed = p.recovering.then(|| Partition::from_log(&world.rules, p));
            let producers = &replayed.as_ref().unwrap_or(p).producers;
            producers.iter().any(|e| e.open.is_some())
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

pub(crate) fn value_in(term: Term, state: &Actors) -> Option<i32> {
    let partition = |p: PartitionIndex| state.partitions.get(usize::from(p.0));
    let offset = |offset: Offset| i32::from(offset.0);
    match term {
        Term::Literal(n) => Some(n),
        Term::LastStableOffset(p) => {
            let served = partition(p).filter(|p| !p.recovering);
            served.map(|p| offset(p.last_stable_offset()))
        }
        Term::HighWatermark(p) => partition(p).map(|p| offset(p.high_watermark)),
        Term::LogEnd(p) => partition(p).map(|p| offset(p.log_end)),
        Term::IdEpoch(id) => {
            let logged = state.log.committed.get(usize::from(id)).copied().flatten();
            logged.map(|m| i32::from(m.producer_epoch.0))
        }
        Term::ProducerEpoch(who) => {
            let identity = state
                .producers
                .get(usize::from(who.0))
                .and_then(|p| p.identity);
            identity.map(|it| i32::from(it.producer_epoch.0))
        }
        Term::ProducerId(who) => {
            let identity = state.producers.get(usize::from(who.0))?.identity?;
            Some(identity.producer_id.0.into())
        }
        Term::Logged(id, field @ MetadataField::LastProducerEpoch) => {
            field.of(&state.leader()?.slots.get(usize::from(id))?.metadata?)
        }
        Term::Logged(id, field) => field.of(state.log.committed.get(usize::from(id))?.as_ref()?),
        Term::Position(n) => state
            .consumers
            .get(usize::from(n))
            .map(|r| offset(r.position)),
        Term::CommittedOffset => {
            let is_loaded = !state.offsets_partition()?.recovering;
            is_loaded.then_some(state.group.as_ref()?.committed.0.into())
        }
        Term::Generation => state.group.as_ref().map(|g| i32::from(g.generation.0)),
    }
}
