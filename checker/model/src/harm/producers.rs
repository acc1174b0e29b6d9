//! Harm to fencing, and wrong errors.

use super::history::{Evidence, Harm, Write};
use crate::notation::{Actor, Meaning, Names, Response, request_name};
use fencepost_spec::actors::partition::RecordKind;
use fencepost_spec::actors::producer::{Held, Outcome, Phase, Producer};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::properties::is_excused;
use fencepost_spec::system::{Fault, World};
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Identity, ProducerEpoch, ProducerIndex};
use fencepost_spec::view::Object;
use itertools::{Itertools, iproduct};

/// S5.
pub(super) fn zombie_write(run: &Evidence<'_>) -> Option<Harm> {
    let deeds = run.violation().filter_map(|meaning| match meaning {
        Meaning::Appended(partition, record) if record.kind == RecordKind::Data => {
            let partition = run.world.partition(*partition);
            Some((record.ghost, format!("write to {partition}")))
        }
        Meaning::Logged(entry) => Some((entry.ghost, "commit".to_owned())),
        _ => None,
    });
    let (ghost, deed) = deeds.last()?;
    let (zombie, _) = run.owner(ghost)?;
    let id = run.world.workload(zombie).transactional_id?;
    let successor = run.before.ghost_newest[usize::from(id.0)]?;
    let text = format!(
        "{successor} has replaced {zombie}, and its initTransactions() has returned. Yet the \
         zombie {zombie}'s {deed} is accepted, so two instances of the application are writing."
    );
    let mark = format!("its {deed} is accepted after {successor} has replaced it");
    Some(Harm::new(text).mark(zombie, mark))
}

/// The errors that producers have received, latest first.
fn errors<'a>(run: &'a Evidence<'_>) -> impl Iterator<Item = (ProducerIndex, &'a Response)> {
    let rows = run.events.iter().rev().flat_map(|event| event.rows());
    rows.filter_map(|row| match (&row.actor, &row.meaning) {
        (Actor::Producer(index), Meaning::Response(response))
            if response.is_awaited && response.error != ErrorCode::None =>
        {
            Some((*index, response))
        }
        _ => None,
    })
}

/// S7.
pub(super) fn wrong_error(run: &Evidence<'_>) -> Option<Harm> {
    if let Some(write) = run.writes().find(|write| {
        write.is_committed() && run.outcome(write.record.ghost) == Some(Outcome::DefiniteError)
    }) {
        let text = format!(
            "The application was told that {} failed, but its {} is committed. If it repeats \
             the transaction, consumers receive it twice.",
            run.world.transaction(write.record.ghost),
            write.name()
        );
        let mark = "committed, although the application was told that it failed";
        return Some(write.harm(text, mark));
    }
    let has_expired =
        run.after.budgets.left(Fault::GiveUp) < run.before.budgets.left(Fault::GiveUp);
    let mut producers = run.before.producers.iter().zip(&run.after.producers);
    let stopped = producers.find(|(old, new)| old.phase != new.phase && new.phase == Phase::Fatal);
    if has_expired && let Some((producer, _)) = stopped {
        return Some(Harm::new(format!(
            "{}'s abort will succeed, but the producer then waits for an epoch bump that it never \
             requests. beginTransaction() throws, so the application must close it.",
            producer.index
        )).mark(producer.index, "waits for an epoch bump that it never requests"));
    }
    let (producer, response) = errors(run).find_map(|(index, response)| {
        let producer = run.after.find_producer(index)?;
        (producer.phase == Phase::Fatal || producer.ghost_refused != 0)
            .then_some((producer, response))
    })?;
    let name = producer.index;
    let is_transactional = run.world.workload(name).transactional_id.is_some();
    let objection = if !is_transactional {
        "although the application did nothing wrong"
    } else if is_excused(run.world, run.after, producer, producer.txn) {
        "which is the wrong error for what has happened"
    } else if run.after.budgets.left(Fault::Timer) < run.world.scenario.budgets.left(Fault::Timer) {
        // The timeout was that of another transaction, or a crash has undone it.
        "although no other instance has replaced it, and the coordinator has no record that this \
         transaction timed out"
    } else {
        "although no other instance has replaced it and its transaction has not timed out"
    };
    let ghost = run.ghost(name, producer.txn);
    let mut meanings = run.events.iter().flat_map(|event| event.meanings());
    let is_committed = meanings.any(|meaning| {
        matches!(meaning, Meaning::Logged(entry) if entry.ghost == ghost && entry.state.prepared() == Some(Commit))
    });
    let result = match producer.phase {
        Phase::Fatal if is_committed => {
            "The application sees a fatal error for a transaction that has committed, and may \
             write its records again."
        }
        Phase::Fatal => "The error is fatal: the application must close the producer.",
        _ if is_transactional => "The application must abort the transaction.",
        _ => "The application sees a failed send.",
    };
    let (request, error) = (request_name(response.request), response.error);
    let text = format!("{name}'s {request} fails with {error}, {objection}. {result}");
    Some(Harm::new(text).mark(name, format!("✗ {request} failed with {error}")))
}

/// The epochs that an instance has held, or is about to receive.
fn epochs(run: &Evidence<'_>, producer: &Producer) -> Vec<Held> {
    let mut epochs = producer.ghost_former.to_vec();
    epochs.extend(producer.ghost_held());
    for message in &run.last.network {
        if let Message::CoordinatorResponse(response) = message
            && response.correlation.producer == producer.index
            && producer.awaits(message)
            && let Some(identity) = response.identity
        {
            epochs.push(Held {
                producer_id: identity.producer_id,
                first: identity.producer_epoch,
                last: identity.producer_epoch,
            });
        }
    }
    epochs
}

/// S8.
pub(super) fn reused_epoch(run: &Evidence<'_>) -> Option<Harm> {
    let producers = &run.last.producers;
    let cached = run.last.coordinators.iter().flat_map(|coordinator| {
        let entries = coordinator.slots.iter().filter_map(|slot| slot.metadata);
        entries.map(|entry| (Object::from(coordinator.broker), entry.identity()))
    });
    let held = producers
        .iter()
        .filter_map(|it| Some((it.index.into(), it.identity?)));
    if let Some((holder, wrapped)) = cached.chain(held).find(|(_, it)| it.producer_epoch.0 < 0) {
        return Some(Harm::new(format!(
            "The epoch has overflowed to {wrapped}. It is now lower than every earlier one, so \
             partitions reject its markers and writes as outdated. The application's writes fail, and \
             any open record blocks read_committed consumers."
        )).mark(holder, format!("the epoch has overflowed to {wrapped}")));
    }
    for (at, producer) in producers.iter().enumerate() {
        for other in &producers[..at] {
            let mut pairs = iproduct!(epochs(run, producer), epochs(run, other));
            if let Some((own, theirs)) = pairs.find(|(own, theirs)| own.overlaps(theirs)) {
                let shared = Identity::new(own.producer_id, own.first.max(theirs.first));
                return Some(
                    Harm::new(format!(
                        "{} and {} have both been given {shared}. Brokers cannot tell them apart, \
                     so neither is fenced, and one's records can be dropped as duplicates of \
                     the other's.",
                        other.index, producer.index
                    ))
                    .mark(
                        producer.index,
                        format!("was given {shared}, and so was {}", other.index),
                    ),
                );
            }
        }
    }
    let Some(producer) = producers.iter().find(|producer| producer.ghost_went_back) else {
        return shared_producer_id(run);
    };
    Some(Harm::new(format!(
        "{} has been set back to {}. Brokers can take its new requests for outdated ones, and its \
         delayed requests for new ones.",
        producer.index, producer.identity?
    )).mark(producer.index, "↩ set back to an older ID or epoch"))
}

fn shared_producer_id(run: &Evidence<'_>) -> Option<Harm> {
    let id_of = |producer: &Producer| run.world.workload(producer.index).transactional_id;
    let mut pairs = run.last.producers.iter().array_combinations();
    pairs.find_map(|[one, other]| {
        let theirs = epochs(run, other);
        let is_shared = |own: &Held| theirs.iter().any(|it| it.producer_id == own.producer_id);
        let shared = epochs(run, one).into_iter().find(is_shared)?;
        (id_of(one).is_none() || id_of(one) != id_of(other)).then(|| {
            Harm::new(format!(
                "{} and {} have both been given producer ID {}, but share no transactional ID. A marker \
                 of one can end the other's transaction, and the higher epoch fences the lower.",
                one.index, other.index, shared.producer_id.0
            )).mark(other.index, format!("was given producer ID {}, and so was {}", shared.producer_id.0, one.index))
        })
    })
}

/// S16.
pub(super) fn contradicts_database(run: &Evidence<'_>) -> Option<Harm> {
    run.writes().find_map(|write| {
        let prepared = run.last.manager.get(run.owner(write.record.ghost)?)?;
        let outcomes = match (prepared.decision, write.result?) {
            (Some(Commit), Abort) => "The database has committed, but Kafka has aborted",
            (Some(Abort), Commit) => "The database has rolled back, but Kafka has committed",
            (None, Commit) => "The database can still roll back, but Kafka has committed",
            (Some(Commit), Commit) | (Some(Abort) | None, Abort) => return None,
        };
        let text = format!(
            "{outcomes} the {} in {}. The two systems disagree, and two-phase commit cannot repair that.",
            write.name(),
            run.world.transaction(write.record.ghost)
        );
        Some(write.harm(text, "≠ the database's outcome"))
    })
}

/// S18.
pub(super) fn shared_epoch(run: &Evidence<'_>) -> Option<Harm> {
    let has_owner = |write: &Write<'_>| run.owner(write.record.ghost).is_some();
    let writes = Vec::from_iter(run.writes().filter(has_owner));
    let [first, second] = writes.iter().array_combinations().find(|[one, other]| {
        one.record.identity == other.record.identity && one.record.ghost != other.record.ghost
    })?;
    let (one, other) = (first.record, second.record);
    let text = format!(
        "{} and {} have both written as {}. Brokers cannot tell them apart, so a late request or marker of one can act on the other.",
        run.world.transaction(one.ghost),
        run.world.transaction(other.ghost),
        one.identity
    );
    let mark = format!("the same producer ID and epoch as the {}", first.name());
    Some(Harm::to(&[one.ghost, other.ghost], text).mark(second, mark))
}

/// S14.
pub(super) fn reserved_epoch(run: &Evidence<'_>) -> Option<Harm> {
    let producers = run.last.producers.iter();
    let mut held = producers.filter_map(|it| Some((it.index, it.identity?)));
    let (holder, identity) = held.find(|(_, it)| it.producer_epoch == ProducerEpoch::MAX)?;
    let text = format!(
        "{holder} now uses {identity}, the highest epoch. No marker can carry a higher one, so \
         neither a timeout nor a new instance can fence it."
    );
    Some(Harm::new(text).mark(holder, "holds the reserved epoch"))
}
