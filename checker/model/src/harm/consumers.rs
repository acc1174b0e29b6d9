//! Harm that a consumer sees: lost, aborted, split and duplicated transactions.

use super::history::{Evidence, Harm, Write};
use crate::notation::{Meaning, Names};
use fencepost_spec::actors::consumer::read_committed_view;
use fencepost_spec::actors::partition::{Partition, Record};
use fencepost_spec::actors::producer::{Item, Outcome, Producer};
use fencepost_spec::properties::commit_requested;
use fencepost_spec::scenario::Seed;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Ghost, IsolationLevel, Offset};

/// S1.
pub(super) fn lost_commit(run: &Evidence<'_>) -> Option<Harm> {
    for producer in &run.last.producers {
        let workload = run.workload(producer.index);
        if workload.transactional_id.is_none() {
            if let Some(harm) = lost_send(run, producer) {
                return Some(harm);
            }
            continue;
        }
        // Latest first, because compaction may remove a record that a later transaction has overwritten.
        for number in (0..workload.transactions).rev() {
            let ghost = run.ghost(producer.index, number);
            if run.outcome(ghost) == Some(Outcome::CommitAcknowledged)
                && let Some(loss) = loss(run, ghost)
            {
                return Some(acknowledged(run, ghost, &loss));
            }
        }
    }
    hidden_record(run).or_else(|| missing_marker(run))
}

fn acknowledged(run: &Evidence<'_>, ghost: Ghost, loss: &str) -> Harm {
    let transaction = run.world.transaction(ghost);
    Harm::to(
        &[ghost],
        format!("The commit of {transaction} was acknowledged, but {loss}"),
    )
}

/// What an acknowledged transaction has lost for good.
fn loss(run: &Evidence<'_>, ghost: Ghost) -> Option<String> {
    let own = || {
        run.writes()
            .filter(move |write| write.record.ghost == ghost)
    };
    if let Some(write) = own().find(|write| is_aborted(run, write)) {
        let result = if write.is_consumer_offset() {
            after_lost_offset(run, Some(write.record.payload.0))
        } else if is_visible(run, &write) {
            "Here a read_committed consumer receives it all the same.".to_owned()
        } else if has_committed_copy(run, &write) {
            "Here a consumer happens to receive a copy of it. Otherwise it would be lost."
                .to_owned()
        } else {
            "No read_committed consumer will receive it.".to_owned()
        };
        return Some(format!("its {} is aborted. {result}", write.name()));
    }
    let (producer, _) = run.owner(ghost)?;
    // The transaction of the initial state has one record, whatever the script.
    if producer.0 == 0
        && matches!(run.world.scenario.seed, Seed::TakenOver { .. })
        && own().count() > 0
    {
        return None;
    }
    let workload = run.workload(producer);
    for partition in run
        .last
        .partitions
        .iter()
        .filter(|partition| !partition.deleted)
    {
        let written = own().filter(|write| write.partition.index == partition.index);
        let mut values = Vec::from_iter(written.map(|write| write.record.payload));
        if !workload.processes_input() {
            values.sort_unstable();
            values.dedup();
        }
        if values.len() < workload.sends_to(partition.index) {
            let name = run.world.partition(partition.index);
            return Some(format!(
                "a record that it sent to {name} is not in the log. No consumer will receive it."
            ));
        }
    }
    let group = run.last.group.as_ref()?;
    let is_on_its_way = own().any(|write| {
        write.is_consumer_offset()
            && (write.result.is_none() || write.partition.recovering || !group.unapplied.is_empty())
    });
    if workload.items.contains(&Item::CommitOffset)
        && !is_on_its_way
        && !group.ghost_published.contains(&ghost)
    {
        let is_pending = group.staged.iter().any(|pending| pending.ghost == ghost);
        let result = if is_pending {
            "It stays pending, so the next owner of the input cannot start.".to_owned()
        } else {
            let offset = own().filter(Write::is_consumer_offset).last();
            let output =
                own().find(|write| !write.is_consumer_offset() && is_output(run, write.record));
            let sent = offset.map(|write| write.record.payload.0);
            after_lost_offset(run, sent.or(output.map(|write| write.record.payload.0 + 1)))
        };
        return Some(format!(
            "the group has not committed its consumer offset. {result}"
        ));
    }
    None
}

/// Where the next owner of the input starts, once the group has applied the markers in its log.
fn resume_offset(run: &Evidence<'_>) -> u8 {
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

/// What follows if the group lacks this offset of a transaction. Another request may have committed the same value.
fn after_lost_offset(run: &Evidence<'_>, offset: Option<u8>) -> String {
    match (resume_offset(run), offset) {
        (resume, Some(offset)) if resume >= offset => format!(
            "Here another request happens to commit offset {resume}. Otherwise the next owner of \
             the input would process it again."
        ),
        (0, _) | (_, Some(_)) => "The next owner of the input will process it again.".to_owned(),
        (resume, None) => format!("The next owner of the input will start at offset {resume}."),
    }
}

/// Whether the same partition has committed this record's value too: as a retry, or as the output for the same input.
fn has_committed_copy(run: &Evidence<'_>, write: &Write<'_>) -> bool {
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
fn is_aborted(run: &Evidence<'_>, write: &Write<'_>) -> bool {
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

fn lost_send(run: &Evidence<'_>, producer: &Producer) -> Option<Harm> {
    let id = producer.identity?.producer_id;
    for (at, item) in (0..).zip(&run.workload(producer.index).items) {
        let Item::Send(partition) = *item else {
            continue;
        };
        let number = at + 1;
        let is_written = run.writes().any(|write| {
            write.record.identity.producer_id == id && write.record.payload.0 == number
        });
        if producer.acked & (1 << at) != 0 && !is_written {
            return Some(Harm::new(format!(
                "{}'s record {number} was acknowledged, but it is not in the log of {}. No \
                 consumer will receive it.",
                producer.index,
                run.world.partition(partition)
            )));
        }
    }
    None
}

fn hidden_record(run: &Evidence<'_>) -> Option<Harm> {
    let write = run.writes().find(|write| {
        write.is_committed()
            && write.record.offset < readable_end(run, write.partition)
            && !is_visible(run, write)
    })?;
    let text = format!(
        "The {} is committed, but a read_committed consumer would drop it as aborted.",
        write.name()
    );
    Some(Harm::to(&[write.record.ghost], text))
}

fn missing_marker(run: &Evidence<'_>) -> Option<Harm> {
    let write = run.writes().find(|write| {
        write.result.is_none()
            && run.outcome(write.record.ghost) == Some(Outcome::CommitAcknowledged)
    })?;
    let loss = format!(
        "no marker follows its {}. A read_committed consumer receives neither that record nor any \
         later one.",
        write.name()
    );
    Some(acknowledged(run, write.record.ghost, &loss))
}

/// Where a read_committed fetch would stop.
fn readable_end(run: &Evidence<'_>, partition: &Partition) -> Offset {
    match partition.upper_bound(&run.world.rules.fetch, IsolationLevel::ReadCommitted) {
        Some(bound) if partition.recovering => bound.upper,
        None if partition.recovering => Offset(0),
        Some(bound) => bound.upper.max(partition.last_stable_offset()),
        None => partition.last_stable_offset(),
    }
}

fn is_visible(run: &Evidence<'_>, write: &Write<'_>) -> bool {
    let end = readable_end(run, write.partition);
    let fetched = write
        .partition
        .log
        .iter()
        .filter(|record| record.offset < end);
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
        let text = if write.is_consumer_offset() && run.writes().any(commits_same_offset) {
            format!(
                "The group commits {name}, {reason}. Here another transaction happens to commit \
                 the same offset. Otherwise the next owner of the input would skip a record."
            )
        } else if write.is_consumer_offset() && !skips_input(run, &write) {
            format!(
                "The group commits {name}, {reason}. Here that happens to lose nothing. \
                 Otherwise the next owner of the input would skip a record."
            )
        } else if write.is_consumer_offset() {
            format!(
                "The group commits {name}, {reason}. The next owner of the input will skip an \
                 input record."
            )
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
        Some(Harm::to(&[ghost], text))
    })
}

/// S3.
pub(super) fn split_transaction(run: &Evidence<'_>) -> Option<Harm> {
    run.writes()
        .filter(Write::is_committed)
        .find_map(|committed| {
            let ghost = committed.record.ghost;
            let aborted = run
                .writes()
                .find(|write| write.record.ghost == ghost && is_aborted(run, write))?;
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
            Some(Harm::to(
                &[ghost],
                format!(
                    "{} is split: its {} is committed, and its {} is aborted. {result}",
                    run.world.transaction(ghost),
                    committed.name(),
                    aborted.name()
                ),
            ))
        })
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
        let consequence = match result {
            Commit => "Consumers get it even if its own transaction aborts.",
            Abort => "Consumers miss it even if its own transaction commits.",
        };
        Some(Harm::to(
            &[own, other],
            format!(
                "The {} belongs to {}, but a marker meant for {} {result}s it. {consequence}",
                write.name(),
                run.world.transaction(own),
                run.world.transaction(other)
            ),
        ))
    })
}

/// Whether a record's value stands for the input record from which it was made.
fn is_output(run: &Evidence<'_>, record: &Record) -> bool {
    run.owner(record.ghost)
        .is_some_and(|(producer, _)| run.workload(producer).processes_input())
}

/// S6, for records that are repeated or out of order.
pub(super) fn duplicate(run: &Evidence<'_>) -> Option<Harm> {
    let committed = Vec::from_iter(
        run.writes()
            .filter(|write| write.is_committed() && !write.is_consumer_offset()),
    );
    // Latest first, because one transaction may write several equal records for its input.
    for (at, later) in committed.iter().enumerate().rev() {
        for earlier in committed[..at]
            .iter()
            .filter(|earlier| earlier.actor == later.actor)
        {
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
            return Some(Harm::to(&[first.ghost, second.ghost], text));
        }
    }
    None
}
