//! The difference between two states of the protocol model, as rows.

use super::names::{Actor, Names};
use super::row::Meaning::{self, Internal, Landmark, Routine};
use super::row::Row;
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
    let mut effects = Effects {
        world,
        rows: Vec::new(),
    };
    effects.transaction_log(&before.log, &after.log);
    for (old, new) in before.coordinators.iter().zip(&after.coordinators) {
        effects.coordinator(old, new);
    }
    for (old, new) in before.partitions.iter().zip(&after.partitions) {
        effects.records(old, new);
        effects.partition_state(old, new);
    }
    if let (Some(old), Some(new)) = (&before.group, &after.group) {
        effects.group(old, new);
    }
    effects
        .rows
        .extend(duplicates::effects(world, action, [before, after], &sent));
    effects.rows.extend(sent);
    for (old, new) in before.producers.iter().zip(&after.producers) {
        effects.application(old, new);
    }
    effects
        .rows
        .extend(consumers::effects(world, action, [before, after]));
    effects.rows
}

struct Effects<'a> {
    world: &'a System,
    rows: Vec<Row>,
}

impl Effects<'_> {
    fn add(&mut self, actor: &Actor, text: impl Into<String>, meaning: Meaning) {
        self.rows.push(Row::at(actor.clone(), text, meaning));
    }

    fn transaction_log(&mut self, old: &TransactionLog, new: &TransactionLog) {
        let leader = self.world.coordinator(new.leader);
        let has_new_leader = new.epoch != old.epoch;
        for (was, is) in old.committed.iter().zip(&new.committed) {
            if was == is {
                continue;
            }
            let entry = self.world.entry(is.as_ref());
            match is {
                Some(_) if has_new_leader => {
                    self.add(&leader, format!("its log now ends with {entry}"), Landmark)
                }
                None if has_new_leader || old.appended.is_empty() => self.add(
                    &leader,
                    "its log no longer has the transactional ID",
                    Landmark,
                ),
                Some(logged) => {
                    self.add(&leader, format!("logs {entry}"), Meaning::Logged(*logged))
                }
                None => self.add(
                    &leader,
                    "logs a tombstone, which deletes the transactional ID",
                    Landmark,
                ),
            }
        }
        if !has_new_leader {
            return;
        }
        for append in &old.appended {
            let is_kept = new.appended.iter().any(|kept| kept.value == append.value);
            let verb = if is_kept { "has" } else { "lacks" };
            self.add(
                &leader,
                format!(
                    "{verb} the unreplicated entry {}",
                    self.world.entry(append.value.as_ref())
                ),
                Landmark,
            );
        }
    }

    fn coordinator(&mut self, old: &Coordinator, new: &Coordinator) {
        let actor = self.world.coordinator(new.broker);
        if new.role != Role::Leader {
            let is_empty = new.slots.iter().all(|slot| slot.metadata.is_none());
            if old.slots != new.slots && is_empty {
                self.add(&actor, "clears its memory", Internal);
            } else if old.slots != new.slots {
                self.add(&actor, "drops its unfinished work", Internal);
            }
            return;
        }
        let has_loaded = old.role != Role::Leader || old.epoch != new.epoch;
        if has_loaded && new.slots.iter().all(|slot| slot.metadata.is_none()) {
            self.add(&actor, "takes over with an empty log", Landmark);
        }
        for (was, is) in old.slots.iter().zip(&new.slots) {
            let entry = self.world.entry(is.metadata.as_ref());
            match is.metadata {
                Some(_) if has_loaded => {
                    self.add(&actor, format!("takes over with {entry}"), Landmark)
                }
                _ if has_loaded || was.metadata == is.metadata => {}
                Some(_) => self.add(&actor, format!("has {entry} in memory"), Internal),
                None => self.add(&actor, "drops the transactional ID from memory", Internal),
            }
            if was.pending == is.pending {
                continue;
            }
            match is.pending.map(|pending| pending.stage) {
                Some(Stage::WritingMarkers { queued, .. }) if !queued.is_empty() => {
                    self.add(
                        &actor,
                        format!(
                            "has yet to send markers to {}",
                            self.world.partitions(queued)
                        ),
                        Internal,
                    );
                }
                Some(Stage::WritingMarkers { awaiting, .. }) if awaiting.is_empty() => {
                    self.add(&actor, "has a response to every marker", Internal)
                }
                Some(Stage::WritingMarkers { awaiting, .. }) => self.add(
                    &actor,
                    format!(
                        "waits for the markers of {}",
                        self.world.partitions(awaiting)
                    ),
                    Internal,
                ),
                Some(Stage::Abandoned) if is.metadata.is_none() => self.add(
                    &actor,
                    "stops its work on the new transactional ID",
                    Routine,
                ),
                Some(Stage::Abandoned) => {
                    self.add(&actor, format!("stops its work on {entry}"), Routine)
                }
                // A mutant may have put the entry in memory before its append succeeded.
                None if was
                    .pending
                    .is_some_and(|it| it.to.is_some() && it.to == is.metadata) => {}
                None if was.metadata == is.metadata && !has_loaded => {
                    self.add(&actor, "cancels its change of state", Routine)
                }
                Some(Stage::Appending(_)) | None => {}
            }
        }
    }

    fn records(&mut self, old: &Partition, new: &Partition) {
        let (world, actor) = (self.world, self.world.partition(new.index));
        // In the offsets partition, a record's own offset would be confused with the one that it commits.
        let describe = |record: &Record| match actor {
            Actor::Group => world.record(new.index, record),
            _ => format!(
                "offset {}: {}",
                record.offset.0,
                world.record(new.index, record)
            ),
        };
        for record in old.log.iter().filter(|record| !new.log.contains(record)) {
            self.add(
                &actor,
                format!("no longer has {}", describe(record)),
                Landmark,
            );
        }
        for record in new.log.iter().filter(|record| !old.log.contains(record)) {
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
            self.add(&actor, text, Meaning::Appended(new.index, *record));
        }
    }

    fn partition_state(&mut self, old: &Partition, new: &Partition) {
        let actor = self.world.partition(new.index);
        let guards = |partition: &Partition| {
            partition
                .parked
                .iter()
                .filter(|batch| !batch.guard_stands)
                .count()
        };
        if guards(new) > guards(old) {
            self.add(
                &actor,
                "this outdates the approval for which a batch is waiting",
                Landmark,
            );
        }
        for producer in new
            .producers
            .iter()
            .filter(|producer| !old.producers.contains(producer))
        {
            self.add(
                &actor,
                format!("remembers {}", producer_state(producer)),
                Internal,
            );
        }
        if old.snapshot != new.snapshot
            && let Some(snapshot) = &new.snapshot
        {
            for producer in &snapshot.producers {
                self.add(
                    &actor,
                    format!(
                        "its snapshot as of offset {} has {}",
                        snapshot.offset.0,
                        producer_state(producer)
                    ),
                    Routine,
                );
            }
        }
        // A recovering leader has no last stable offset.
        if actor == Actor::Group || new.recovering {
            return;
        }
        if new.high_watermark > old.high_watermark && new.log_end == old.log_end {
            self.add(
                &actor,
                format!("counts offset {} as replicated", new.high_watermark.0 - 1),
                Routine,
            );
        }
        let stable = new.last_stable_offset();
        let has_marker = new.log_end > old.log_end
            && new
                .log
                .last()
                .is_some_and(|record| matches!(record.kind, RecordKind::Marker(_)));
        if old.recovering || has_marker || stable != old.last_stable_offset() {
            let is_expected = stable == new.log_end && new.log_end > old.log_end;
            let meaning = if is_expected && self.world.scenario.consumers.is_empty() {
                Internal
            } else {
                Meaning::StableOffset
            };
            self.add(&actor, format!("last stable offset {}", stable.0), meaning);
        }
    }

    fn group(&mut self, old: &Group, new: &Group) {
        if old.committed != new.committed {
            self.add(
                &Actor::Group,
                format!("committed offset {}", new.committed.0),
                Landmark,
            );
            return;
        }
        for pending in old.staged.iter().filter(|pending| !pending.is_tombstone()) {
            let remains = new.staged.iter().any(|other| other.ghost == pending.ghost);
            if !remains && !new.ghost_published.contains(&pending.ghost) {
                let transaction = self.world.transaction(pending.ghost);
                self.add(
                    &Actor::Group,
                    format!("drops the pending offset of {transaction} from memory"),
                    Routine,
                );
            }
        }
    }

    fn application(&mut self, old: &Producer, new: &Producer) {
        let actor = Actor::Producer(new.index);
        if new.ghost_refused != old.ghost_refused {
            self.add(&actor, "a write fails", Landmark);
        }
        for batch in new
            .in_flight
            .iter()
            .filter(|batch| !old.in_flight.contains(batch))
        {
            let kind = if batch.transactional {
                "transactional"
            } else {
                "non-transactional"
            };
            let text = format!(
                "has a {kind} batch for {} in flight, with {} and sequence {}",
                self.world.partition(batch.partition),
                batch.identity,
                batch.sequence.0
            );
            self.add(&actor, text, Internal);
        }
        if new.needs_bump && !old.needs_bump {
            self.add(&actor, "must bump its epoch", Internal);
        }
        if matches!(new.phase, Phase::Ending(_))
            && old.phase == Phase::InTransaction
            && !new.in_flight.is_empty()
        {
            self.add(
                &actor,
                "ends its transaction while a batch is unacknowledged",
                Landmark,
            );
        }
        if old.request == Some(RequestKind::AddPartitionsToTxn)
            && matches!(new.phase, Phase::Ending(_))
        {
            self.add(
                &actor,
                "aborts before AddPartitionsToTxn has succeeded",
                Landmark,
            );
        }
        let key = self.world.scenario.ghost_key;
        let own = (0..).zip(old.outcome.into_iter().zip(new.outcome));
        let own = own.map(|(number, change)| (Ghost::of(new.index, number, key), change));
        for (ghost, (was, is)) in own.chain([(Ghost::NONE, (old.takeover, new.takeover))]) {
            let (text, meaning) = match is {
                _ if was == is => continue,
                Outcome::Open => continue,
                Outcome::CommitRequested => {
                    ("calls commitTransaction()", Meaning::EndRequested(ghost))
                }
                Outcome::AbortRequested => {
                    ("calls abortTransaction()", Meaning::EndRequested(ghost))
                }
                Outcome::CommitAcknowledged => {
                    ("commitTransaction() returns", Meaning::Outcome(ghost))
                }
                Outcome::AbortAcknowledged => {
                    ("abortTransaction() returns", Meaning::Outcome(ghost))
                }
                Outcome::DefiniteError => ("commitTransaction() fails", Meaning::Outcome(ghost)),
                Outcome::Unknown => (
                    "does not know whether it has committed",
                    Meaning::Outcome(ghost),
                ),
            };
            self.add(&actor, text, meaning);
        }
        if new.phase == Phase::Fatal && old.phase != Phase::Fatal {
            self.add(&actor, "stops with a fatal error", Landmark);
        }
    }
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
