//! One producer's epochs, sequences and open transactions in a log.

use std::collections::VecDeque;

use fencepost::types::{Offset, ProducerEpoch, Sequence, TransactionResult};

use super::finding::{Decision, Finding, Flaw, Written};

/// A producer's in-flight limit, and so the window in which duplicates can occur.
const MAX_IN_FLIGHT: usize = 5;

#[derive(Clone, Debug)]
pub(super) struct Producer {
    epoch: ProducerEpoch,
    /// Transactions without a marker, in log order. A correct log has at most one.
    open: Vec<Written>,
    /// The sequence ranges and offsets of its last batches at this epoch.
    last: VecDeque<([Sequence; 2], Offset)>,
    /// `None` if the epoch began before the audited part of the log.
    next_sequence: Option<Sequence>,
    /// The log's count of missing offsets at its last data batch. Each further one may have held a record of this producer.
    missing_offsets: u64,
}

impl Producer {
    pub(super) const fn new(epoch: ProducerEpoch, missing_offsets: u64) -> Self {
        Self {
            epoch,
            open: Vec::new(),
            last: VecDeque::new(),
            next_sequence: None,
            missing_offsets,
        }
    }

    pub(super) fn open(&self) -> &[Written] {
        &self.open
    }

    /// Takes a marker, which ends every open transaction.
    pub(super) fn ends(
        &mut self,
        marker: Written,
        result: Option<TransactionResult>,
    ) -> Vec<Finding> {
        let offset = marker.first_offset;
        let mut found = Vec::new();
        // The marker belongs to the last transaction. If that is a late write, it is reported already.
        if let Some(own) = self.open.pop().filter(|it| it.producer_epoch == self.epoch) {
            match i32::from(marker.producer_epoch.get()) - i32::from(self.epoch.get()) {
                ..0 => found.push((marker, Flaw::Late)),
                0 | 1 => {}
                2.. => found.push((own, Flaw::SuspectMarker(offset))),
            }
        }
        let unmarked = Flaw::Unmarked(result.map(|result| Decision { offset, result }));
        found.extend(self.open.drain(..).map(|it| (it, unmarked)));
        self.reaches(marker.producer_epoch);
        let found = found.into_iter();
        found
            .map(|(written, flaw)| Finding { written, flaw })
            .collect()
    }

    /// Takes a data batch.
    pub(super) fn writes(
        &mut self,
        written: Written,
        sequences: Option<[Sequence; 2]>,
        is_transactional: bool,
        missing_offsets: u64,
    ) -> Option<Flaw> {
        self.reaches(written.producer_epoch);
        let flaw = match written.producer_epoch < self.epoch {
            true => Some(Flaw::Late),
            false => {
                sequences.and_then(|it| self.continues(it, written.first_offset, missing_offsets))
            }
        };
        if is_transactional {
            match self.open.last_mut() {
                Some(open) if open.producer_epoch == written.producer_epoch => {
                    open.last_offset = written.last_offset;
                    open.written_at = open.written_at.max(written.written_at);
                }
                _ => self.open.push(written),
            }
        }
        flaw
    }

    /// Sequences restart in each epoch.
    fn reaches(&mut self, epoch: ProducerEpoch) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.last.clear();
            self.next_sequence = Some(Sequence::new(0));
        }
    }

    fn continues(
        &mut self,
        sequences: [Sequence; 2],
        offset: Offset,
        missing_offsets: u64,
    ) -> Option<Flaw> {
        if let Some((_, original)) = self.last.iter().find(|(known, _)| *known == sequences) {
            return Some(Flaw::Repeated(*original));
        }
        self.last.push_back((sequences, offset));
        if self.last.len() > MAX_IN_FLIGHT {
            self.last.pop_front();
        }
        let [first, last] = sequences;
        let removable =
            missing_offsets - std::mem::replace(&mut self.missing_offsets, missing_offsets);
        let expected = self.next_sequence.replace(last.plus(1))?;
        // Sequences wrap around at 2^31.
        let skipped = first.get().wrapping_sub(expected.get()) & i32::MAX;
        // Older clients start again at 0 once their state has expired, which an open transaction prevents.
        let is_restart = first.get() == 0 && self.open.is_empty();
        (u64::from(skipped.unsigned_abs()) > removable && !is_restart)
            .then_some(Flaw::OutOfSequence(expected))
    }
}
