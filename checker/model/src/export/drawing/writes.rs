//! What becomes of each record and consumer offset, and whether that contradicts what its application knows.

use super::frame::Frame;
use crate::export::palette;
use crate::notation::{Actor, Meaning, Names};
use fencepost_spec::actors::consumer::read_committed_view;
use fencepost_spec::actors::partition::{Partition, Record, RecordKind, decided};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::properties::{Id, commit_requested, known_outcome};
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Ghost, IsolationLevel, Offset};

/// A data record or consumer offset that is, or was, in a log.
pub(super) struct Write<'a> {
    pub partition: &'a Partition,
    pub record: Record,
    pub is_consumer_offset: bool,
    pub fate: Fate,
    pub is_wrong: bool,
    /// What is unusual about it, beyond its fate.
    pub remark: Option<String>,
}

/// For a read_committed consumer or, for a consumer offset, for the next owner of the input.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Delivered,
    /// Committed, but not below the last stable offset.
    Committed,
    Skipped,
    Open,
    /// Open, and no marker will follow.
    Hanging,
    /// Truncated or compacted away, or an offset that the group has dropped or overwritten.
    Gone,
}

impl Fate {
    pub(super) fn takes_effect(self) -> bool {
        matches!(self, Self::Delivered | Self::Committed)
    }

    pub(super) fn class(self) -> &'static str {
        match self {
            Self::Delivered | Self::Committed => "delivered",
            Self::Skipped => "skipped",
            Self::Open => "open",
            Self::Hanging => "hanging",
            Self::Gone => "gone",
        }
    }
}

impl Write<'_> {
    pub(super) fn lacks_marker(&self) -> bool {
        decided(&self.partition.log, &self.record).is_none()
    }

    /// Its fate, with a symbol.
    pub(super) fn outcome(&self) -> &'static str {
        match (self.fate, self.is_consumer_offset) {
            (Fate::Delivered, false) => "✓ delivered",
            (Fate::Delivered, true) | (Fate::Committed, _) => "✓ committed",
            (Fate::Skipped, false) => "✗ skipped",
            (Fate::Skipped, true) => "✗ discarded",
            (Fate::Open, false) => "… open",
            (Fate::Open, true) => "… pending",
            (Fate::Hanging, _) => "∞ hangs",
            (Fate::Gone, false) => "∅ gone",
            (Fate::Gone, true) => "∅ lost",
        }
    }
}

/// Every write of the run so far, in the order of the partitions and offsets.
pub(super) fn writes<'a>(frame: &Frame<'a>) -> Vec<Write<'a>> {
    let mut writes = Vec::new();
    for partition in &frame.state.partitions {
        let is_consumer_offset = frame.world.partition(partition.index) == Actor::Group;
        for record in ever_written(frame, partition) {
            if record.kind != RecordKind::Data {
                continue;
            }
            let fate = if !partition.log.contains(&record) || partition.deleted {
                Fate::Gone
            } else if is_consumer_offset {
                fate_of_offset(frame, partition, &record)
            } else {
                fate_of_record(frame, partition, &record)
            };
            writes.push(Write {
                partition,
                record,
                is_consumer_offset,
                fate,
                is_wrong: false,
                remark: None,
            });
        }
    }
    for at in 0..writes.len() {
        let write = &writes[at];
        let remark = zombie(frame, write)
            .or_else(|| foreign_marker(frame, write))
            .or_else(|| repetition(frame, write, &writes[..at]))
            .or_else(|| wrongly_fetched(frame, write))
            .or_else(|| wrongly_dropped(frame, write));
        // A copy may be aborted, and compaction may remove a record, without harm. The properties know when.
        let is_harmed = remark.is_some() || contradicts(frame, write, &writes);
        writes[at].is_wrong = write.fate == Fate::Hanging || frame.is_unsafe() && is_harmed;
        writes[at].remark = remark.filter(|_| frame.is_unsafe());
    }
    writes
}

/// The records that a partition has or has had, by offset.
pub(super) fn ever_written(frame: &Frame<'_>, partition: &Partition) -> Vec<Record> {
    let mut records = Vec::new();
    for state in frame.history {
        for record in &state.partitions[usize::from(partition.index.0)].log {
            if !records.contains(record) {
                records.push(*record);
            }
        }
    }
    records.sort_by_key(|record| record.offset);
    records
}

/// The marker that decides a record.
fn marker_of<'a>(partition: &'a Partition, record: &Record) -> Option<&'a Record> {
    partition.log.iter().find(|marker| {
        record.transactional
            && marker.offset > record.offset
            && marker.identity.producer_id == record.identity.producer_id
            && matches!(marker.kind, RecordKind::Marker(_))
    })
}

fn undecided(frame: &Frame<'_>) -> Fate {
    if frame.violates(Id::L1) || frame.violates(Id::L3) {
        return Fate::Hanging;
    }
    Fate::Open
}

/// A fetch decides this, not the marker: a leader whose index of aborted transactions is wrong serves aborted records.
fn fate_of_record(frame: &Frame<'_>, partition: &Partition, record: &Record) -> Fate {
    let bound = partition.upper_bound(&frame.world.rules.fetch, IsolationLevel::ReadCommitted);
    let end = match bound {
        Some(bound) if partition.recovering => bound.upper,
        Some(bound) => bound.upper.max(partition.last_stable_offset()),
        None => Offset(0),
    };
    if record.offset < end {
        let fetched = partition.log.iter().filter(|it| it.offset < end);
        if read_committed_view(fetched, &partition.aborted).contains(record) {
            return Fate::Delivered;
        }
        return Fate::Skipped;
    }
    match decided(&partition.log, record) {
        Some(Commit) => Fate::Committed,
        Some(Abort) => Fate::Skipped,
        None => undecided(frame),
    }
}

fn fate_of_offset(frame: &Frame<'_>, partition: &Partition, record: &Record) -> Fate {
    let Some(group) = &frame.state.group else {
        return Fate::Gone;
    };
    let is_published = group.ghost_published.contains(&record.ghost);
    let is_applied = group.unapplied.is_empty() && !partition.recovering;
    let is_pending = group.staged.iter().any(|it| it.ghost == record.ghost);
    match decided(&partition.log, record) {
        Some(Abort) if is_pending && frame.violates(Id::L3) => Fate::Hanging,
        Some(Abort) => Fate::Skipped,
        _ if is_published => Fate::Delivered,
        Some(Commit) if !is_applied => Fate::Committed,
        Some(Commit) if !is_pending => Fate::Gone,
        Some(Commit) | None => undecided(frame),
    }
}

/// Whether its fate differs from what the application knows, or from that of the rest of its transaction.
fn contradicts(frame: &Frame<'_>, write: &Write<'_>, all: &[Write<'_>]) -> bool {
    let Some((producer, number)) = frame.owner(write.record.ghost) else {
        return write.fate == Fate::Gone && frame.violates(Id::S1);
    };
    let told = known_outcome(frame.world, frame.state, producer, number);
    let is_split = is_split(write.record.ghost, all);
    match write.fate {
        Fate::Delivered | Fate::Committed => {
            is_split
                || write.lacks_marker()
                || told == Outcome::DefiniteError
                || !commit_requested(frame.world, frame.state, producer, number)
        }
        Fate::Skipped => is_lost(write, all) && (is_split || told == Outcome::CommitAcknowledged),
        Fate::Open if write.lacks_marker() && is_awaiting_marker(frame, write) => false,
        Fate::Open | Fate::Hanging | Fate::Gone => {
            told == Outcome::CommitAcknowledged
                && frame.violates(Id::S1)
                && !write.partition.deleted
        }
    }
}

/// Whether the transaction log has the decision to commit the write's transaction, with its partition.
fn is_awaiting_marker(frame: &Frame<'_>, write: &Write<'_>) -> bool {
    let mut entries = frame.state.log.committed.iter().flatten();
    entries.any(|entry| {
        entry.ghost == write.record.ghost
            && entry.state.prepared() == Some(Commit)
            && entry.partitions.contains(write.partition.index)
    })
}

/// Aborting a late copy of a committed record loses nothing.
fn is_lost(write: &Write<'_>, all: &[Write<'_>]) -> bool {
    let is_original = |other: &Write<'_>| {
        let offset = write.record.offset;
        other.fate.takes_effect()
            && other.partition.index == write.partition.index
            && other.record.offset < offset
            && write.record
                == Record {
                    offset,
                    ..other.record
                }
    };
    write.fate == Fate::Skipped && !all.iter().any(is_original)
}

/// Whether one part of a transaction takes effect, and another is aborted.
pub(super) fn is_split(transaction: Ghost, all: &[Write<'_>]) -> bool {
    let own = || all.iter().filter(|write| write.record.ghost == transaction);
    own().any(|write| write.fate.takes_effect()) && own().any(|write| is_lost(write, all))
}

fn foreign_marker(frame: &Frame<'_>, write: &Write<'_>) -> Option<String> {
    let marker = marker_of(write.partition, &write.record)?;
    if marker.ghost == write.record.ghost || write.fate == Fate::Gone {
        return None;
    }
    let other = palette::label(frame.world, marker.ghost);
    let other = other.unwrap_or_else(|| "another transaction".to_owned());
    Some(format!("ended by a marker meant for {other}"))
}

fn zombie(frame: &Frame<'_>, write: &Write<'_>) -> Option<String> {
    let step = &frame.steps[frame.violating_step(Id::S5)? - 1];
    let is_accepted = step.event.meanings().any(|meaning| match meaning {
        Meaning::Appended(partition, record) => {
            *partition == write.partition.index && *record == write.record
        }
        Meaning::Logged(entry) => entry.ghost == write.record.ghost,
        _ => false,
    });
    let (producer, _) = frame.owner(write.record.ghost).filter(|_| is_accepted)?;
    Some(format!("accepted after {producer} was replaced"))
}

/// Compares it with the earlier records of the same sender, or with the earlier outputs for the input.
fn repetition(frame: &Frame<'_>, write: &Write<'_>, earlier: &[Write<'_>]) -> Option<String> {
    if write.is_consumer_offset || !write.fate.takes_effect() || !frame.violates(Id::S6) {
        return None;
    }
    let second = &write.record;
    let first = earlier.iter().find(|other| {
        let first = &other.record;
        let is_one_sender = first.ghost == second.ghost
            && (first.ghost != Ghost::NONE
                || first.identity.producer_id == second.identity.producer_id);
        let are_outputs = frame.processes_input(first.ghost) && frame.processes_input(second.ghost);
        other.partition.index == write.partition.index
            && other.fate.takes_effect()
            && first.payload >= second.payload
            && (is_one_sender || are_outputs)
    })?;
    let offset = first.record.offset.0;
    if first.record.payload == second.payload {
        return Some(format!("a duplicate of offset {offset}"));
    }
    Some(format!("sent before the record at offset {offset}"))
}

/// A fetch that races with a marker can deliver a record that a later fetch would not.
fn wrongly_fetched(frame: &Frame<'_>, write: &Write<'_>) -> Option<String> {
    let step = &frame.steps[frame.violating_step(Id::S2)? - 1];
    let was_received = step.event.meanings().any(|meaning| match meaning {
        Meaning::Fetched(partition, records) => {
            *partition == write.partition.index && records.contains(&write.record)
        }
        _ => false,
    });
    (was_received && !write.fate.takes_effect())
        .then(|| "but a consumer has already received it".to_owned())
}

/// A consumer whose own filter is wrong drops a record that every other consumer receives.
fn wrongly_dropped(frame: &Frame<'_>, write: &Write<'_>) -> Option<String> {
    let number = frame.violating_step(Id::S1)?;
    let delivered = frame.steps[number - 1]
        .event
        .meanings()
        .find_map(|meaning| match meaning {
            Meaning::Fetched(from, records) if *from == write.partition.index => Some(records),
            _ => None,
        })?;
    let (before, after) = (&frame.history[number - 1], &frame.history[number]);
    let mut consumers = before.consumers.iter().zip(&after.consumers);
    let is_passed =
        consumers.any(|(old, new)| (old.position..new.position).contains(&write.record.offset));
    let is_dropped = is_passed && write.fate.takes_effect() && !delivered.contains(&write.record);
    is_dropped.then(|| "but a consumer has dropped it".to_owned())
}
