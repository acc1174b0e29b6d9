//! Production state that the model's state does not determine.

use super::{Broker, Client, Offsets, Production, Replica};
use fencepost::coordinator::{Ownership, TransactionMetadata};
use fencepost::partition::Partition;
use std::collections::BTreeSet;
use std::sync::Arc;

/// A description of each part in which two production states differ.
pub(crate) fn differing_parts(first: &Production, second: &Production) -> BTreeSet<&'static str> {
    let parts = [
        compare(&first.brokers, &second.brokers),
        compare(&first.replicas, &second.replicas),
        compare(first.offsets.as_slice(), second.offsets.as_slice()),
        compare(&first.clients, &second.clients),
    ];
    parts.into_iter().flatten().collect()
}

fn compare<T: Parts>(first: &[Arc<T>], second: &[Arc<T>]) -> Vec<&'static str> {
    let mut found = Vec::new();
    for (first, second) in first.iter().zip(second).filter(|(a, b)| a != b) {
        let known = first.compare(second);
        if known.iter().all(|(differs, _)| !differs) {
            found.push(T::OTHER);
        }
        found.extend(
            known
                .into_iter()
                .filter_map(|(differs, part)| differs.then_some(part)),
        );
    }
    found
}

/// A state machine with its driver.
trait Parts: PartialEq {
    /// Describes a difference that is in none of the known parts.
    const OTHER: &'static str;

    /// Whether each known part differs, with its description.
    fn compare(&self, other: &Self) -> Vec<(bool, &'static str)>;
}

impl Parts for Broker {
    const OTHER: &'static str = "other state of a transaction coordinator";

    fn compare(&self, other: &Self) -> Vec<(bool, &'static str)> {
        let pairs = transactions(self).zip(transactions(other));
        let parts = pairs.flat_map(|(a, b)| {
            [
                (
                    a.has_failed_epoch_fence != b.has_failed_epoch_fence,
                    "the failed-fence flag of a transaction that is already decided",
                ),
                (
                    a.partitions != b.partitions,
                    "partitions of a decided transaction whose marker is written",
                ),
            ]
        });
        parts.collect()
    }
}

/// The current metadata of each transactional ID, and the target of its pending transition.
fn transactions(broker: &Broker) -> impl Iterator<Item = &Arc<TransactionMetadata>> {
    let led = broker.core.partitions().values();
    let led = led.filter_map(|ownership| match ownership {
        Ownership::Led(partition) => Some(partition),
        Ownership::Loading(_) => None,
    });
    let slots = led.flat_map(|partition| partition.transactions().values());
    slots.flat_map(|slot| {
        let target = slot.pending().map_or(slot.current(), |pending| &pending.to);
        [slot.current(), target]
    })
}

const COMPACTED_BATCHES: &str = "what compaction has left of a data partition's batches";

impl Parts for Replica {
    const OTHER: &'static str = "other state of a data partition";

    fn compare(&self, other: &Self) -> Vec<(bool, &'static str)> {
        if let (Some(a), Some(b)) = (self.stored(), other.stored()) {
            return vec![
                (
                    a.aborted != b.aborted,
                    "the transaction index on a stopped partition's disk",
                ),
                (a.batches != b.batches, COMPACTED_BATCHES),
            ];
        }
        let (Ok(a), Ok(b)) = (self.core(), other.core()) else {
            return Vec::new();
        };
        let log = (a.log() != b.log(), COMPACTED_BATCHES);
        compare_partitions(a, b).into_iter().chain([log]).collect()
    }
}

impl Parts for Offsets {
    const OTHER: &'static str = "other state of the group coordinator";

    fn compare(&self, other: &Self) -> Vec<(bool, &'static str)> {
        let a = self.partition();
        let b = other.partition();
        let log = (
            a.log() != b.log(),
            "records that the model does not write: tombstones of expired offsets and generations of the group",
        );
        compare_partitions(a, b).into_iter().chain([log]).collect()
    }
}

fn compare_partitions(a: &Partition, b: &Partition) -> [(bool, &'static str); 3] {
    let mut producers = a.producers().iter().zip(b.producers().iter());
    let mut aborted = a.aborted().iter().zip(b.aborted().iter());
    [
        (
            a.verifications() != b.verifications(),
            "verification entries, whose guard numbers depend on the other pending verifications",
        ),
        (
            aborted.any(|(a, b)| a.last_stable_offset != b.last_stable_offset),
            "the last stable offset stored in a transaction index entry",
        ),
        (
            producers.any(|((_, a), (_, b))| a.batches != b.batches),
            "cached batches before the last, which the model drops on recovery from a snapshot",
        ),
    ]
}

impl Parts for Client {
    const OTHER: &'static str = "other state of a producer";

    fn compare(&self, other: &Self) -> Vec<(bool, &'static str)> {
        let (Some(a), Some(b)) = (self.transaction_manager(), other.transaction_manager()) else {
            return Vec::new();
        };
        vec![
            (a.last_error() != b.last_error(), "a producer's last error"),
            (
                a.batches() != b.batches(),
                "a producer's unacknowledged batches and their sequence numbers",
            ),
            (
                a.epoch_bump_required() != b.epoch_bump_required() || !a.queued().eq(b.queued()),
                "the epoch bump and the requests that a producer has yet to send",
            ),
        ]
    }
}
