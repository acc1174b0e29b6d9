//! S6: duplicates, order and skipped input.

use super::logs::Logs;
use crate::actors::partition::{Record, RecordKind, decided};
use crate::actors::producer::{Workload, misuse_of_offsets};
use crate::protocol::types::*;
use crate::scenario::seed::Seed;
use crate::system::{System, World};

/// Whether a partition's committed records are repeated or out of order: within a transaction, within a producer without
/// transactions, or among all those that stand for input records.
pub(super) fn out_of_order(
    system: &System,
    partition: PartitionIndex,
    committed: &[&Record],
) -> bool {
    committed.iter().enumerate().any(|(i, record)| {
        let not_smaller = committed[..i]
            .iter()
            .filter(|it| it.payload >= record.payload);
        let Some(workload) = processor(system, record) else {
            return not_smaller.into_iter().any(|it| is_same_sender(it, record));
        };
        let mut outputs = not_smaller.filter(|it| processor(system, it).is_some());
        // A transaction may write several equal records for its input.
        outputs.clone().count() >= workload.sends_to(partition).max(1)
            || outputs.any(|it| it.ghost != record.ghost)
    })
}

/// Whether two records belong to one transaction, or to one producer without transactions.
fn is_same_sender(one: &Record, other: &Record) -> bool {
    one.ghost == other.ghost
        && (one.ghost != Ghost::NONE || one.identity.producer_id == other.identity.producer_id)
}

/// The script that wrote the record, if the record stands for an input record.
fn processor<'a>(system: &'a System, record: &Record) -> Option<&'a Workload> {
    let (producer, _) = record.ghost.ghost_reveal(system.scenario.ghost_key)?;
    let is_seeded = producer.0 == 0 && matches!(system.scenario.seed, Seed::TakenOver { .. });
    Some(system.workload(producer)).filter(|it| it.processes_input() && !is_seeded)
}

/// The input record that a record of this partition was made from. A transaction's outputs stand for its input. If it has none, its
/// offset does, provided that every application reads from the committed offset.
pub fn input_of(system: &System, partition: PartitionIndex, record: &Record) -> Option<Payload> {
    let workload = processor(system, record).filter(|_| record.kind == RecordKind::Data)?;
    if !system.is_offsets(partition) {
        return Some(record.payload);
    }
    is_shown_by_offset(system, workload).then(|| Payload(record.payload.0 - 1))
}

fn is_shown_by_offset(system: &System, workload: &Workload) -> bool {
    !workload.has_output() && misuse_of_offsets(&system.scenario.workloads).is_none()
}

/// Whether two transactions have committed the result of one input record, in any partitions.
pub(super) fn input_is_committed_twice(system: &System, logs: &Logs<'_>) -> bool {
    let committed = logs.records().filter(|data| data.is_committed());
    let results: List<(Payload, Ghost), 6> = committed
        .filter_map(|data| {
            let input = input_of(system, data.partition.index, data.record)?;
            Some((input, data.record.ghost))
        })
        .collect();
    results.iter().any(|(input, transaction)| {
        let mut others = results.iter().filter(|(_, other)| other != transaction);
        others.any(|(other_input, _)| other_input == input)
    })
}

/// An input record below the committed offset whose result is missing or aborted, so that it will never be processed.
pub fn lost_input(system: &System, state: &impl World) -> Option<Payload> {
    let group = state.group()?;
    let workloads = system.scenario.workloads.iter();
    let mut processors = workloads.filter(|it| it.processes_input());
    let polled = processors.clone().next()?.polled_partition();
    // The logs cannot show that an input was processed if it leaves no record, or that record was deleted.
    if !processors.all(|it| it.has_output() || is_shown_by_offset(system, it))
        || state.partitions().any(|partition| partition.deleted)
    {
        return None;
    }
    // Markers and aborted records of a polled partition are no input.
    let is_input = |input: &Payload| {
        polled.map(|it| state.partition(it)).is_none_or(|source| {
            source.record_at(Offset(input.0)).is_some_and(|record| {
                record.kind == RecordKind::Data
                    && decided(&source.log, record) == Some(TransactionResult::Commit)
            })
        })
    };
    let has_result = |input: &Payload| {
        state.partitions().any(|partition| {
            partition.log.iter().any(|record| {
                input_of(system, partition.index, record) == Some(*input)
                    && decided(&partition.log, record) != Some(TransactionResult::Abort)
            })
        })
    };
    let passed = (0..group.committed.0).map(Payload);
    passed.filter(is_input).find(|input| !has_result(input))
}
