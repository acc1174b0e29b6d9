//! The timestamps and deadlines that a transaction coordinator must have under a running clock.
//!
//! They follow from the times of the inputs alone, by the rules of Kafka's `TransactionMetadata`.

use super::Difference;
use super::running_clock::RunningClock;
use crate::map::{Clock, Topics, read_log_record};
use fencepost::coordinator::LogRecord;
use fencepost::records::transaction_log::{TransactionLogValue, TransactionLogValueVersion};
use fencepost::types::{Timestamp, TransactionVersion};
use fencepost_spec::actors::coordinator::{TransactionLog, TransactionMetadata, TransactionState};
use fencepost_spec::types::TransactionalId;
use std::collections::BTreeMap;

/// The fields of a transaction log record that the model lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Times {
    is_ongoing: bool,
    timeout_ms: i32,
    start: Option<Timestamp>,
    last_update: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Slot {
    current: Times,
    /// When the coordinator learned that `current` is durable.
    durable_since: Timestamp,
    /// The append in flight, unless it is a tombstone.
    pending: Option<Times>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Timeline {
    pub(super) clock: RunningClock,
    slots: BTreeMap<TransactionalId, Slot>,
    /// The `transaction.timeout.ms` of the InitProducerId that is being handled.
    pub(super) requested_ms: Option<i32>,
}

impl Timeline {
    /// For a coordinator that has loaded this log with the times of [`Clock`].
    pub(super) fn new(log: &TransactionLog) -> Self {
        let fixed = Clock::default();
        let slot = |value: TransactionMetadata| {
            let current = Times {
                is_ongoing: value.state == TransactionState::Ongoing,
                timeout_ms: Clock::TRANSACTION_TIMEOUT_MS,
                start: fixed.start(&value),
                last_update: fixed.last_update(&value),
            };
            Slot::settled(current, fixed.late())
        };
        let values = (0..).map(TransactionalId).zip(&log.committed);
        Self {
            clock: RunningClock::start(),
            requested_ms: None,
            slots: values
                .filter_map(|(id, it)| Some((id, slot((*it)?))))
                .collect(),
        }
    }

    /// Chooses the `transaction.timeout.ms` of an InitProducerId. The running producer of `bumped` repeats the one that it has set.
    pub(super) fn request_timeout_ms(&mut self, bumped: Option<TransactionalId>) -> i32 {
        let stored = bumped.and_then(|id| Some(self.slots.get(&id)?.current.timeout_ms));
        // That of a two-phase transaction is out of range.
        let stored = stored.filter(|timeout| *timeout < i32::MAX);
        let timeout_ms = stored.unwrap_or_else(|| self.random_timeout_ms());
        *self.requested_ms.insert(timeout_ms)
    }

    fn random_timeout_ms(&self) -> i32 {
        1 + self.clock.jitter(600_000) as i32
    }

    /// The coordinator has dropped its state.
    pub(super) fn clear(&mut self) {
        self.slots.clear();
    }

    /// Gives a record that the coordinator is about to load the times of an earlier leader.
    pub(super) fn load(
        &mut self,
        id: TransactionalId,
        value: &TransactionMetadata,
        record: LogRecord,
    ) -> Result<LogRecord, Difference> {
        let now = self.clock.now();
        let jitter = self.clock.jitter(1_000);
        let current = Times {
            is_ongoing: value.state == TransactionState::Ongoing,
            timeout_ms: self.random_timeout_ms(),
            start: (value.state != TransactionState::Empty)
                .then(|| now.plus_millis(-7_000 - jitter)),
            last_update: now.plus_millis(-3_000 - jitter),
        };
        self.slots.insert(id, Slot::settled(current, now));
        current.write(value, record)
    }

    /// For a coordinator that loads these records after a crash.
    pub(super) fn recovered(&self, topics: Topics, log: &[LogRecord]) -> Result<Self, Difference> {
        let mut slots = BTreeMap::new();
        for record in log {
            let (id, Some(model)) = read_log_record(topics, record)? else {
                continue;
            };
            let value = decode(record)?;
            let current = Times {
                is_ongoing: model.state == TransactionState::Ongoing,
                timeout_ms: value.transaction_timeout_ms,
                start: value.start_timestamp,
                last_update: value.last_update_timestamp,
            };
            slots.insert(id, Slot::settled(current, self.clock.now()));
        }
        Ok(Self { slots, ..*self })
    }

    /// The coordinator appends this value now. Returns `record` with the times that it must have.
    pub(super) fn append(
        &mut self,
        (id, value): (TransactionalId, Option<&TransactionMetadata>),
        is_init_producer_id: bool,
        record: LogRecord,
    ) -> Result<LogRecord, Difference> {
        use TransactionState::*;
        let now = self.clock.now();
        let requested_ms = self
            .requested_ms
            .unwrap_or_else(|| self.random_timeout_ms());
        let unknown = Times {
            is_ongoing: false,
            timeout_ms: requested_ms,
            start: None,
            last_update: now,
        };
        let slot = self.slots.entry(id).or_insert(Slot::settled(unknown, now));
        slot.pending = None;
        let (Some(value), current) = (value, slot.current) else {
            return Ok(record);
        };
        let (start, last_update) = match value.state {
            Empty => (None, now),
            Ongoing | PrepareCommit | PrepareAbort if current.is_ongoing => (current.start, now),
            Ongoing | PrepareCommit | PrepareAbort => (Some(now), now),
            // The completion is prepared before the markers are sent.
            CompleteCommit | CompleteAbort => (current.start, slot.durable_since),
        };
        let timeout_ms = match is_init_producer_id {
            true => requested_ms,
            false => current.timeout_ms,
        };
        let times = slot.pending.insert(Times {
            is_ongoing: value.state == Ongoing,
            timeout_ms,
            start,
            last_update,
        });
        times.write(value, record)
    }

    /// The append in flight has succeeded.
    pub(super) fn commit(&mut self, id: TransactionalId) {
        let durable_since = self.clock.now();
        if let Some(current) = self.slots.remove(&id).and_then(|slot| slot.pending) {
            self.slots.insert(id, Slot::settled(current, durable_since));
        }
    }

    /// The first time at which its transaction has timed out. Kafka compares strictly.
    pub(super) fn timeout(&self, id: TransactionalId) -> Option<Timestamp> {
        let times = self.slots.get(&id)?.current;
        Some(times.start?.plus_millis(i64::from(times.timeout_ms) + 1))
    }

    /// The first time at which it has expired.
    pub(super) fn expiry(&self, id: TransactionalId) -> Option<Timestamp> {
        let times = self.slots.get(&id)?.current;
        Some(times.last_update.plus_millis(Clock::ID_EXPIRATION_MS))
    }
}

impl Slot {
    fn settled(current: Times, durable_since: Timestamp) -> Self {
        Self {
            current,
            durable_since,
            pending: None,
        }
    }
}

impl Times {
    fn write(
        self,
        model: &TransactionMetadata,
        record: LogRecord,
    ) -> Result<LogRecord, Difference> {
        let mut value = decode(&record)?;
        value.start_timestamp = self.start;
        value.last_update_timestamp = self.last_update;
        if !model.two_phase {
            value.transaction_timeout_ms = self.timeout_ms;
        }
        let last_epoch = model
            .last_producer_epoch
            .map(crate::map::producer_epoch)
            .transpose()?;
        let version = TransactionLogValueVersion::of(TransactionVersion::V1);
        let value = value.encode_with_last_epoch(version, last_epoch);
        Ok(LogRecord {
            value: Some(value.map_err(|error| Difference::effect("log value", error))?),
            ..record
        })
    }
}

fn decode(record: &LogRecord) -> Result<TransactionLogValue, Difference> {
    let value = TransactionLogValue::decode(record.value.as_deref().unwrap_or_default());
    value.map_err(|error| Difference::effect("log value", error))
}
