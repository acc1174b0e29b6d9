//! The difference between two states of the protocol model, as rows.

use super::names::{Actor, Names};
use super::row::{Meaning, Row};
use super::{consumers, duplicates};
use fencepost_spec::actors::coordinator::{Coordinator, Role, Stage, TransactionLog};
use fencepost_spec::actors::group::Group;
use fencepost_spec::actors::partition::{Partition, ProducerEntry, Record, RecordKind, decided};
use fencepost_spec::actors::producer::{Outcome, Phase, Producer};
use fencepost_spec::message::RequestKind;
use fencepost_spec::system::{Action, Actors, System};
use fencepost_spec::types::Ghost;

/// What the brokers store, then the messages in `sent`, then what the applications learn.
pub(super) fn effects(
    world: &System,
    action: Option<&Action>,
    [before, after]: [&Actors; 2],
    sent: Vec<Row>,
) -> Vec<Row> {
    let mut rows = transaction_log(world, &before.log, &after.log);
    for (old, new) in before.coordinators.iter().zip(&after.coordinators) {
        rows.extend(coordinator(world, old, new));
    }
    for (old, new) in before.partitions.iter().zip(&after.partitions) {
        rows.extend(records(world, old, new));
        rows.extend(partition_state(world, old, new));
    }
    if let (Some(old), Some(new)) = (&before.group, &after.group) {
        rows.extend(group(world, old, new));
    }
    rows.extend(duplicates::effects(world, action, [before, after], &sent));
    rows.extend(sent);
    for (old, new) in before.producers.iter().zip(&after.producers) {
        rows.extend(application(world, old, new));
    }
    rows.extend(consumers::effects(world, action, [before, after]));
    rows
}

fn transaction_log(world: &System, old: &TransactionLog, new: &TransactionLog) -> Vec<Row> {
    let (leader, mut rows) = (world.coordinator(new.leader), Vec::new());
    let has_new_leader = new.epoch != old.epoch;
    for (was, is) in old.committed.iter().zip(&new.committed) {
        let entry = world.entry(is.as_ref());
        rows.push(match *is {
            _ if was == is => continue,
            Some(_) if has_new_leader => leader.landmark(format!("its log now ends with {entry}")),
            None if has_new_leader || old.appended.is_empty() => {
                leader.landmark("its log no longer has the transactional ID")
            }
            Some(it) => Row::at(leader.clone(), format!("logs {entry}"), Meaning::Logged(it)),
            None => leader.landmark("logs a tombstone, which deletes the transactional ID"),
        });
    }
    if has_new_leader {
        for append in &old.appended {
            let is_kept = new.appended.iter().any(|kept| kept.value == append.value);
            let verb = if is_kept { "has" } else { "lacks" };
            let entry = world.entry(append.value.as_ref());
            rows.push(leader.landmark(format!("{verb} the unreplicated entry {entry}")));
        }
    }
    rows
}

fn coordinator(world: &System, old: &Coordinator, new: &Coordinator) -> Vec<Row> {
    let (actor, mut rows) = (world.coordinator(new.broker), Vec::new());
    let is_empty = new.slots.iter().all(|slot| slot.metadata.is_none());
    if new.role != Role::Leader {
        if old.slots != new.slots && is_empty {
            rows.push(actor.internal("clears its memory"));
        } else if old.slots != new.slots {
            rows.push(actor.internal("drops its unfinished work"));
        }
        return rows;
    }
    let has_loaded = old.role != Role::Leader || old.epoch != new.epoch;
    if has_loaded && is_empty {
        rows.push(actor.landmark("takes over with an empty log"));
    }
    for (was, is) in old.slots.iter().zip(&new.slots) {
        let entry = world.entry(is.metadata.as_ref());
        match is.metadata {
            Some(_) if has_loaded => rows.push(actor.landmark(format!("takes over with {entry}"))),
            _ if has_loaded || was.metadata == is.metadata => {}
            Some(_) => rows.push(actor.internal(format!("has {entry} in memory"))),
            None => rows.push(actor.internal("drops the transactional ID from memory")),
        }
        // A mutant may have put the entry in memory before its append succeeded.
        let is_applied =
            is.metadata.is_some() && was.pending.is_some_and(|it| it.to == is.metadata);
        rows.push(match is.pending.map(|pending| pending.stage) {
            _ if was.pending == is.pending => continue,
            Some(Stage::WritingMarkers { queued, .. }) if !queued.is_empty() => {
                let queued = world.partitions(queued);
                actor.internal(format!("has yet to send markers to {queued}"))
            }
            Some(Stage::WritingMarkers { awaiting, .. }) if awaiting.is_empty() => {
                actor.internal("has a response to every marker")
            }
            Some(Stage::WritingMarkers { awaiting, .. }) => {
                let awaiting = world.partitions(awaiting);
                actor.internal(format!("waits for the markers of {awaiting}"))
            }
            Some(Stage::Abandoned) if is.metadata.is_none() => {
                actor.routine("stops its work on the new transactional ID")
            }
            Some(Stage::Abandoned) => actor.routine(format!("stops its work on {entry}")),
            None if was.metadata == is.metadata && !has_loaded && !is_applied => {
                actor.routine("cancels its change of state")
            }
            Some(Stage::Appending(_)) | None => continue,
        });
    }
    rows
}

fn records(world: &System, old: &Partition, new: &Partition) -> Vec<Row> {
    let (actor, mut rows) = (world.partition(new.index), Vec::new());
    // In the offsets partition, a record's own offset would be confused with the one that it commits.
    let describe = |record: &Record| match actor {
        Actor::Group => world.record(new.index, record),
        _ => world.record_at_offset(new.index, record),
    };
    for record in added(&new.log, &old.log) {
        rows.push(actor.landmark(format!("no longer has {}", describe(record))));
    }
    for record in added(&old.log, &new.log) {
        let mut text = describe(record);
        let ends_another = |open: &Record| {
            open.kind == RecordKind::Data
                && open.identity.producer_id == record.identity.producer_id
                && open.ghost != record.ghost
                && decided(&old.log, open).is_none()
        };
        if matches!(record.kind, RecordKind::Marker(_)) && old.log.iter().any(ends_another) {
            text += &format!(", meant for {}", world.transaction(record.ghost));
        }
        let meaning = Meaning::Appended(new.index, *record);
        rows.push(Row::at(actor.clone(), text, meaning));
    }
    rows
}

fn partition_state(world: &System, old: &Partition, new: &Partition) -> Vec<Row> {
    let (actor, mut rows) = (world.partition(new.index), Vec::new());
    let outdated = |it: &Partition| it.parked.iter().filter(|batch| !batch.guard_stands).count();
    if outdated(new) > outdated(old) {
        rows.push(actor.landmark("this outdates the approval for which a batch is waiting"));
    }
    for producer in added(&old.producers, &new.producers) {
        rows.push(actor.internal(format!("remembers {}", producer_state(producer))));
    }
    if old.snapshot != new.snapshot
        && let Some(snapshot) = &new.snapshot
    {
        let offset = snapshot.offset.0;
        for state in snapshot.producers.iter().map(producer_state) {
            rows.push(actor.routine(format!("its snapshot as of offset {offset} has {state}")));
        }
    }
    // A recovering leader has no last stable offset.
    if actor == Actor::Group || new.recovering {
        return rows;
    }
    if new.high_watermark > old.high_watermark && new.log_end == old.log_end {
        let offset = new.high_watermark.0 - 1;
        rows.push(actor.routine(format!("counts offset {offset} as replicated")));
    }
    let (stable, has_grown) = (new.last_stable_offset(), new.log_end > old.log_end);
    let is_marker = |record: &Record| matches!(record.kind, RecordKind::Marker(_));
    let has_marker = has_grown && new.log.last().is_some_and(is_marker);
    if old.recovering || has_marker || stable != old.last_stable_offset() {
        let is_expected = stable == new.log_end && has_grown;
        let meaning = if is_expected && world.scenario.consumers.is_empty() {
            Meaning::Internal
        } else {
            Meaning::StableOffset
        };
        let text = format!("last stable offset {}", stable.0);
        rows.push(Row::at(actor, text, meaning));
    }
    rows
}

fn group(world: &System, old: &Group, new: &Group) -> Vec<Row> {
    if old.committed != new.committed {
        return vec![Actor::Group.landmark(format!("committed offset {}", new.committed.0))];
    }
    let mut rows = Vec::new();
    for pending in old.staged.iter().filter(|pending| !pending.is_tombstone()) {
        let remains = new.staged.iter().any(|other| other.ghost == pending.ghost);
        if !remains && !new.ghost_published.contains(&pending.ghost) {
            let transaction = world.transaction(pending.ghost);
            let text = format!("drops the pending offset of {transaction} from memory");
            rows.push(Actor::Group.routine(text));
        }
    }
    rows
}

fn application(world: &System, old: &Producer, new: &Producer) -> Vec<Row> {
    let (actor, mut rows) = (Actor::Producer(new.index), Vec::new());
    if new.ghost_refused != old.ghost_refused {
        rows.push(actor.landmark("a write fails"));
    }
    for batch in added(&old.in_flight, &new.in_flight) {
        let kind = if batch.transactional {
            "transactional"
        } else {
            "non-transactional"
        };
        rows.push(actor.internal(format!(
            "has a {kind} batch for {} in flight, with {} and sequence {}",
            world.partition(batch.partition),
            batch.identity,
            batch.sequence.0
        )));
    }
    if new.needs_bump && !old.needs_bump {
        rows.push(actor.internal("must bump its epoch"));
    }
    let is_ending = matches!(new.phase, Phase::Ending(_));
    if is_ending && old.phase == Phase::InTransaction && !new.in_flight.is_empty() {
        rows.push(actor.landmark("ends its transaction while a batch is unacknowledged"));
    }
    if is_ending && old.request == Some(RequestKind::AddPartitionsToTxn) {
        rows.push(actor.landmark("aborts before AddPartitionsToTxn has succeeded"));
    }
    let key = world.scenario.ghost_key;
    let own = (0..).zip(old.outcome.into_iter().zip(new.outcome));
    let own = own.map(|(number, change)| (Ghost::of(new.index, number, key), change));
    for (ghost, (was, is)) in own.chain([(Ghost::NONE, (old.takeover, new.takeover))]) {
        let text = match is {
            _ if was == is => continue,
            Outcome::Open => continue,
            Outcome::CommitRequested => "calls commitTransaction()",
            Outcome::AbortRequested => "calls abortTransaction()",
            Outcome::CommitAcknowledged => "commitTransaction() returns",
            Outcome::AbortAcknowledged => "abortTransaction() returns",
            Outcome::DefiniteError => "commitTransaction() fails",
            Outcome::Unknown => "does not know whether it has committed",
        };
        let meaning = match is {
            Outcome::CommitRequested | Outcome::AbortRequested => Meaning::EndRequested(ghost),
            _ => Meaning::Outcome(ghost),
        };
        rows.push(Row::at(actor.clone(), text, meaning));
    }
    if new.phase == Phase::Fatal && old.phase != Phase::Fatal {
        rows.push(actor.landmark("stops with a fatal error"));
    }
    rows
}

/// The items that `new` has and `old` lacks.
pub(crate) fn added<'a, T: PartialEq>(old: &[T], new: &'a [T]) -> impl Iterator<Item = &'a T> {
    new.iter().filter(|item| !old.contains(item))
}

fn producer_state(producer: &ProducerEntry) -> String {
    let transaction = match producer.open {
        Some(first) => format!("a transaction open from offset {}", first.0),
        None => "no open transaction".to_owned(),
    };
    format!(
        "producer {}/{} with {} batch(es) and {transaction}",
        producer.producer_id.0,
        producer.epoch.0,
        producer.batches.len()
    )
}
