//! Harm that a consumer sees: aborted, split and duplicated transactions.

use super::history::{Evidence, Harm, Write};
use crate::notation::{Meaning, Names};
use fencepost_spec::actors::consumer::read_committed_view;
use fencepost_spec::actors::partition::{Partition, Record};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::properties::commit_requested;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Ghost, IsolationLevel, Offset};

/// Where the next owner of the input starts, once the group has applied the markers in its log.
pub(super) fn resume_offset(run: &Evidence<'_>) -> u8 {
    let Some(group) = &run.last.group else {
        return 0;
    };
    let commits = run
        .writes()
        .filter(|write| write.is_consumer_offset() && write.is_committed());
    match commits.last() {
        Some(write) if !group.unapplied.is_empty() || write.partition.recovering => {
            write.record.payload.0
        }
        Some(_) | None => group.committed.0,
    }
}

/// Whether the same partition has committed this record's value too: as a retry, or as the output for the same input.
pub(super) fn has_committed_copy(run: &Evidence<'_>, write: &Write<'_>) -> bool {
    run.writes().any(|other| {
        let is_same_work = other.record.ghost == write.record.ghost
            || is_output(run, write.record) && is_output(run, other.record);
        other.actor == write.actor
            && other.is_committed()
            && other.record.payload == write.record.payload
            && is_same_work
    })
}

/// Whether the group has moved past the input that this offset covers, although no output for it is committed.
fn skips_input(run: &Evidence<'_>, offset: &Write<'_>) -> bool {
    let offset = offset.record.payload.0;
    let is_its_output = |write: Write<'_>| {
        !write.is_consumer_offset()
            && write.is_committed()
            && is_output(run, write.record)
            && write.record.payload.0 + 1 == offset
    };
    resume_offset(run) >= offset && !run.writes().any(is_its_output)
}

/// Aborting a late copy of a committed record loses nothing.
pub(super) fn is_aborted(run: &Evidence<'_>, write: &Write<'_>) -> bool {
    let is_original = |other: Write<'_>| {
        other.actor == write.actor
            && other.is_committed()
            && other.record.offset < write.record.offset
            && *write.record
                == Record {
                    offset: write.record.offset,
                    ..*other.record
                }
    };
    write.result == Some(Abort) && !run.writes().any(is_original)
}

/// Where a read_committed fetch would stop.
pub(super) fn readable_end(run: &Evidence<'_>, partition: &Partition) -> Offset {
    match partition.upper_bound(&run.world.rules.fetch, IsolationLevel::ReadCommitted) {
        Some(bound) if partition.recovering => bound.upper,
        None if partition.recovering => Offset(0),
        Some(bound) => bound.upper.max(partition.last_stable_offset()),
        None => partition.last_stable_offset(),
    }
}

pub(super) fn is_visible(run: &Evidence<'_>, write: &Write<'_>) -> bool {
    let end = readable_end(run, write.partition);
    let fetched = write.partition.log.iter().filter(|it| it.offset < end);
    read_committed_view(fetched, &write.partition.aborted).contains(write.record)
}

/// S2.
pub(super) fn aborted_read(run: &Evidence<'_>) -> Option<Harm> {
    run.writes().find_map(|write| {
        let ghost = write.record.ghost;
        let transaction = run.world.transaction(ghost);
        let was_received = run.violation().any(|meaning| match meaning {
            Meaning::Fetched(from, records) => {
                *from == write.partition.index && records.contains(write.record)
            }
            _ => false,
        });
        let is_published =
            write.is_consumer_offset() && run.last.group.as_ref()?.ghost_published.contains(&ghost);
        let reason = if write.is_committed() || is_published {
            let (producer, number) = run.owner(ghost)?;
            match run.outcome(ghost)? {
                _ if commit_requested(run.world, run.last, producer, number) => return None,
                Outcome::AbortRequested | Outcome::AbortAcknowledged => {
                    format!("although the application has aborted {transaction}")
                }
                _ => format!("although the application never asked to commit {transaction}"),
            }
        } else if !was_received && !is_visible(run, &write) {
            return None;
        } else if write.result == Some(Abort) {
            format!("although {transaction} is aborted")
        } else {
            format!("although no marker has committed {transaction}")
        };
        let name = write.name();
        let commits_same_offset = |other: Write<'_>| {
            other.is_consumer_offset()
                && other.is_committed()
                && other.record.ghost != ghost
                && other.record.payload == write.record.payload
        };
        let text = if write.is_consumer_offset() {
            let result = if run.writes().any(commits_same_offset) {
                "Here another transaction happens to commit the same offset. Otherwise the next \
                 owner of the input would skip a record."
            } else if !skips_input(run, &write) {
                "Here that happens to lose nothing. Otherwise the next owner of the input would \
                 skip a record."
            } else {
                "The next owner of the input will skip an input record."
            };
            format!("The group commits {name}, {reason}. {result}")
        } else if was_received {
            format!("A read_committed consumer has received the {name}, {reason}.")
        } else if !is_visible(run, &write) {
            format!(
                "Once the last stable offset has passed it, a read_committed consumer will \
                 receive the {name}, {reason}."
            )
        } else {
            format!("A read_committed consumer would now receive the {name}, {reason}.")
        };
        let mark = if write.is_committed() || is_published {
            "committed, although no commit was requested"
        } else {
            "reaches a consumer, although it is not committed"
        };
        Some(write.harm(text, mark))
    })
}

/// S3.
pub(super) fn split_transaction(run: &Evidence<'_>) -> Option<Harm> {
    let (committed, aborted) = run.writes().filter(Write::is_committed).find_map(|write| {
        let mut own = run.writes_of(write.record.ghost);
        Some((write, own.find(|other| is_aborted(run, other))?))
    })?;
    let resume = resume_offset(run);
    let result = if aborted.is_consumer_offset() && resume < aborted.record.payload.0 {
        "The input will be processed again, and its output duplicated."
    } else if aborted.is_consumer_offset() {
        "Here another request happens to commit that offset. Otherwise the input would be \
         processed again, and its output duplicated."
    } else if has_committed_copy(run, &aborted) {
        "Here a consumer happens to receive a copy of the aborted record. Otherwise it \
         would receive only part of the transaction."
    } else if !committed.is_consumer_offset() {
        "A read_committed consumer receives only part of the transaction."
    } else if resume >= committed.record.payload.0 {
        "The input counts as processed, but no consumer receives its output."
    } else {
        "Here the group happens not to keep that offset. Otherwise the input would count \
         as processed, although no consumer receives its output."
    };
    let text = format!(
        "{} is split: its {} is committed, and its {} is aborted. {result}",
        run.world.transaction(committed.record.ghost),
        committed.name(),
        aborted.name()
    );
    let harm = committed.harm(text, "only this part of the transaction is committed");
    Some(harm.mark(&aborted, "this part is aborted"))
}

/// S4.
pub(super) fn foreign_marker(run: &Evidence<'_>) -> Option<Harm> {
    run.writes().find_map(|write| {
        let own = write.record.ghost;
        let (other, result) = match write.marker() {
            Some(marker) if marker.ghost != own => (marker.ghost, write.result?),
            // The group coordinator may apply an earlier marker to a later offset.
            _ => {
                let (old, new) = (run.before.group.as_ref()?, run.after.group.as_ref()?);
                let is_published =
                    new.ghost_published.contains(&own) && !old.ghost_published.contains(&own);
                let marker = old.unapplied.first()?;
                if !write.is_consumer_offset() || !is_published || marker.ghost == own {
                    return None;
                }
                (marker.ghost, Commit)
            }
        };
        let [owner, meant] = [own, other].map(|ghost| run.world.transaction(ghost));
        let consequence = match result {
            Commit => "Consumers get it even if its own transaction aborts.",
            Abort => "Consumers miss it even if its own transaction commits.",
        };
        let text = format!(
            "The {} belongs to {owner}, but a marker meant for {meant} {result}s it. {consequence}",
            write.name()
        );
        let mark = format!("ended by a marker meant for {meant}");
        Some(Harm::to(&[own, other], text).mark(&write, mark))
    })
}

/// Whether a record's value stands for the input record from which it was made.
pub(super) fn is_output(run: &Evidence<'_>, record: &Record) -> bool {
    run.owner(record.ghost)
        .is_some_and(|(producer, _)| run.world.workload(producer).processes_input())
}

/// S6, for records that are repeated or out of order.
pub(super) fn duplicate(run: &Evidence<'_>) -> Option<Harm> {
    let committed = run.writes().filter(Write::is_committed);
    let committed = Vec::from_iter(committed.filter(|write| !write.is_consumer_offset()));
    // Latest first, because one transaction may write several equal records for its input.
    for (at, later) in committed.iter().enumerate().rev() {
        for earlier in committed[..at].iter().filter(|it| it.actor == later.actor) {
            let (first, second) = (earlier.record, later.record);
            let is_one_sender = first.ghost == second.ghost
                && (first.ghost != Ghost::NONE
                    || first.identity.producer_id == second.identity.producer_id);
            let are_outputs = is_output(run, first) && is_output(run, second);
            if first.payload < second.payload || !(is_one_sender || are_outputs) {
                continue;
            }
            let place = format!(
                "offsets {} and {} of {}",
                first.offset.0, second.offset.0, later.actor
            );
            let text = if first.payload > second.payload {
                format!("A consumer receives the records at {place} in the wrong order.")
            } else if is_one_sender {
                format!("A consumer receives the same record twice, at {place}.")
            } else {
                format!(
                    "{} and {} have both processed input record {}. A read_committed consumer \
                     receives its output twice, at {place}.",
                    run.world.transaction(first.ghost),
                    run.world.transaction(second.ghost),
                    first.payload.0
                )
            };
            let relation = match first.payload > second.payload {
                true => "sent before",
                false => "a duplicate of",
            };
            let mark = format!("{relation} offset {}", first.offset.0);
            return Some(Harm::to(&[first.ghost, second.ghost], text).mark(later, mark));
        }
    }
    None
}
