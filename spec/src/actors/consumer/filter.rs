//! How a read_committed consumer drops aborted records. The leader returns them like any others, with a list of the aborted
//! transactions: each has a producer ID and a first offset, and lasts until that producer's next abort marker.
//!
//! SOURCE: KIP-98; `CompletedFetch.consumeAbortedTransactionsUpTo` and `isBatchAborted`.

use crate::protocol::fetch::AbortedTxn;
use crate::protocol::record::{Record, RecordKind};
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;

/// The aborted transactions that a consumer knows of.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AbortFilter {
    /// The listed transactions that it has not reached yet, by first offset.
    pub ahead: List<(Offset, ProducerId), 2>,
    /// The producers whose aborted transaction has begun, and whose abort marker it has not reached.
    pub aborting: List<ProducerId, 2>,
}

impl AbortFilter {
    /// Adds the aborted transactions of a response.
    pub(super) fn extend(&mut self, listed: &[AbortedTxn]) {
        let starts = listed.iter().map(|txn| (txn.first, txn.producer_id));
        self.ahead.extend(starts);
        self.ahead.sort_short();
    }

    /// Begins each listed transaction whose first offset is at most `offset`.
    pub(super) fn advance_to(&mut self, offset: Offset) {
        while let Some(&(first, producer_id)) = self.ahead.first()
            && first <= offset
        {
            self.ahead.remove(0);
            if !self.aborting.contains(&producer_id) {
                self.aborting.push(producer_id);
                self.aborting.sort_short();
            }
        }
    }

    /// Passes the next record, and returns whether the application gets it.
    pub(super) fn admits(&mut self, record: &Record) -> bool {
        self.advance_to(record.offset);
        let producer_id = record.identity.producer_id;
        match record.kind {
            RecordKind::Data => !record.transactional || !self.aborting.contains(&producer_id),
            RecordKind::Marker(TransactionResult::Abort) => {
                self.aborting.retain(|id| *id != producer_id);
                false
            }
            RecordKind::Marker(TransactionResult::Commit) | RecordKind::Emptied => false,
        }
    }
}

/// Those of `records` that a correct read_committed consumer delivers, given the aborted transactions that overlap them.
pub fn read_committed_view<'a>(
    records: impl Iterator<Item = &'a Record>,
    listed: &[AbortedTxn],
) -> List<Record, 6> {
    let mut filter = AbortFilter::default();
    filter.extend(listed);
    let admitted = records.filter(|record| filter.admits(record));
    admitted.copied().collect()
}
