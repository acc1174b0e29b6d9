//! Producer state at the log end, with an undo log back to the high watermark.
//!
//! Each append saves one producer's previous state until it is replicated, so its cost does not depend on the number of
//! producers.

use std::collections::VecDeque;
use std::sync::Arc;

use super::producer_state::{CompletedTxn, ProducerState, ProducerStates};
use crate::batch::{BatchError, RecordBatch};
use crate::types::{Offset, ProducerId};

/// The states, and what the appends above the high watermark have changed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ProducerHistory {
    latest: ProducerStates,
    changes: VecDeque<Change>,
}

/// The undo entry of one append.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Change {
    log_end: Offset,
    /// The producer as it was, where the batch has one.
    before: Option<(ProducerId, Option<Arc<ProducerState>>)>,
}

impl ProducerHistory {
    /// States that are known to be replicated.
    pub(super) fn new(replicated: ProducerStates) -> Self {
        Self {
            latest: replicated,
            changes: VecDeque::new(),
        }
    }

    /// The states at the log end.
    pub(super) fn latest(&self) -> &ProducerStates {
        &self.latest
    }

    /// The states at the high watermark.
    pub(super) fn replicated(&self) -> ProducerStates {
        let mut states = self.latest.clone();
        for change in self.changes.iter().rev() {
            change.clone().take_back(&mut states);
        }
        states
    }

    /// Applies a batch that is appended, as [`ProducerStates::apply`].
    pub(super) fn apply(
        &mut self,
        batch: &RecordBatch,
    ) -> Result<Option<CompletedTxn>, BatchError> {
        let before = batch.producer().map(|producer| {
            let id = producer.producer_id;
            (id, self.latest.shared(id))
        });
        let completed = self.latest.apply(batch)?;
        self.changes.push_back(Change {
            log_end: batch.next_offset(),
            before,
        });
        Ok(completed)
    }

    /// Appends up to the high watermark cannot be rolled back any more.
    pub(super) fn replicate(&mut self, high_watermark: Offset) {
        while let Some(first) = self.changes.front()
            && first.log_end <= high_watermark
        {
            self.changes.pop_front();
        }
    }

    /// Rolls back the appends that end after `log_end`, which is not below the high watermark.
    pub(super) fn truncate(&mut self, log_end: Offset) {
        while let Some(change) = self.changes.pop_back_if(|last| last.log_end > log_end) {
            change.take_back(&mut self.latest);
        }
    }

    /// Also expires the producers in the undo log, or a rollback would restore them. Versions with an open transaction
    /// stay, because its marker may still need them.
    pub(super) fn forget(&mut self, ids: &[ProducerId]) {
        for id in ids {
            if !self.latest.get(*id).is_some_and(is_open) {
                self.latest.remove(*id);
            }
        }
        for (id, state) in self.changes.iter_mut().flat_map(|it| &mut it.before) {
            if ids.contains(id) && !state.as_deref().is_some_and(is_open) {
                *state = None;
            }
        }
    }
}

impl Change {
    fn take_back(self, states: &mut ProducerStates) {
        if let Some((id, before)) = self.before {
            states.put_back(id, before);
        }
    }
}

fn is_open(state: &ProducerState) -> bool {
    state.current_txn_first_offset.is_some()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::batch::{BatchProducer, EndTxnMarker, NewBatch, NewRecord};
    use crate::types::{CoordinatorEpoch, ProducerEpoch, Sequence, Timestamp, TransactionResult};

    #[derive(Clone, Copy, Debug)]
    enum Step {
        Append { id: i64, epoch: i16, kind: Kind },
        Replicate(usize),
        Truncate(usize),
        Forget(i64),
    }

    #[derive(Clone, Copy, Debug)]
    enum Kind {
        OfNobody,
        Plain,
        Transactional,
        Marker,
    }

    fn step() -> impl Strategy<Value = Step> {
        let kind = prop_oneof![
            Just(Kind::OfNobody),
            Just(Kind::Plain),
            Just(Kind::Transactional),
            Just(Kind::Marker)
        ];
        prop_oneof![
            6 => (0..3_i64, 0..2_i16, kind)
                .prop_map(|(id, epoch, kind)| Step::Append { id, epoch, kind }),
            1 => (0..4_usize).prop_map(Step::Replicate),
            1 => (0..4_usize).prop_map(Step::Truncate),
            1 => (0..3_i64).prop_map(Step::Forget),
        ]
    }

    fn batch(at: i64, id: i64, epoch: i16, kind: Kind) -> RecordBatch {
        let timestamp = Timestamp::from_millis(at);
        let (id, epoch) = (ProducerId::new(id), ProducerEpoch::new(epoch));
        let batch = match kind {
            Kind::Marker => {
                let marker = EndTxnMarker {
                    result: TransactionResult::Commit,
                    coordinator_epoch: CoordinatorEpoch::new(0),
                };
                NewBatch::end_txn_marker(id, epoch, marker, timestamp)
            }
            Kind::OfNobody | Kind::Plain | Kind::Transactional => NewBatch {
                base_offset: Offset::ZERO,
                leader_epoch: None,
                producer: (!matches!(kind, Kind::OfNobody)).then_some(BatchProducer {
                    producer_id: id,
                    producer_epoch: epoch,
                    base_sequence: Some(Sequence::ZERO),
                }),
                is_transactional: matches!(kind, Kind::Transactional),
                is_control: false,
                records: vec![NewRecord::new(timestamp, None, None)],
            },
        };
        let placed = NewBatch {
            base_offset: Offset::new(at),
            ..batch
        };
        placed.write().unwrap()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(300))]

        /// Against a copy of everything for each log end.
        #[test]
        fn producer_state_is_restored_for_every_log_end_offset(steps in prop::collection::vec(step(), 1..40)) {
            let mut history = ProducerHistory::new(ProducerStates::default());
            let mut copies = vec![(Offset::ZERO, ProducerStates::default())];
            for step in steps {
                let end = copies.last().unwrap().0;
                match step {
                    Step::Append { id, epoch, kind } => {
                        let batch = batch(end.get(), id, epoch, kind);
                        let mut next = copies.last().unwrap().1.clone();
                        prop_assert_eq!(history.apply(&batch), next.apply(&batch));
                        copies.push((batch.next_offset(), next));
                    }
                    Step::Replicate(count) => {
                        copies.drain(..count.min(copies.len() - 1));
                        history.replicate(copies[0].0);
                    }
                    Step::Truncate(count) => {
                        copies.truncate(copies.len().saturating_sub(count).max(1));
                        history.truncate(copies.last().unwrap().0);
                    }
                    Step::Forget(id) => {
                        let id = ProducerId::new(id);
                        history.forget(&[id]);
                        for (_, states) in &mut copies {
                            if !states.get(id).is_some_and(is_open) {
                                states.remove(id);
                            }
                        }
                    }
                }
                prop_assert_eq!(history.latest(), &copies.last().unwrap().1);
                prop_assert_eq!(&history.replicated(), &copies[0].1);
            }
        }
    }
}
