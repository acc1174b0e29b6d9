//! S6: duplicates, order and skipped input.

use crate::actors::partition::{Record, RecordKind, decided};
use crate::actors::producer::{Item, Workload};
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

/// Whether the committed offset is past an input whose output record is missing or aborted, so it will never be processed.
pub(super) fn input_is_lost(system: &System, state: &impl World) -> bool {
    let Some(group) = state.group() else {
        return false;
    };
    let mut processors = system
        .scenario
        .workloads
        .iter()
        .filter(|it| it.processes_input());
    let has_output = |it: &Workload| it.items.iter().any(|it| matches!(it, Item::Send(_)));
    let outputs = || state.partitions().take(system.scenario.partitions.into());
    // The logs cannot show that an input was processed if it has no output, or its output was deleted.
    if processors.clone().next().is_none()
        || !processors.all(has_output)
        || outputs().any(|p| p.deleted)
    {
        return false;
    }
    let stands = |log: &[Record], input: Payload| {
        log.iter().any(|record| {
            record.kind == RecordKind::Data
                && record.payload == input
                && processor(system, record).is_some()
                && decided(log, record) != Some(TransactionResult::Abort)
        })
    };
    (0..group.committed.0).any(|input| !outputs().any(|p| stands(&p.log, Payload(input))))
}
