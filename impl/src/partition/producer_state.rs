//! Per-producer state of a partition: the epoch, the last five batches and the open transaction.

use std::sync::Arc;

use im::OrdMap;

use crate::batch::{BatchError, ControlRecord, EndTxnMarker, RecordBatch};
use crate::types::{
    CoordinatorEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TransactionResult,
};

/// The number of batches retained for deduplication, which is the client's in-flight limit.
pub const WINDOW: usize = 5;

/// One retained batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BatchMetadata {
    /// The sequence of its last record.
    pub last_sequence: Sequence,
    /// The offset of its last record.
    pub last_offset: Offset,
    /// Offsets from its first record to its last one.
    pub offset_delta: i32,
    /// Its latest record timestamp.
    pub timestamp: Timestamp,
}

impl BatchMetadata {
    /// The sequence of its first record.
    #[must_use]
    pub fn first_sequence(&self) -> Sequence {
        Sequence::new(self.last_sequence.get().wrapping_sub(self.offset_delta) & i32::MAX)
    }

    /// The offset of its first record.
    #[must_use]
    pub fn first_offset(&self) -> Offset {
        Offset::new((self.last_offset.get() - i64::from(self.offset_delta)).max(0))
    }
}

/// A partition's state for one producer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ProducerState {
    /// The epoch of its last batch or marker.
    pub epoch: ProducerEpoch,
    /// The coordinator epoch of its last marker.
    pub coordinator_epoch: Option<CoordinatorEpoch>,
    /// The timestamp of its last batch or marker.
    pub last_timestamp: Timestamp,
    /// Where its open transaction begins.
    pub current_txn_first_offset: Option<Offset>,
    /// Its last batches at this epoch, oldest first, at most [`WINDOW`].
    pub batches: Vec<BatchMetadata>,
}

impl ProducerState {
    fn new(epoch: ProducerEpoch, last_timestamp: Timestamp) -> Self {
        Self {
            epoch,
            coordinator_epoch: None,
            last_timestamp,
            current_txn_first_offset: None,
            batches: Vec::new(),
        }
    }

    /// The sequence of the last retained record.
    #[must_use]
    pub fn last_sequence(&self) -> Option<Sequence> {
        self.batches.last().map(|batch| batch.last_sequence)
    }

    /// The retained batch with exactly these sequences at this epoch.
    #[must_use]
    pub fn duplicate_of(
        &self,
        epoch: ProducerEpoch,
        first: Sequence,
        last: Sequence,
    ) -> Option<&BatchMetadata> {
        self.batches.iter().find(|batch| {
            self.epoch == epoch && batch.first_sequence() == first && batch.last_sequence == last
        })
    }

    /// Whether this sequence number was used before the open transaction began, or at all if none is open.
    ///
    /// It is false once the open transaction has displaced every earlier batch, and no such sequence can then match a duplicate.
    pub(super) fn is_of_ended_transaction(&self, epoch: ProducerEpoch, sequence: Sequence) -> bool {
        let open = self.current_txn_first_offset;
        let has_ended = |batch: &&BatchMetadata| open.is_none_or(|first| batch.last_offset < first);
        let covers = |last: Sequence| sequence == last || sequence.precedes(last);
        // The last ended batch is not enough: a replay also restores the batches from before the producer's state expired, and
        // its sequence numbers may have started again since.
        let mut ended = self.batches.iter().filter(has_ended);
        self.epoch == epoch && ended.any(|batch| covers(batch.last_sequence))
    }

    fn set_epoch(&mut self, epoch: ProducerEpoch) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batches.clear();
        }
    }

    /// Prepends earlier batches of the same epoch.
    pub(super) fn remember_before(&mut self, earlier: &Self) {
        if self.epoch == earlier.epoch {
            let later = std::mem::replace(&mut self.batches, earlier.batches.clone());
            later.into_iter().for_each(|batch| self.remember(batch));
        }
    }

    fn remember(&mut self, batch: BatchMetadata) {
        if self.batches.len() == WINDOW {
            self.batches.remove(0);
        }
        self.batches.push(batch);
    }
}

/// A transaction that a marker has ended in this partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CompletedTxn {
    /// The producer ID.
    pub producer_id: ProducerId,
    /// Its first offset.
    pub first_offset: Offset,
    /// The marker's offset.
    pub last_offset: Offset,
    /// Commit or abort.
    pub result: TransactionResult,
}

/// The state of all producers as of some log offset. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ProducerStates {
    states: OrdMap<ProducerId, Arc<ProducerState>>,
    /// First offset of each open transaction: the smallest bounds the last stable offset.
    ongoing: OrdMap<Offset, ProducerId>,
}

impl ProducerStates {
    /// The state of one producer.
    #[must_use]
    pub fn get(&self, producer_id: ProducerId) -> Option<&ProducerState> {
        self.states.get(&producer_id).map(Arc::as_ref)
    }

    /// A shared reference to the state, for rollback.
    pub(super) fn shared(&self, producer_id: ProducerId) -> Option<Arc<ProducerState>> {
        self.states.get(&producer_id).cloned()
    }

    /// Restores a producer's state.
    pub(super) fn put_back(&mut self, id: ProducerId, state: Option<Arc<ProducerState>>) {
        if let Some(first) = self.get(id).and_then(|now| now.current_txn_first_offset) {
            self.ongoing.remove(&first);
        }
        let Some(state) = state else {
            return self.remove(id);
        };
        if let Some(first) = state.current_txn_first_offset {
            self.ongoing.insert(first, id);
        }
        self.states.insert(id, state);
    }

    /// Every producer, by ID.
    pub fn iter(&self) -> impl Iterator<Item = (ProducerId, &ProducerState)> {
        self.states.iter().map(|(id, state)| (*id, state.as_ref()))
    }

    /// The open transactions, by first offset.
    pub fn ongoing(&self) -> impl Iterator<Item = (Offset, ProducerId)> {
        self.ongoing.iter().map(|(first, id)| (*first, *id))
    }

    /// Whether the producer has a transaction open at exactly this epoch (KAFKA-18575: an older epoch's open
    /// transaction is not this one's).
    #[must_use]
    pub fn has_ongoing(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> bool {
        self.get(producer_id)
            .filter(|state| state.epoch == epoch)
            .is_some_and(|state| state.current_txn_first_offset.is_some())
    }

    /// Applies one batch without validation, which is the leader's job. Returns the transaction that it completed.
    ///
    /// # Errors
    /// A control batch whose record is malformed.
    pub fn apply(&mut self, batch: &RecordBatch) -> Result<Option<CompletedTxn>, BatchError> {
        let Some(producer) = batch.producer() else {
            return Ok(None);
        };
        if !batch.header().is_control {
            self.apply_data(batch, producer.producer_id, producer.producer_epoch);
            return Ok(None);
        }
        Ok(match batch.control_record()? {
            Some(ControlRecord::EndTxn(marker)) => {
                self.apply_marker(batch, producer.producer_id, producer.producer_epoch, marker)
            }
            Some(ControlRecord::Other(_)) | None => None,
        })
    }

    fn apply_data(&mut self, batch: &RecordBatch, id: ProducerId, epoch: ProducerEpoch) {
        let timestamp = batch.header().max_timestamp;
        let mut state = self
            .get(id)
            .cloned()
            .unwrap_or_else(|| ProducerState::new(epoch, timestamp));
        state.set_epoch(epoch);
        state.last_timestamp = timestamp;
        if let Some(last_sequence) = batch.last_sequence() {
            state.remember(BatchMetadata {
                last_sequence,
                last_offset: batch.last_offset(),
                offset_delta: batch.header().last_offset_delta,
                timestamp,
            });
        }
        if batch.header().is_transactional && state.current_txn_first_offset.is_none() {
            state.current_txn_first_offset = Some(batch.base_offset());
            self.ongoing.insert(batch.base_offset(), id);
        }
        self.states.insert(id, Arc::new(state));
    }

    fn apply_marker(
        &mut self,
        batch: &RecordBatch,
        id: ProducerId,
        epoch: ProducerEpoch,
        marker: EndTxnMarker,
    ) -> Option<CompletedTxn> {
        let timestamp = batch.header().max_timestamp;
        let mut state = self
            .get(id)
            .cloned()
            .unwrap_or_else(|| ProducerState::new(epoch, timestamp));
        // The epoch advances even without an open transaction, which fences a late TV2 Produce.
        state.set_epoch(epoch);
        // An operator's epoch counts as none, which is how a snapshot restores it.
        state.coordinator_epoch = CoordinatorEpoch::from_wire(marker.coordinator_epoch.get());
        // KAFKA-9144: the marker's time counts for expiry.
        state.last_timestamp = timestamp;
        let first_offset = state.current_txn_first_offset.take();
        self.states.insert(id, Arc::new(state));
        let first_offset = first_offset?;
        self.ongoing.remove(&first_offset);
        Some(CompletedTxn {
            producer_id: id,
            first_offset,
            last_offset: batch.last_offset(),
            result: marker.result,
        })
    }

    /// Restores a producer from a snapshot.
    pub(super) fn restore(&mut self, id: ProducerId, state: ProducerState) {
        self.put_back(id, Some(Arc::new(state)));
    }

    /// Expires the selected producers, except those with an open transaction.
    pub fn expire_if(&mut self, is_expired: impl Fn(&ProducerState) -> bool) {
        let expired: Vec<ProducerId> = self
            .iter()
            .filter(|(_, state)| state.current_txn_first_offset.is_none() && is_expired(state))
            .map(|(id, _)| id)
            .collect();
        expired.into_iter().for_each(|id| self.remove(id));
    }

    /// Drops a producer without an open transaction.
    pub(super) fn remove(&mut self, id: ProducerId) {
        self.states.remove(&id);
    }
}
