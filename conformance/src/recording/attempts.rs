//! Checks that a partition's log has no batch that the broker rejected every time. An application resends such records as new ones.
//! Conversely, a batch that the broker calls a duplicate must have an earlier copy, because the application will not resend it.

use std::collections::HashMap;

use fencepost_client::ErrorCode;

use super::event::{Pair, Sent, Stored};

/// The non-retriable errors that a leader returns before it appends: MESSAGE_TOO_LARGE, INVALID_TOPIC_EXCEPTION,
/// RECORD_LIST_TOO_LARGE, INVALID_REQUIRED_ACKS, the three authorization failures, INVALID_TIMESTAMP,
/// UNSUPPORTED_FOR_MESSAGE_FORMAT, the sequence, epoch and transaction errors, UNSUPPORTED_COMPRESSION_TYPE and INVALID_RECORD.
const NOT_APPENDED: [i16; 18] = [
    10, 17, 18, 21, 29, 31, 53, 32, 43, 45, 47, 48, 49, 59, 90, 120, 76, 87,
];

/// Means that the batch is in the log already. Clients treat it as success.
pub(super) const DUPLICATE_SEQUENCE_NUMBER: i16 = 46;

/// The producer, the first sequence and the number of records. A client splits a batch that is too large.
type Key = (Pair, i32, i64);

/// The batches of one partition that were sent and not acknowledged.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    batches: HashMap<Key, Batch>,
    /// The sequence after the highest that each producer has sent.
    next_sequences: HashMap<Pair, i64>,
}

#[derive(Debug, Default)]
struct Batch {
    in_flight: usize,
    /// No attempt was appended below this offset.
    floor: i64,
    /// No other batch had its sequences before it.
    is_new: bool,
    may_be_written: bool,
    is_acknowledged: bool,
    error: i16,
    /// Where a Fetch has shown it.
    offset: Option<i64>,
}

impl Attempts {
    /// `floor` is the end of the acknowledged batches. A copy below it is from an earlier, acknowledged attempt.
    pub(super) fn sent(&mut self, batch: &Sent, floor: i64) {
        let next = self.next_sequences.entry(batch.producer).or_default();
        let is_new = i64::from(batch.sequence) >= *next;
        *next = (*next).max(i64::from(batch.sequence) + i64::from(batch.count));
        let entry = self.batches.entry(key(batch)).or_insert_with(|| Batch {
            floor,
            is_new,
            ..Batch::default()
        });
        entry.in_flight += 1;
    }

    pub(super) fn acknowledged(&mut self, batch: &Sent) {
        if let Some(it) = self.batches.get_mut(&key(batch)) {
            it.in_flight = it.in_flight.saturating_sub(1);
            (it.may_be_written, it.is_acknowledged) = (true, true);
            self.evict(batch);
        }
    }

    /// `error` is `None` if the response is lost.
    pub(super) fn failed(&mut self, batch: &Sent, error: Option<i16>) -> Result<(), String> {
        let Some(it) = self.batches.get_mut(&key(batch)) else {
            return Ok(());
        };
        it.in_flight = it.in_flight.saturating_sub(1);
        match error {
            Some(DUPLICATE_SEQUENCE_NUMBER)
                if it.is_new && it.in_flight == 0 && !it.may_be_written =>
            {
                let ((producer, epoch), sequence) = (batch.producer, batch.sequence);
                return Err(format!(
                    "the batch of ({producer},{epoch}) with sequence {sequence} got DUPLICATE_SEQUENCE_NUMBER, which clients \
                     treat as success, but no copy of it can be in the log"
                ));
            }
            Some(error) if NOT_APPENDED.contains(&error) => it.error = error,
            _ => it.may_be_written = true,
        }
        it.check(key(batch))?;
        self.evict(batch);
        Ok(())
    }

    pub(super) fn fetched(&mut self, batch: &Stored) -> Result<(), String> {
        let count = batch.last.saturating_sub(batch.offset).saturating_add(1);
        let key = (batch.producer, batch.sequence, count);
        match self.batches.get_mut(&key) {
            Some(it) if batch.offset >= it.floor => {
                it.offset = Some(batch.offset);
                it.check(key)
            }
            _ => Ok(()),
        }
    }

    fn evict(&mut self, batch: &Sent) {
        let is_done = |it: &Batch| it.is_acknowledged && it.in_flight == 0;
        if self.batches.get(&key(batch)).is_some_and(is_done) {
            self.batches.remove(&key(batch));
        }
    }
}

impl Batch {
    fn check(&self, ((producer, epoch), sequence, _): Key) -> Result<(), String> {
        match self.offset {
            Some(offset) if self.in_flight == 0 && !self.may_be_written => Err(format!(
                "the batch of ({producer},{epoch}) with sequence {sequence} was rejected with {}, but the log has it at offset {offset}",
                ErrorCode(self.error)
            )),
            _ => Ok(()),
        }
    }
}

fn key(batch: &Sent) -> Key {
    (batch.producer, batch.sequence, batch.count.into())
}
