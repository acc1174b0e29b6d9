//! The replicated state of the coordinator, the partitions and the group, under TV1.

use super::request::{Api, PARTITIONS, Records, Request, Response};
use fencepost_spec::types::TransactionResult;

/// What a partition knows about the producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct ProducerState {
    epoch: u8,
    next_sequence: u8,
    /// The record that has each sequence number.
    written: [Records; 6],
}

impl ProducerState {
    fn new(epoch: u8, next_sequence: u8) -> Self {
        Self {
            epoch,
            next_sequence,
            written: Default::default(),
        }
    }
}

/// The logs of both shards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Log {
    /// The coordinator's epoch for the producer.
    pub epoch: u8,
    /// The partitions of the open transaction.
    added: [bool; PARTITIONS],
    has_group: bool,
    last_result: Option<TransactionResult>,
    producers: [Option<ProducerState>; PARTITIONS],
    /// The records of the open transaction.
    pub pending_records: Records,
    /// The records that a `read_committed` consumer receives.
    pub committed_records: Records,
    /// The offset of the open transaction.
    pub pending_offset: Option<u8>,
    /// The group's offset.
    pub committed_offset: u8,
}

impl Log {
    /// Whether a transaction is open.
    pub fn is_ongoing(&self) -> bool {
        self.added.contains(&true) || self.has_group
    }

    /// Whether this partition has state for the producer.
    pub fn knows_producer(&self, partition: u8) -> bool {
        self.producers[usize::from(partition)].is_some()
    }

    pub(super) fn evict_producer(&mut self) {
        self.producers = Default::default();
    }

    /// `partitions` are those that a transaction adds. `may_start` says whether a partition without state for the producer accepts
    /// this batch's sequence number.
    pub(super) fn apply(
        &mut self,
        request: Request,
        partitions: &[u8],
        may_start: bool,
    ) -> Response {
        if request.epoch != self.epoch && request.api != Api::InitProducerId {
            return Response::Fatal;
        }
        let is_added = self.added[usize::from(request.batch.partition)];
        match request.api {
            Api::InitProducerId => self.bump_epoch(),
            Api::AddPartitionsToTxn => {
                for partition in partitions {
                    self.added[usize::from(*partition)] = true;
                }
            }
            Api::AddOffsetsToTxn => self.has_group = true,
            Api::Produce if is_added => return self.append(request, may_start),
            Api::TxnOffsetCommit if self.has_group => {
                self.pending_offset = Some(request.transaction + 1);
            }
            // KIP-890: the verification fails.
            Api::Produce | Api::TxnOffsetCommit => return Response::Fatal,
            Api::EndTxn(result) if self.is_ongoing() => self.end(result),
            Api::EndTxn(result) if self.last_result == Some(result) => {}
            Api::EndTxn(_) => return Response::Fatal,
        }
        Response::Ok
    }

    fn append(&mut self, request: Request, may_start: bool) -> Response {
        let sequence = request.batch.sequence;
        let stored = &mut self.producers[usize::from(request.batch.partition)];
        let mut state = match *stored {
            Some(state) if state.epoch == request.epoch => state,
            Some(_) => ProducerState::new(request.epoch, 0),
            None if may_start => ProducerState::new(request.epoch, sequence),
            None => return Response::NotFirstBatch,
        };
        let original = state.written[usize::from(sequence)];
        if original == request.record() && self.pending_records & original != 0 {
            return Response::Ok;
        }
        if original != 0 {
            return Response::ReusedSequence;
        }
        if sequence != state.next_sequence {
            return Response::OutOfOrder;
        }
        state.written[usize::from(sequence)] = request.record();
        state.next_sequence += 1;
        *stored = Some(state);
        self.pending_records |= request.record();
        Response::Ok
    }

    /// InitProducerId (KIP-360).
    pub(super) fn bump_epoch(&mut self) {
        self.end(TransactionResult::Abort);
        self.last_result = None;
        self.epoch += 1;
    }

    fn end(&mut self, result: TransactionResult) {
        if result == TransactionResult::Commit {
            self.committed_records |= self.pending_records;
            self.committed_offset = self.pending_offset.unwrap_or(self.committed_offset);
        }
        // A marker makes the producer known.
        for (is_added, state) in self.added.into_iter().zip(&mut self.producers) {
            if is_added {
                state.get_or_insert(ProducerState::new(self.epoch, 0));
            }
        }
        self.pending_records = 0;
        self.pending_offset = None;
        self.added = Default::default();
        self.has_group = false;
        self.last_result = Some(result);
    }
}
