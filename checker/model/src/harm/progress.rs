//! Harm that consists in waiting forever.

use super::history::{Evidence, Harm, Write};
use crate::notation::{Names, request_name};
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::actors::producer::Phase;
use fencepost_spec::message::RequestKind;
use fencepost_spec::system::World;
use fencepost_spec::types::Offset;
use fencepost_spec::view::Object;

const OFFSET_FETCH_BLOCKS: &str = "OffsetFetch keeps returning UNSTABLE_OFFSET_COMMIT, so the next owner of the input cannot start.";

/// L1.
pub(super) fn hanging_transaction(run: &Evidence<'_>) -> Option<Harm> {
    let ongoing = || {
        run.entries()
            .filter(|(_, entry)| entry.state == TransactionState::Ongoing)
    };
    let has_coordinator = |write: &Write<'_>| {
        ongoing().any(|(_, entry)| {
            entry.producer_id == write.record.identity.producer_id
                && entry.partitions.contains(write.partition.index)
        })
    };
    let undecided = run.writes().filter(|write| write.result.is_none());
    if let Some(write) = undecided.min_by_key(has_coordinator) {
        let stable = write.partition.last_stable_offset();
        let result = if write.is_consumer_offset() {
            OFFSET_FETCH_BLOCKS
        } else if stable > write.record.offset {
            "The leader no longer knows that it is open, so consumers get no reliable outcome for it."
        } else {
            "Every read_committed consumer of that partition stops there, and receives no later record."
        };
        let text = format!(
            "The {} is left without a later marker for its producer ID, so {} hangs. {result}",
            write.name(),
            run.world.transaction(write.record.ghost)
        );
        let mut harm = write.harm(text, "∞ no marker will ever end it");
        if !write.is_consumer_offset() && stable <= write.record.offset {
            harm = harm.mark(write.partition.index, blocked_at(stable));
        }
        return Some(harm);
    }
    for partition in &run.last.partitions {
        if let Some(first) = partition.producers.iter().find_map(|it| it.open) {
            return Some(Harm::new(format!(
                "Partition {} believes that a transaction is open from offset {}, and no coordinator will end it. Every read_committed consumer stops there.",
                run.world.partition(partition.index),
                first.0
            )).mark(partition.index, blocked_at(first)));
        }
    }
    let (id, entry) = ongoing().next()?;
    let text = format!(
        "The transaction stays {} and never times out. Any record that it writes blocks read_committed consumers.",
        run.world.entry(Some(entry))
    );
    Some(Harm::to(&[entry.ghost], text).mark(id, "∞ stays Ongoing forever"))
}

fn blocked_at(offset: Offset) -> String {
    format!("∞ consumers are blocked at offset {} forever", offset.0)
}

/// L2.
pub(super) fn stuck_coordinator(run: &Evidence<'_>) -> Option<Harm> {
    let Some(leader) = run.last.leader() else {
        return Some(Harm::new(
            "No coordinator ever takes over. Producers can neither start nor end a transaction, and open ones block read_committed consumers.",
        ).mark(run.last.log.leader, "∞ never takes over"));
    };
    let slot = leader.slots.iter().find(|slot| {
        let decision = slot.metadata.and_then(|entry| entry.state.prepared());
        slot.pending.is_some() || decision.is_some()
    })?;
    let stage = match slot.metadata {
        Some(entry) => format!("gets past {}", run.world.entry(Some(&entry))),
        None => "finishes creating the transactional ID".to_owned(),
    };
    Some(Harm::new(format!(
        "The coordinator never {stage}. Every further request for this transactional ID would get CONCURRENT_TRANSACTIONS, so not even a restarted application can begin a transaction."
    )).mark(leader.broker, "∞ stuck here forever: rejects every request for this ID"))
}

/// L3.
pub(super) fn stuck_offset(run: &Evidence<'_>) -> Option<Harm> {
    let pending = run.last.group.as_ref()?.staged.first()?;
    let offset = pending.offset.0;
    let text = format!(
        "The group's pending offset {offset} is never committed or discarded. {OFFSET_FETCH_BLOCKS}"
    );
    let mark = format!("∞ offset {offset} stays pending forever");
    Some(Harm::to(&[pending.ghost], text).mark(Object::Group, mark))
}

/// L4.
pub(super) fn stuck_producer(run: &Evidence<'_>) -> Option<Harm> {
    let member = run.last.group.as_ref().map(|group| group.member);
    // The newest instance, because a zombie is not expected to make progress.
    let producer = run.last.producers.iter().rfind(|producer| {
        let has_no_input = producer.request == Some(RequestKind::OffsetFetch)
            && member.is_some_and(|member| member != producer.index);
        let is_idle = has_no_input || producer.is_polling(run.world.workload(producer.index));
        !producer.is_finished() && producer.phase != Phase::Unstarted && !is_idle
    })?;
    let name = producer.index;
    if producer.request.is_none() && producer.in_flight.is_empty() {
        return Some(Harm::new(format!(
            "{name} can neither continue nor end its transaction, so the application makes no progress."
        )).mark(name, "∞ can never continue"));
    }
    let request = request_name(producer.request);
    let text = format!(
        "{name}'s {request} never succeeds. The application's call blocks until it times out."
    );
    Some(Harm::new(text).mark(name, format!("∞ waits forever for {request}")))
}
