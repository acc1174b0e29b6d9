//! Violations inside a broker, and how they would reach an application.

use super::history::{Evidence, Harm};
use crate::notation::{Actor, Meaning, Names};
use fencepost_spec::actors::coordinator::{TransactionMetadata, TransactionState};
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::system::World;
use fencepost_spec::types::{IsolationLevel, TransactionalId};
use fencepost_spec::view::Object;
use std::collections::BTreeSet;

/// S9.
pub(super) fn memory_differs(run: &Evidence<'_>) -> Option<Harm> {
    for (old, new) in run.before.partitions.iter().zip(&run.after.partitions) {
        let replayed = Partition::from_log(&run.world.rules, new);
        if old.recovering
            && !new.recovering
            && let Some(difference) = producer_state_difference(new, &replayed)
        {
            return Some(
                Harm::new(format!(
                    "After its recovery, {} {difference}",
                    run.world.partition(new.index)
                ))
                .mark(
                    new.index,
                    "≠ its recovered producer state differs from its log",
                ),
            );
        }
    }
    let leader = run.last.leader()?;
    let mut entries = leader.slots.iter().zip(&run.last.log.committed);
    let (slot, logged) =
        entries.find(|(slot, logged)| slot.pending.is_none() && slot.metadata != **logged)?;
    let look_equal = run.world.entry(slot.metadata.as_ref()) == run.world.entry(logged.as_ref());
    let describe = |entry: Option<TransactionMetadata>| match entry {
        None => "nothing".to_owned(),
        Some(entry) if look_equal => {
            let last_epoch = entry.last_producer_epoch.map_or(-1, |epoch| epoch.0);
            format!(
                "{} ({}, previous epoch {last_epoch})",
                run.world.entry(Some(&entry)),
                entry.client_version
            )
        }
        Some(entry) => run.world.entry(Some(&entry)),
    };
    Some(Harm::new(format!(
        "The coordinator has {} in memory, but {} in its log. It acts on the first, and a successor would act on the second. A producer can therefore get different responses before and after a failover.",
        describe(slot.metadata),
        describe(*logged)
    )).mark(leader.broker, format!("≠ the log has {}", describe(*logged))))
}

/// What a recovered partition has wrong, compared with a replay of its whole log.
fn producer_state_difference(recovered: &Partition, replayed: &Partition) -> Option<String> {
    let open = |partition: &Partition| {
        BTreeSet::from_iter(
            partition
                .producers
                .iter()
                .filter_map(|producer| producer.open),
        )
    };
    if let Some(first) = open(replayed).difference(&open(recovered)).next() {
        return Some(format!(
            "has forgotten that a transaction is open from offset {}. Its last stable offset will pass that record, so read_committed consumers receive it even if it is aborted.",
            first.0
        ));
    }
    if let Some(first) = open(recovered).difference(&open(replayed)).next() {
        return Some(format!(
            "wrongly remembers an open transaction from offset {}. Every read_committed consumer stops there.",
            first.0
        ));
    }
    if recovered.producers == replayed.producers {
        return None;
    }
    Some("remembers other batches or epochs of a producer than its log has. It can therefore store a retried batch twice, drop a new one as a duplicate, or reject it.".to_owned())
}

/// S10.
pub(super) fn retracted_records(run: &Evidence<'_>) -> Option<Harm> {
    let rules = &run.world.rules;
    for (old, new) in run.before.partitions.iter().zip(&run.after.partitions) {
        let name = run.world.partition(new.index);
        let mut recovered = Partition::clone(new);
        recovered.recover_state(rules);
        for consumer in run
            .after
            .consumers
            .iter()
            .filter(|consumer| consumer.partition == new.index)
        {
            let bound = recovered.upper_bound(&rules.fetch, consumer.isolation);
            if bound.is_some_and(|bound| bound.upper < consumer.position) {
                return Some(Harm::new(format!(
                    "A consumer has read {name} up to offset {}, but the partition has now lost that record or its outcome. What the consumer delivered or dropped may now be wrong, and it can miss new records at those offsets.",
                    consumer.position.0 - 1
                )).mark(new.index, format!("↩ a consumer has already read offset {}", consumer.position.0 - 1)));
            }
        }
        let ends = |partition: &Partition| {
            let bound = partition.upper_bound(&rules.fetch, IsolationLevel::ReadCommitted);
            [
                bound.map(|_| partition.last_stable_offset()),
                bound.map(|bound| bound.upper),
            ]
        };
        let mut pairs = ends(old)
            .into_iter()
            .zip(ends(&recovered))
            .chain(ends(old).into_iter().zip(ends(new)));
        if let Some((Some(was), Some(is))) = pairs.find(|(was, is)| is.is_some() && is < was) {
            return Some(Harm::new(format!(
                "The last stable offset of {name} goes back from {} to {}. What read_committed consumers could already read is now missing or undecided, so two consumers can see different histories.",
                was.0, is.0
            )).mark(new.index, format!("↩ the last stable offset went back from {} to {}", was.0, is.0)));
        }
    }
    None
}

/// S11.
pub(super) fn premature_stable_offset(run: &Evidence<'_>) -> Option<Harm> {
    for write in run.writes() {
        if write.partition.recovering || write.record.offset >= write.partition.last_stable_offset()
        {
            continue;
        }
        let reason = match write.marker() {
            None if write.result.is_none() => "which no marker has committed or aborted",
            Some(marker) if marker.offset >= write.partition.high_watermark => {
                "whose marker is not yet replicated"
            }
            _ => continue,
        };
        return Some(Harm::to(
            &[write.record.ghost],
            format!(
                "The last stable offset has passed the {}, {reason}. A read_committed consumer no longer waits for its outcome, and may deliver or drop it wrongly.",
                write.name()
            ),
        ).mark(&write, "below the last stable offset without a replicated outcome"));
    }
    let partition = run.after.partitions.iter().find(|partition| {
        let consumers = run
            .after
            .consumers
            .iter()
            .filter(|consumer| consumer.partition == partition.index);
        let mut ends = consumers
            .map(|consumer| consumer.position)
            .chain([partition.last_stable_offset()]);
        ends.any(|end| end > partition.high_watermark)
    })?;
    Some(Harm::new(format!(
        "A consumer can read offset {} of {}, which is not yet replicated. A new leader may not have it.",
        partition.high_watermark.0,
        run.world.partition(partition.index)
    )).mark(partition.index, "consumers can read past the high watermark"))
}

/// S12.
pub(super) fn changed_decision(run: &Evidence<'_>) -> Option<Harm> {
    let entries = run
        .before
        .log
        .committed
        .iter()
        .zip(&run.after.log.committed);
    let (id, (old, new)) = (0..)
        .map(TransactionalId)
        .zip(entries)
        .find(|(_, (old, new))| old != new)?;
    let Some(previous) = old else {
        return Some(Harm::new(format!(
            "A transactional ID that had expired comes back as {}. The coordinator will end that old transaction again, and its markers can decide records that do not belong to it.",
            run.world.entry(new.as_ref())
        )).mark(id, "↩ the expired transactional ID has come back"));
    };
    let result = match (previous.state, new) {
        (_, None) => {
            "The coordinator has forgotten the transaction, so any partition without its marker blocks read_committed consumers."
        }
        (TransactionState::Ongoing, _) => {
            "The open transaction gets no markers, so any record that it writes can block read_committed consumers."
        }
        (TransactionState::Empty, _) => {
            "The coordinator acts on a transaction that the producer has not begun."
        }
        _ => {
            "A transaction that was already decided is decided again. Its new markers can end the producer's next transaction, or give this one another outcome."
        }
    };
    Some(
        Harm::new(format!(
            "The transaction log goes from {} to {}. {result}",
            run.world.entry(old.as_ref()),
            run.world.entry(new.as_ref())
        ))
        .mark(
            id,
            format!(
                "✗ {} must not follow {}",
                run.world.entry(new.as_ref()),
                run.world.entry(old.as_ref())
            ),
        ),
    )
}

/// S13.
pub(super) fn two_phase_timeout(run: &Evidence<'_>) -> Harm {
    let two_phase = run.entries().find(|(_, entry)| entry.two_phase);
    Harm::new(
        "The coordinator aborts a two-phase transaction on its own. If the application's database commits, it will have a change whose records no read_committed consumer receives.",
    ).mark(two_phase.map_or(Object::State, |(id, _)| id.into()), "✗ a two-phase transaction has timed out")
}

/// S15.
pub(super) fn exception(run: &Evidence<'_>) -> Option<Harm> {
    let step = run.events.len();
    let has_responded = run.events.last()?.meanings().any(|meaning| {
        matches!(meaning, Meaning::Response(response) if response.error == ErrorCode::UnknownServerError)
    });
    let result = if has_responded {
        "The producer is sent UNKNOWN_SERVER_ERROR for a valid request."
    } else {
        "Its work stays unfinished, so a producer or consumer that depends on it may wait until another coordinator takes over."
    };
    // The step that throws may be named after another actor, such as the transaction log.
    let broker = match run.events.last()?.headline.actor {
        Actor::Coordinator(Some(broker)) => broker,
        _ => run.after.log.leader,
    };
    Some(
        Harm::new(format!(
            "The coordinator throws an exception in step {step}. {result}"
        ))
        .mark(broker, format!("✗ has thrown an exception in step {step}")),
    )
}
