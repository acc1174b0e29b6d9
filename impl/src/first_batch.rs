//! Keeps a producer's batch from overtaking an earlier one in a partition that has no state for that producer (KAFKA-14359).
//!
//! The state may have expired, so Kafka lets such a producer start at any sequence number. If its first batch is rejected and the second
//! is in flight, the second is written. librdkafka takes that acknowledgement for both, and never retries the first.
//!
//! A client retries a partition's batches in order. So when a batch arrives for the second time, every earlier batch is either written
//! or has reached the same node before it, whichever node or layer rejected it at first. A producer may therefore start at sequence 0, or
//! at the lowest sequence number that has reached this node, once that arrives again. N15 to N18 are the mutants in the model.
//!
//! The same holds for the first batch after an abort, if the client may reuse a written batch's sequence numbers (KAFKA-14397). The partition
//! then takes the second batch for the next one, although it has not seen the first.

use std::collections::BTreeMap;

use crate::batch::BatchProducer;
use crate::types::{ProducerEpoch, ProducerId, Sequence, Timestamp, TopicPartition};

/// The most memory for all entries together.
const MAX_BYTES: usize = 16 << 20;
/// An estimate for one entry, without its topic's name.
const ENTRY_BYTES: usize = 100;
/// How long a batch that is not retried holds back later ones. Its client has given it up by then, or has written it on another node.
pub const MAX_IDLE_MS: i64 = 30_000;

/// Whether a batch may be its producer's first in a partition, or its first after an abort.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[must_use]
pub enum Start {
    /// No earlier batch is missing.
    Allowed,
    /// The partition returns a retriable error if it has no state for the producer.
    Deferred,
    /// It returns one unless an earlier batch has opened the producer's transaction meanwhile.
    DeferredAfterAbort,
}

type Key = (ProducerId, ProducerEpoch, TopicPartition);

/// The lowest sequence number that has reached one node, for each producer in each partition that does not know it. Losing an entry is
/// safe, and costs one more retry, so nothing is stored or replicated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct FirstBatches {
    lowest: BTreeMap<Key, (Sequence, Timestamp)>,
    bytes: usize,
}

impl FirstBatches {
    /// Notes a batch whose partition has no state for its producer. Call it for every such batch, including one that is then rejected.
    pub fn note(&mut self, at: &TopicPartition, producer: BatchProducer, now: Timestamp) -> Start {
        let Some(sequence) = producer.base_sequence else {
            return Start::Deferred;
        };
        if self.bytes > MAX_BYTES {
            *self = Self::default();
        }
        let key = key(at, producer);
        let lowest = self.lowest.get(&key).map(|(lowest, _)| *lowest);
        if lowest.is_some_and(|lowest| lowest.precedes(sequence)) {
            return Start::Deferred;
        }
        if self.lowest.insert(key, (sequence, now)).is_none() {
            self.bytes += size(at);
        }
        if sequence == Sequence::ZERO || lowest == Some(sequence) {
            Start::Allowed
        } else {
            Start::Deferred
        }
    }

    /// Notes a batch that follows an aborted batch of its producer in that partition. Call it even if the batch is then rejected.
    pub fn note_after_abort(
        &mut self,
        at: &TopicPartition,
        producer: BatchProducer,
        now: Timestamp,
    ) -> Start {
        match self.note(at, producer, now) {
            Start::Allowed => Start::Allowed,
            Start::Deferred | Start::DeferredAfterAbort => Start::DeferredAfterAbort,
        }
    }

    /// Notes that a partition has appended a batch, and so checks the producer's sequence numbers itself.
    pub fn appended(&mut self, at: &TopicPartition, producer: BatchProducer) {
        if !self.lowest.is_empty() && self.lowest.remove(&key(at, producer)).is_some() {
            self.bytes -= size(at);
        }
    }

    /// Removes the batches that have not been retried for [`MAX_IDLE_MS`].
    pub fn expire(&mut self, now: Timestamp) {
        self.lowest.retain(|(.., at), (_, time)| {
            let is_recent = now.millis_since(*time) <= MAX_IDLE_MS;
            if !is_recent {
                self.bytes -= size(at);
            }
            is_recent
        });
    }
}

fn key(at: &TopicPartition, producer: BatchProducer) -> Key {
    (producer.producer_id, producer.producer_epoch, at.clone())
}

fn size(at: &TopicPartition) -> usize {
    ENTRY_BYTES + at.topic.as_str().len()
}

/// Lockstep compares the rule with the model's. These test what the model lacks: the wrap-around and the limits.
#[cfg(test)]
mod tests {
    use super::*;

    fn note(batches: &mut FirstBatches, id: i64, sequence: i32, now_ms: i64) -> Start {
        let producer = BatchProducer {
            producer_id: ProducerId::new(id),
            producer_epoch: ProducerEpoch::ZERO,
            base_sequence: Some(Sequence::new(sequence)),
        };
        batches.note(
            &TopicPartition::new("t", 0),
            producer,
            Timestamp::from_millis(now_ms),
        )
    }

    #[test]
    fn sequence_0_does_not_overtake_the_batch_before_the_wrap_around() {
        let batches = &mut FirstBatches::default();
        assert_eq!(note(batches, 1, i32::MAX, 0), Start::Deferred);
        assert_eq!(note(batches, 1, 0, 0), Start::Deferred);
        assert_eq!(note(batches, 1, i32::MAX, 0), Start::Allowed);
    }

    #[test]
    fn a_batch_that_is_not_retried_holds_back_later_ones_until_it_expires() {
        let batches = &mut FirstBatches::default();
        assert_eq!(note(batches, 1, 0, 0), Start::Allowed);
        batches.expire(Timestamp::from_millis(MAX_IDLE_MS));
        for _ in 0..2 {
            assert_eq!(note(batches, 1, 1, MAX_IDLE_MS), Start::Deferred);
        }
        batches.expire(Timestamp::from_millis(MAX_IDLE_MS + 1));
        assert_eq!(*batches, FirstBatches::default());
        assert_eq!(note(batches, 1, 1, MAX_IDLE_MS + 1), Start::Deferred);
        assert_eq!(note(batches, 1, 1, MAX_IDLE_MS + 1), Start::Allowed);
    }

    #[test]
    fn a_full_table_shrinks_without_admitting_a_second_batch() {
        let batches = &mut FirstBatches::default();
        let capacity = MAX_BYTES / ENTRY_BYTES;
        for id in 0..=capacity as i64 {
            assert_eq!(note(batches, id, 0, 0), Start::Allowed);
        }
        assert!(batches.lowest.len() < capacity);
        assert_eq!(note(batches, 0, 1, 0), Start::Deferred);
    }
}
