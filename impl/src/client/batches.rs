//! One partition's incomplete batches, with their sequence numbers and retries.

use super::request::BatchId;
use crate::types::{ProducerIdAndEpoch, Sequence};

/// The in-flight limit per partition, which equals the broker's deduplication window.
pub const MAX_IN_FLIGHT: usize = 5;

/// The producer ID, epoch and sequence assigned to a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Numbered {
    /// The producer ID and epoch.
    pub producer: ProducerIdAndEpoch,
    /// The sequence of the first record.
    pub base_sequence: Sequence,
    /// Whether it awaits a response.
    pub in_flight: bool,
}

/// An incomplete batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Batch {
    /// The batch ID.
    pub id: BatchId,
    /// The record count; at least 1.
    pub count: i32,
    /// Assigned at the first send, and unchanged by retries.
    pub number: Option<Numbered>,
}

/// The batches of one partition, in the order of their sequences.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Batches {
    queue: Vec<Batch>,
    /// The sequence of the next new batch.
    next_sequence: Option<Sequence>,
    /// The sequence of the last record that was acknowledged at this epoch.
    last_acked: Option<Sequence>,
    /// Whether a sent batch has failed, leaving a sequence gap before all later ones.
    has_gap: bool,
}

impl Batches {
    /// The incomplete batches.
    #[must_use]
    pub fn queue(&self) -> &[Batch] {
        &self.queue
    }

    /// The sequence of the next new batch.
    #[must_use]
    pub fn next_sequence(&self) -> Sequence {
        self.next_sequence.unwrap_or(Sequence::ZERO)
    }

    pub(super) fn push(&mut self, id: BatchId, count: i32) {
        self.queue.push(Batch {
            id,
            count,
            number: None,
        });
    }

    /// The next batch to send, with its sequence. Retries go one at a time and in order, and block later batches.
    pub(super) fn next_to_send(&mut self, producer: ProducerIdAndEpoch) -> Option<Batch> {
        let next_sequence = self.next_sequence();
        let in_flight = |batch: &Batch| batch.number.is_some_and(|number| number.in_flight);
        let sent = self.queue.iter().filter(|batch| in_flight(batch)).count();
        let (at, batch) = self
            .queue
            .iter_mut()
            .enumerate()
            .find(|(_, batch)| !in_flight(batch))?;
        match &mut batch.number {
            Some(number) => {
                if at > 0 {
                    return None;
                }
                number.in_flight = true;
            }
            None => {
                if sent >= MAX_IN_FLIGHT {
                    return None;
                }
                batch.number = Some(Numbered {
                    producer,
                    base_sequence: next_sequence,
                    in_flight: true,
                });
                self.next_sequence = Some(next_sequence.plus(batch.count));
            }
        }
        Some(*batch)
    }

    /// Whether this batch is in flight.
    pub(super) fn is_in_flight(&self, id: BatchId) -> bool {
        let found = self.queue.iter().find(|batch| batch.id == id);
        found.is_some_and(|batch| batch.number.is_some_and(|number| number.in_flight))
    }

    /// Whether a batch that was sent is waiting to be sent again.
    pub(super) fn has_retry(&self) -> bool {
        let mut numbers = self.queue.iter().filter_map(|batch| batch.number);
        numbers.any(|number| !number.in_flight)
    }

    /// Whether the broker rejects this batch only because an earlier one is missing.
    pub(super) fn waits_for_earlier(&self, id: BatchId) -> bool {
        let expected = self.last_acked.map_or(Sequence::ZERO, |last| last.plus(1));
        let found = self.queue.iter().find(|batch| batch.id == id);
        let number = found.and_then(|batch| batch.number);
        !self.has_gap && number.is_some_and(|number| number.base_sequence != expected)
    }

    pub(super) fn acknowledge(&mut self, id: BatchId) {
        if let Some(Batch {
            number: Some(number),
            count,
            ..
        }) = self.remove(id)
        {
            let last = number.base_sequence.plus(count - 1);
            // A batch whose first response was lost is acknowledged after those behind it.
            if self
                .last_acked
                .is_none_or(|known| self.behind(last) < self.behind(known))
            {
                self.last_acked = Some(last);
            }
        }
    }

    /// How many sequences lie between this one and the next new one; sequences wrap.
    fn behind(&self, sequence: Sequence) -> i32 {
        self.next_sequence().get().wrapping_sub(sequence.get()) & i32::MAX
    }

    pub(super) fn retry(&mut self, id: BatchId) {
        let found = self.queue.iter_mut().find(|batch| batch.id == id);
        if let Some(number) = found.and_then(|batch| batch.number.as_mut()) {
            number.in_flight = false;
        }
    }

    /// Replaces an oversized batch with parts that have the same records and sequences.
    pub(super) fn split(&mut self, id: BatchId, parts: &[(BatchId, i32)]) -> bool {
        let Some(at) = self.queue.iter().position(|batch| batch.id == id) else {
            return false;
        };
        let whole = self.queue[at];
        let counts = parts.iter().map(|(_, count)| i64::from(*count));
        let fits = parts.len() > 1 && parts.iter().all(|(_, count)| *count > 0);
        if !fits || counts.sum::<i64>() != i64::from(whole.count) {
            return false;
        }
        let mut number = whole.number.map(|number| Numbered {
            in_flight: false,
            ..number
        });
        let parts = parts.iter().map(|(id, count)| {
            let part = Batch {
                id: *id,
                count: *count,
                number,
            };
            if let Some(number) = &mut number {
                number.base_sequence = number.base_sequence.plus(*count);
            }
            part
        });
        self.queue.splice(at..=at, parts);
        true
    }

    /// Removes a failed or expired batch.
    pub(super) fn give_up(&mut self, id: BatchId) {
        let given_up = self.remove(id);
        self.has_gap |= given_up.is_some_and(|batch| batch.number.is_some());
    }

    pub(super) fn remove(&mut self, id: BatchId) -> Option<Batch> {
        let at = self.queue.iter().position(|batch| batch.id == id)?;
        Some(self.queue.remove(at))
    }

    /// Takes out the batches that were never sent.
    pub(super) fn take_unsent(&mut self) -> Vec<Batch> {
        let (unsent, rest) = std::mem::take(&mut self.queue)
            .into_iter()
            .partition(|batch| batch.number.is_none());
        self.queue = rest;
        unsent
    }

    /// Takes out every batch.
    pub(super) fn take_all(&mut self) -> Vec<Batch> {
        std::mem::take(&mut self.queue)
    }

    /// Treats every batch as unsent, so that it gets a new sequence.
    pub(super) fn renumber(&mut self) {
        self.queue.iter_mut().for_each(|batch| batch.number = None);
    }

    /// Restarts the sequences for a new epoch.
    pub(super) fn restart(&mut self) {
        self.last_acked = None;
        self.rewind();
    }

    /// Resumes after the last acknowledged sequence, for a producer that keeps its epoch after a rejected batch.
    pub(super) fn rewind(&mut self) {
        self.next_sequence = self.last_acked.map(|last| last.plus(1));
        self.has_gap = false;
    }
}
