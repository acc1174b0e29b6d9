//! The model under Fencepost's rules for producer snapshots.
//!
//! Kafka's snapshot has only each producer's last batch, and Fencepost's has all five. Fencepost also ignores a snapshot above the
//! high watermark. Each rule is applied only at the step where it changes the result, so other runs keep the states of `check`.

use crate::actors::Excluded;
use crate::keep_prepared;
use fencepost_spec::message::{Message, Produce};
use fencepost_spec::partition::{Partition, ProducerEntry};
use fencepost_spec::rules::Rules;
use fencepost_spec::world::{Action, State, World};

/// How a report names the steps to which a rule applied.
pub(crate) const ADAPTED: Excluded = Excluded {
    what: "producer state that Kafka's snapshot omits",
    reason: "production deliberately recovers it, so the model was made to",
};

/// Like [`keep_prepared::take`], under these rules too.
pub(crate) fn take(world: &World, state: &State, action: &Action) -> Option<State> {
    let Some(restored) = restored(world, state, action) else {
        return keep_prepared::take(world, state, action);
    };
    let mut after = world.take(&restored, action)?;
    for (after, before) in after.partitions.iter_mut().zip(&state.partitions) {
        if after.snapshot != before.snapshot {
            after.snapshot.clone_from(&before.snapshot);
        }
    }
    Some(after)
}

/// The state before `action` with the producer state that only Fencepost has, if the action depends on it.
pub(crate) fn restored(world: &World, state: &State, action: &Action) -> Option<State> {
    let (index, partition) = match action {
        Action::Deliver {
            message: Message::Produce(request),
            ..
        }
        | Action::Stranger {
            message: Message::Produce(request),
            ..
        } => {
            let index = usize::from(request.partition.0);
            let partition = state.partitions.get(index)?;
            (index, with_older_batches(&world.rules, partition, request)?)
        }
        Action::Recover(partition) => {
            let index = usize::from(partition.0);
            (
                index,
                with_expired_producers(&world.rules, &state.partitions[index])?,
            )
        }
        _ => return None,
    };
    let mut state = state.clone();
    *state.partitions[index] = partition;
    Some(state)
}

/// Restores the cached batches of the request's producer, if the snapshot has omitted the one that the request repeats.
fn with_older_batches(
    rules: &Rules,
    partition: &Partition,
    request: &Produce,
) -> Option<Partition> {
    let snapshot = partition.snapshot.as_ref()?;
    let at = partition.producers.iter().position(|it| {
        (it.producer_id, it.epoch)
            == (
                request.identity.producer_id,
                request.identity.producer_epoch,
            )
    })?;
    let entry = &partition.producers[at];
    let replayed = Partition::replayed(rules, partition).producers;
    let whole = replayed
        .iter()
        .find(|it| it.producer_id == entry.producer_id)?;
    let omitted = whole.batches.strip_suffix(&entry.batches[..])?;
    let is_omitted = omitted
        .iter()
        .any(|it| it.sequence == request.sequence && it.offset < snapshot.offset);
    (is_omitted && !entry.batches.is_empty()).then(|| {
        let mut partition = partition.clone();
        partition.producers[at].batches.clone_from(&whole.batches);
        partition
    })
}

/// Gives a snapshot above the high watermark the state that its producers had before they expired, also if they have written
/// since. Production replays the log instead, which restores it.
pub(crate) fn with_expired_producers(rules: &Rules, partition: &Partition) -> Option<Partition> {
    let snapshot = partition.snapshot.as_ref();
    let snapshot = snapshot.filter(|it| it.offset > partition.high_watermark)?;
    let mut covered = partition.clone();
    covered.log.retain(|it| it.offset < snapshot.offset);
    let mut replayed = Partition::replayed(rules, &covered).producers;
    let key = |it: &ProducerEntry| {
        (
            it.producer_id,
            it.coordinator_epoch,
            it.batches.last().copied(),
        )
    };
    replayed.retain(|it| snapshot.producers.iter().all(|kept| key(kept) != key(it)));
    if replayed.is_empty() {
        return None;
    }
    let mut partition = partition.clone();
    let producers = &mut partition.snapshot.as_mut()?.producers;
    producers.retain(|kept| replayed.iter().all(|it| it.producer_id != kept.producer_id));
    producers.extend(replayed);
    producers.sort_by_key(|it| it.producer_id);
    Some(partition)
}
