//! The invariant of the transaction log's records, and the records that the check starts from.

use crate::domain::{coordinator_epochs, is_representative};
use fencepost_lockstep::map::{Topics, spec_producer_epoch};
use fencepost_spec::actors::coordinator::{TransactionMetadata, TransactionState};
use fencepost_spec::types::*;

/// Three data partitions and one of `__consumer_offsets`. The induction uses one of each topic.
pub(super) const TOPICS: Topics = Topics { data: 3 };
pub(super) const DATA: PartitionIndex = PartitionIndex(0);
pub(super) const OFFSETS: PartitionIndex = PartitionIndex(TOPICS.data);

/// The producer IDs of a start state. The first is the current one.
const PRODUCER_IDS: [ProducerId; 3] = [ProducerId(1), ProducerId(0), ProducerId(2)];
/// No record has this producer ID.
pub(super) const UNKNOWN_ID: ProducerId = ProducerId(9);
/// The first producer ID that both sides allocate.
pub(super) const FRESH_ID: ProducerId = ProducerId(73);

/// The invariant. It holds for every record that a coordinator at this `transaction.version` appends.
pub(super) fn is_valid(record: &TransactionMetadata, level: TransactionVersion) -> bool {
    use TransactionState::*;
    let is_own_previous = record.prev_producer_id == record.producer_id;
    let has_valid_ids = match (record.state, record.next) {
        (Empty | CompleteCommit | CompleteAbort, None) => {
            is_own_previous || record.producer_epoch == ProducerEpoch::FIRST
        }
        (Empty | CompleteCommit | CompleteAbort, Some(_)) => false,
        (Ongoing | PrepareCommit | PrepareAbort, None) => is_own_previous,
        (Ongoing, Some(next)) => is_own_previous && may_follow(record, next),
        (PrepareCommit | PrepareAbort, Some(next)) => {
            // PrevProducerId is the client's, which changes only at an overflow.
            let is_fresh = next.producer_id != record.prev_producer_id;
            may_follow(record, next)
                && is_fresh == (next.producer_epoch == ProducerEpoch::FIRST)
                && record.client_version == TransactionVersion::Tv2
        }
    };
    let has_valid_partitions = match record.state {
        Empty | CompleteCommit | CompleteAbort => record.partitions.is_empty(),
        Ongoing | PrepareCommit => !record.partitions.is_empty(),
        PrepareAbort => true,
    };
    has_valid_ids
        && has_valid_partitions
        && last_epochs(record).any(|last| last == record.last_producer_epoch)
        && (level == TransactionVersion::Tv2 || !record.is_kept())
}

/// Whether a client may be given `next` after the record's own producer ID and epoch.
fn may_follow(record: &TransactionMetadata, next: Identity) -> bool {
    let is_later = next.producer_epoch > record.producer_epoch;
    next.producer_epoch != ProducerEpoch::MAX
        && (is_later || next.producer_id != record.producer_id)
}

/// The values that LastProducerEpoch may have: none, the epoch before the last bump, or the same if a fence could not bump it.
fn last_epochs(
    record: &TransactionMetadata,
) -> impl Iterator<Item = Option<ProducerEpoch>> + use<> {
    let bumped = match record.next {
        Some(next) if record.state != TransactionState::Ongoing => next.producer_epoch,
        Some(_) | None => record.producer_epoch,
    };
    let before = if bumped == ProducerEpoch::FIRST {
        vec![ProducerEpoch::EXHAUSTED, ProducerEpoch::MAX]
    } else {
        vec![ProducerEpoch(bumped.0 - 1)]
    };
    before.into_iter().chain([bumped]).map(Some).chain([None])
}

/// The epochs of `domain` that a request needs, to meet this record in every relation.
pub(super) fn request_epochs(record: &TransactionMetadata) -> impl Iterator<Item = ProducerEpoch> {
    let next = record.next.map(|next| next.producer_epoch);
    let own = record.producer_epoch;
    let other = next.or(record.last_producer_epoch).unwrap_or(own);
    epochs().filter(move |epoch| is_representative([own.0, other.0, epoch.0]))
}

fn epochs() -> impl Iterator<Item = ProducerEpoch> {
    coordinator_epochs().map(spec_producer_epoch)
}

/// One of each class of valid records.
pub(super) fn representatives(level: TransactionVersion) -> Vec<TransactionMetadata> {
    let [own, second, _] = PRODUCER_IDS;
    let one = PartitionSet::one(DATA);
    let mut records = vec![TransactionMetadata::created(own, false)];
    vary(&mut records, TransactionState::ALL, |it, state| {
        it.state = state
    });
    vary(&mut records, epochs(), |it, epoch| {
        it.producer_epoch = epoch
    });
    vary(&mut records, PRODUCER_IDS, |it, id| {
        it.prev_producer_id = id
    });
    let nexts = epochs().flat_map(|epoch| [own, second].map(|id| Some(Identity::new(id, epoch))));
    vary(&mut records, [None].into_iter().chain(nexts), |it, next| {
        it.next = next
    });
    // Partitions are only compared, so one set of each size is enough.
    let sets = [PartitionSet::EMPTY, one, one.with(OFFSETS)];
    vary(&mut records, sets, |it, set| it.partitions = set);
    vary(&mut records, [false, true], |it, is_on| {
        it.two_phase = is_on
    });
    let versions = [TransactionVersion::Tv1, TransactionVersion::Tv2];
    vary(&mut records, versions, |it, version| {
        it.client_version = version
    });
    records.retain(|record| is_valid(record, level) && !is_redundant(record));
    let with_last_epochs = |record: TransactionMetadata| {
        // A step reads either the next epoch or the last one, and only copies the other.
        let count = if record.next.is_some() { 1 } else { usize::MAX };
        last_epochs(&record)
            .take(count)
            .map(move |last| TransactionMetadata {
                last_producer_epoch: last,
                ..record
            })
    };
    records.into_iter().flat_map(with_last_epochs).collect()
}

/// A record in each state with each set of partitions.
pub(super) fn with_every_partition_set(level: TransactionVersion) -> Vec<TransactionMetadata> {
    let mut records = vec![TransactionMetadata {
        producer_epoch: ProducerEpoch(1),
        client_version: level,
        ..TransactionMetadata::created(PRODUCER_IDS[0], false)
    }];
    vary(&mut records, TransactionState::ALL, |it, state| {
        it.state = state
    });
    let sets = (0..2 << TOPICS.data).map(PartitionSet);
    vary(&mut records, sets, |it, set| it.partitions = set);
    records.retain(|record| is_valid(record, level));
    records
}

/// Replaces each record by one copy for each value of a field.
fn vary<T: Copy>(
    records: &mut Vec<TransactionMetadata>,
    values: impl IntoIterator<Item = T>,
    set: impl Fn(&mut TransactionMetadata, T),
) {
    let values = Vec::from_iter(values);
    for mut record in std::mem::take(records) {
        for value in &values {
            set(&mut record, *value);
            records.push(record);
        }
    }
}

/// Whether another record differs only in the names of its producer IDs, or in the width of a large gap between its epochs.
fn is_redundant(record: &TransactionMetadata) -> bool {
    match record.next {
        None => record.prev_producer_id == PRODUCER_IDS[2],
        Some(_) => request_epochs(record).next().is_none(),
    }
}

/// At each epoch, a record in each state that accepts requests. Those requests lead to the other states.
pub(super) fn at_every_epoch(
    level: TransactionVersion,
) -> impl Iterator<Item = TransactionMetadata> {
    use TransactionState::*;
    let records = (0..=i16::MAX).map(ProducerEpoch).flat_map(move |epoch| {
        let mut idle = TransactionMetadata {
            producer_epoch: epoch,
            client_version: level,
            ..TransactionMetadata::created(PRODUCER_IDS[0], false)
        };
        idle.last_producer_epoch = last_epochs(&idle).next().flatten();
        let ongoing = idle.with_partition(DATA, level, Ghost::NONE);
        let kept = TransactionMetadata {
            next: Some(Identity::new(PRODUCER_IDS[1], epoch)),
            ..ongoing
        };
        let [committed, aborted] =
            [CompleteCommit, CompleteAbort].map(|state| TransactionMetadata { state, ..idle });
        [idle, ongoing, kept, committed, aborted]
    });
    records.filter(move |record| is_valid(record, level))
}
