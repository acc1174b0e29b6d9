//! Checks that a partition's log has no batch that the broker rejected every time. An application resends such records as new ones.

use std::collections::HashMap;

use fencepost_wire::ErrorCode;

use super::event::{Pair, Sent, Stored};

/// The non-retriable errors that a leader returns before it appends: MESSAGE_TOO_LARGE, INVALID_TOPIC_EXCEPTION,
/// RECORD_LIST_TOO_LARGE, INVALID_REQUIRED_ACKS, the three authorization failures, INVALID_TIMESTAMP,
/// UNSUPPORTED_FOR_MESSAGE_FORMAT, the sequence, epoch and transaction errors, UNSUPPORTED_COMPRESSION_TYPE and INVALID_RECORD.
const NOT_APPENDED: [i16; 18] = [
    10, 17, 18, 21, 29, 31, 53, 32, 43, 45, 47, 48, 49, 59, 90, 120, 76, 87,
];

/// The producer, the first sequence and the number of records. A client splits a batch that is too large.
type Key = (Pair, i32, i64);

/// The batches of one partition that were sent and not acknowledged.
#[derive(Debug, Default)]
pub(super) struct Attempts(HashMap<Key, Batch>);

#[derive(Debug, Default)]
struct Batch {
    in_flight: usize,
    /// No attempt was appended below this offset.
    floor: i64,
    may_be_written: bool,
    is_acknowledged: bool,
    error: i16,
    /// Where a Fetch has shown it.
    offset: Option<i64>,
}

impl Attempts {
    /// `floor` is the end of the acknowledged batches. A copy below it is from an earlier, acknowledged attempt.
    pub(super) fn sent(&mut self, batch: &Sent, floor: i64) {
        let entry = self.0.entry(key(batch)).or_insert_with(|| Batch {
            floor,
            ..Batch::default()
        });
        entry.in_flight += 1;
    }

    pub(super) fn acknowledged(&mut self, batch: &Sent) {
        if let Some(it) = self.0.get_mut(&key(batch)) {
            it.in_flight = it.in_flight.saturating_sub(1);
            (it.may_be_written, it.is_acknowledged) = (true, true);
            self.evict(batch);
        }
    }

    /// `error` is `None` if the response is lost.
    pub(super) fn failed(&mut self, batch: &Sent, error: Option<i16>) -> Result<(), String> {
        let Some(it) = self.0.get_mut(&key(batch)) else {
            return Ok(());
        };
        it.in_flight = it.in_flight.saturating_sub(1);
        match error {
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
        match self.0.get_mut(&key) {
            Some(it) if batch.offset >= it.floor => {
                it.offset = Some(batch.offset);
                it.check(key)
            }
            _ => Ok(()),
        }
    }

    fn evict(&mut self, batch: &Sent) {
        let is_done = |it: &Batch| it.is_acknowledged && it.in_flight == 0;
        if self.0.get(&key(batch)).is_some_and(is_done) {
            self.0.remove(&key(batch));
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
