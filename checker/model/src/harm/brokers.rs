//! Violations inside a broker, and how they would reach an application.

use super::history::{Evidence, Harm};
use crate::notation::{Actor, Meaning, Names};
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::system::World;
use fencepost_spec::types::{IsolationLevel, TransactionalId};
use fencepost_spec::view::Object;
use std::collections::BTreeSet;
use std::iter::{chain, zip};

/// S9.
pub(super) fn memory_differs(run: &Evidence<'_>) -> Option<Harm> {
    for (old, new) in run.before.partitions.iter().zip(&run.after.partitions) {
        let replayed = Partition::from_log(&run.world.rules, new);
        if old.recovering
            && !new.recovering
            && let Some(difference) = producer_state_difference(new, &replayed)
        {
            let name = run.world.partition(new.index);
            let text = format!("After its recovery, {name} {difference}");
            let mark = "≠ its recovered producer state differs from its log";
            return Some(Harm::new(text).mark(new.index, mark));
        }
    }
    let leader = run.last.leader()?;
    let mut entries = leader.slots.iter().zip(&run.last.log.committed);
    let (slot, logged) =
        entries.find(|(slot, logged)| slot.pending.is_none() && slot.metadata != **logged)?;
    let look_equal = run.world.entry(slot.metadata.as_ref()) == run.world.entry(logged.as_ref());
    let [cached, logged] = [slot.metadata, *logged].map(|entry| {
        let name = run.world.entry(entry.as_ref());
        match entry {
            None => "nothing".to_owned(),
            Some(entry) if look_equal => {
                let last_epoch = entry.last_producer_epoch.map_or(-1, |epoch| epoch.0);
                format!(
                    "{name} ({}, previous epoch {last_epoch})",
                    entry.client_version
                )
            }
            Some(_) => name,
        }
    });
    let text = format!(
        "The coordinator has {cached} in memory, but {logged} in its log. It acts on the first, and a successor would act on the second. A producer can therefore get different responses before and after a failover."
    );
    Some(Harm::new(text).mark(leader.broker, format!("≠ the log has {logged}")))
}

/// What a recovered partition has wrong, compared with a replay of its whole log.
fn producer_state_difference(recovered: &Partition, replayed: &Partition) -> Option<String> {
    let [remembered, logged] = [recovered, replayed]
        .map(|partition| BTreeSet::from_iter(partition.producers.iter().filter_map(|it| it.open)));
    if let Some(first) = logged.difference(&remembered).next() {
        return Some(format!(
            "has forgotten that a transaction is open from offset {}. Its last stable offset will pass that record, so read_committed consumers receive it even if it is aborted.",
            first.0
        ));
    }
    if let Some(first) = remembered.difference(&logged).next() {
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
        for consumer in &run.after.consumers {
            let bound = recovered.upper_bound(&rules.fetch, consumer.isolation);
            if consumer.partition == new.index
                && bound.is_some_and(|bound| bound.upper < consumer.position)
            {
                let offset = consumer.position.0 - 1;
                return Some(Harm::new(format!(
                    "A consumer has read {name} up to offset {offset}, but the partition has now lost that record or its outcome. What the consumer delivered or dropped may now be wrong, and it can miss new records at those offsets."
                )).mark(new.index, format!("↩ a consumer has already read offset {offset}")));
            }
        }
        let ends = |partition: &Partition| {
            let bound = partition.upper_bound(&rules.fetch, IsolationLevel::ReadCommitted);
            [
                bound.map(|_| partition.last_stable_offset()),
                bound.map(|bound| bound.upper),
            ]
        };
        let mut pairs = chain(zip(ends(old), ends(&recovered)), zip(ends(old), ends(new)));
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
        let text = format!(
            "The last stable offset has passed the {}, {reason}. A read_committed consumer no longer waits for its outcome, and may deliver or drop it wrongly.",
            write.name()
        );
        return Some(write.harm(
            text,
            "below the last stable offset without a replicated outcome",
        ));
    }
    let partition = run.after.partitions.iter().find(|partition| {
        let (index, watermark) = (partition.index, partition.high_watermark);
        let mut consumers = run.after.consumers.iter();
        partition.last_stable_offset() > watermark
            || consumers.any(|it| it.partition == index && it.position > watermark)
    })?;
    Some(Harm::new(format!(
        "A consumer can read offset {} of {}, which is not yet replicated. A new leader may not have it.",
        partition.high_watermark.0,
        run.world.partition(partition.index)
    )).mark(partition.index, "consumers can read past the high watermark"))
}

/// S12.
pub(super) fn changed_decision(run: &Evidence<'_>) -> Option<Harm> {
    let entries = zip(&run.before.log.committed, &run.after.log.committed);
    let (id, (old, new)) = (0..)
        .map(TransactionalId)
        .zip(entries)
        .find(|(_, (old, new))| old != new)?;
    let [from, to] = [old, new].map(|entry| run.world.entry(entry.as_ref()));
    let Some(previous) = old else {
        return Some(Harm::new(format!(
            "A transactional ID that had expired comes back as {to}. The coordinator will end that old transaction again, and its markers can decide records that do not belong to it."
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
            "The coordinator acts on a transaction whose start its log does not have."
        }
        _ => {
            "A transaction that was already decided is decided again. Its new markers can end the producer's next transaction, or give this one another outcome."
        }
    };
    let text = format!("The transaction log goes from {from} to {to}. {result}");
    Some(Harm::new(text).mark(id, format!("✗ {to} must not follow {from}")))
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
    let has_responded = run.violation().any(|meaning| {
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
    let text = format!("The coordinator throws an exception in step {step}. {result}");
    Some(Harm::new(text).mark(broker, format!("✗ has thrown an exception in step {step}")))
}
