//! An acknowledged write that no consumer receives.

use super::consumers::{
    has_committed_copy, is_aborted, is_output, is_visible, readable_end, resume_offset,
};
use super::history::{Evidence, Harm, Write};
use crate::notation::Names;
use fencepost_spec::actors::producer::{Item, Outcome, Producer};
use fencepost_spec::scenario::Seed;
use fencepost_spec::types::Ghost;
use fencepost_spec::view::Object;

/// S1.
pub(super) fn lost_commit(run: &Evidence<'_>) -> Option<Harm> {
    for producer in &run.last.producers {
        let workload = run.world.workload(producer.index);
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
                && let Some(harm) = loss(run, ghost)
            {
                return Some(harm);
            }
        }
    }
    hidden_record(run).or_else(|| missing_marker(run))
}

fn acknowledged(run: &Evidence<'_>, ghost: Ghost, loss: &str) -> Harm {
    let transaction = run.world.transaction(ghost);
    let text = format!("The commit of {transaction} was acknowledged, but {loss}");
    Harm::to(&[ghost], text)
}

/// What an acknowledged transaction has lost for good.
fn loss(run: &Evidence<'_>, ghost: Ghost) -> Option<Harm> {
    let own = || run.writes_of(ghost);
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
        let loss = format!("its {} is aborted. {result}", write.name());
        let mark = "aborted, although its commit was acknowledged";
        return Some(acknowledged(run, ghost, &loss).mark(&write, mark));
    }
    let (producer, _) = run.owner(ghost)?;
    // The transaction of the initial state has one record, whatever the script.
    if producer.0 == 0
        && matches!(run.world.scenario.seed, Seed::TakenOver { .. })
        && own().count() > 0
    {
        return None;
    }
    let workload = run.world.workload(producer);
    for partition in run.last.partitions.iter().filter(|it| !it.deleted) {
        let written = own().filter(|write| write.partition.index == partition.index);
        let mut values = Vec::from_iter(written.map(|write| write.record.payload));
        if !workload.processes_input() {
            values.sort_unstable();
            values.dedup();
        }
        if values.len() < workload.sends_to(partition.index) {
            let name = run.world.partition(partition.index);
            let loss = format!(
                "a record that it sent to {name} is not in the log. No consumer will receive it."
            );
            let mark = format!("∅ a record for {name} is not in the log");
            return Some(acknowledged(run, ghost, &loss).mark(run.transaction(ghost), mark));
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
        let loss = format!("the group has not committed its consumer offset. {result}");
        let mark = "∅ its consumer offset is not committed";
        return Some(acknowledged(run, ghost, &loss).mark(run.transaction(ghost), mark));
    }
    None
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

fn lost_send(run: &Evidence<'_>, producer: &Producer) -> Option<Harm> {
    let id = producer.identity?.producer_id;
    for (at, item) in (0..).zip(&run.world.workload(producer.index).items) {
        let Item::Send(partition) = *item else {
            continue;
        };
        let number = at + 1;
        let is_written = run.writes().any(|write| {
            write.record.identity.producer_id == id && write.record.payload.0 == number
        });
        if producer.acked & (1 << at) != 0 && !is_written {
            let (sender, name) = (producer.index, run.world.partition(partition));
            let text = format!(
                "{sender}'s record {number} was acknowledged, but it is not in the log of {name}. No consumer will receive it."
            );
            let mark = format!("∅ #{number} is not in the log");
            return Some(Harm::new(text).mark(Object::Transaction(sender, 0), mark));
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
    Some(write.harm(text, "committed, but dropped as aborted"))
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
    let mark = "no marker follows the acknowledged commit";
    Some(acknowledged(run, write.record.ghost, &loss).mark(&write, mark))
}
