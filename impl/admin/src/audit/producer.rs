//! One producer's epochs, sequences and open transactions in a log.

use std::collections::VecDeque;

use fencepost::types::{ProducerEpoch, Sequence, TransactionResult};

use super::finding::{Decision, Finding, Flaw, Written};

/// A producer's in-flight limit, and so the window in which duplicates can occur.
const MAX_IN_FLIGHT: usize = 5;

const NOT_READ: &str = "its own marker is at an offset that was not read";
const EXPIRED: &str = "the producer's state had expired and it started again at sequence 0";

/// What precedes a batch in the log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position {
    /// Each offset without a batch may have held a record of any producer.
    pub missing_offsets: u64,
    /// The number of gaps that may be unread parts of the log. Compaction removes no marker whose records remain.
    pub unread_gaps: u64,
    /// Whether the batch is only read as context for later ones.
    pub is_context: bool,
}

/// A data batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Data {
    pub written: Written,
    pub sequences: Option<[Sequence; 2]>,
    pub is_transactional: bool,
    pub is_log_append_time: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Producer {
    epoch: ProducerEpoch,
    /// Transactions without a marker, in log order, each with the doubt that it lacks one. A correct log has at most one.
    open: Vec<(Written, Option<&'static str>)>,
    /// Its last batches at this epoch, with their sequence ranges.
    last: VecDeque<([Sequence; 2], Written)>,
    /// Its batch with sequence 0, whose duplicate would pass for a restart however late it comes.
    initial: Option<([Sequence; 2], Written)>,
    /// `None` if the epoch began before the audited part of the log.
    next_sequence: Option<Sequence>,
    /// The position of its last data batch.
    position: Position,
    /// Whether its batches before the audited window cannot matter, or have been read as far as they do.
    has_context: bool,
    is_in_window: bool,
}

impl Producer {
    pub(super) const fn new(epoch: ProducerEpoch, position: Position) -> Self {
        Self {
            epoch,
            open: Vec::new(),
            last: VecDeque::new(),
            initial: None,
            next_sequence: None,
            position,
            has_context: false,
            is_in_window: false,
        }
    }

    pub(super) fn open(&self) -> impl ExactSizeIterator<Item = Written> {
        self.open.iter().map(|it| it.0)
    }

    /// The records that a marker at this position decides, unless they are late or before an unread gap.
    pub(super) fn decided_at(&self, position: Position) -> Option<Written> {
        let is_known = position.unread_gaps == self.position.unread_gaps;
        let last = self.open().last();
        last.filter(|records| is_known && records.producer_epoch == self.epoch)
    }

    pub(super) const fn lacks_context(&self) -> bool {
        self.is_in_window && !self.has_context
    }

    /// The open transactions that a later one has followed.
    pub(super) fn unmarked(&self) -> impl Iterator<Item = Finding> {
        let passed = self.open.iter().rev().skip(1).filter(|_| self.is_in_window);
        passed.map(|&(written, caveat)| Finding {
            written,
            flaw: Flaw::Unmarked(None),
            doubt: caveat,
        })
    }

    /// Takes a marker, which ends every open transaction.
    pub(super) fn ends(
        &mut self,
        marker: Written,
        result: Option<TransactionResult>,
        position: Position,
    ) -> Vec<Finding> {
        // A commit in the window may contradict an earlier abort, so the aborted records must be known.
        let is_explained = result != Some(TransactionResult::Abort) || !self.open.is_empty();
        self.has_context |= position.is_context && is_explained;
        self.is_in_window = !position.is_context;
        let offset = marker.first_offset;
        let mut found = Vec::new();
        // The marker belongs to the last transaction. If that is a late write, it is reported already.
        if let Some((own, _)) = self
            .open
            .pop()
            .filter(|it| it.0.producer_epoch == self.epoch)
        {
            match i32::from(marker.producer_epoch.get()) - i32::from(self.epoch.get()) {
                ..0 => found.push((marker, Flaw::Late, None)),
                0 | 1 => {}
                2.. => found.push((own, Flaw::SuspectMarker(offset), None)),
            }
        }
        let unmarked = Flaw::Unmarked(result.map(|result| Decision { offset, result }));
        found.extend(
            self.open
                .drain(..)
                .map(|(it, caveat)| (it, unmarked, caveat)),
        );
        self.reaches(marker.producer_epoch);
        let found = found.into_iter();
        found
            .map(|(written, flaw, caveat)| Finding {
                written,
                flaw,
                doubt: caveat,
            })
            .collect()
    }

    /// Takes a data batch.
    pub(super) fn writes(&mut self, data: Data, position: Position) -> Option<Finding> {
        let written = data.written;
        let begins = data.sequences.is_some_and(|it| it[0].get() == 0);
        self.has_context |= match data.is_transactional {
            true => begins && written.producer_epoch.get() == 0,
            false => begins || position.is_context && self.last.len() + 1 >= MAX_IN_FLIGHT,
        };
        self.is_in_window = !position.is_context;
        self.reaches(written.producer_epoch);
        let may_have_ended = position.unread_gaps > self.position.unread_gaps;
        let found = match written.producer_epoch < self.epoch {
            true => Some((Flaw::Late, None)),
            false => self.continues(data, position),
        };
        self.position.unread_gaps = position.unread_gaps;
        if data.is_transactional {
            match self.open.last_mut() {
                Some((open, _)) if open.producer_epoch == written.producer_epoch => {
                    open.last_offset = written.last_offset;
                    open.written_at = open.written_at.max(written.written_at);
                }
                _ => self.open.push((written, None)),
            }
        }
        if may_have_ended {
            let earlier = self
                .open
                .iter_mut()
                .rev()
                .skip(usize::from(data.is_transactional));
            earlier.take(1).for_each(|it| it.1 = Some(NOT_READ));
        }
        found.map(|(flaw, caveat)| Finding {
            written,
            flaw,
            doubt: caveat,
        })
    }

    /// Sequences restart in each epoch.
    fn reaches(&mut self, epoch: ProducerEpoch) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.last.clear();
            self.initial = None;
            self.next_sequence = Some(Sequence::new(0));
        }
    }

    fn continues(
        &mut self,
        data: Data,
        position: Position,
    ) -> Option<(Flaw, Option<&'static str>)> {
        let sequences @ [first, last] = data.sequences?;
        // Older clients start again at 0 once their state has expired, which an open transaction prevents.
        let may_have_ended =
            self.open.is_empty() || position.unread_gaps > self.position.unread_gaps;
        let is_restart = first.get() == 0 && may_have_ended;
        // After 2^31 records, 0 is the next sequence again.
        let initial = self.initial.filter(|_| self.next_sequence != Some(first));
        let original = self
            .last
            .iter()
            .chain(&initial)
            .find(|it| it.0 == sequences)
            .map(|it| it.1);
        let mut found = None;
        if let Some(original) = original {
            let repeated = Flaw::Repeated(original.first_offset);
            // A retry has the same timestamps, unless the broker sets them.
            if original.written_at == data.written.written_at
                || data.is_log_append_time && !is_restart
            {
                return Some((repeated, None));
            }
            found = data.is_log_append_time.then_some((repeated, Some(EXPIRED)));
        }
        let expected = self.next_sequence.replace(last.plus(1));
        if is_restart && expected != Some(first) {
            self.last.clear();
        }
        if first.get() == 0 {
            self.initial = Some((sequences, data.written));
        }
        self.last.push_back((sequences, data.written));
        if self.last.len() > MAX_IN_FLIGHT {
            self.last.pop_front();
        }
        let before =
            std::mem::replace(&mut self.position.missing_offsets, position.missing_offsets);
        if found.is_some() {
            self.next_sequence = None;
            return found;
        }
        let expected = expected?;
        // Sequences wrap around at 2^31.
        let skipped = first.get().wrapping_sub(expected.get()) & i32::MAX;
        (u64::from(skipped.unsigned_abs()) > position.missing_offsets - before && !is_restart)
            .then_some((Flaw::OutOfSequence(expected), None))
    }
}
