//! The order of a fetch response's aborted transactions.
//!
//! Kafka lists them by marker offset, and most consumers sort the list. KafkaJS does not, and it takes at most one entry for each
//! record, so it delivers the records of any transaction whose entry it has not reached yet. Sorting by first offset is not enough:
//! after a seek, several transactions have begun before the first record. In order of appearance, at most one entry is due at each
//! record.

use std::collections::BTreeMap;

use super::{AbortedTxn, Outline};

/// Orders the transactions by their first record or marker in `batches`. Those without either come last.
pub(super) fn in_order_of_appearance(
    aborted: Vec<AbortedTxn>,
    batches: impl Iterator<Item = Outline>,
) -> Vec<AbortedTxn> {
    if aborted.len() < 2 {
        return aborted;
    }
    let mut ordered = Vec::with_capacity(aborted.len());
    let key = |txn: &AbortedTxn| (txn.producer_id, txn.last_offset);
    let mut unseen = BTreeMap::from_iter(aborted.into_iter().map(|txn| (key(&txn), txn)));
    for batch in batches {
        let (Some(id), offset) = (batch.producer_id, batch.last_offset) else {
            continue;
        };
        let next_to_end = unseen.range((id, offset)..).next().map(|(_, txn)| *txn);
        if let Some(txn) = next_to_end
            && txn.producer_id == id
            && txn.first_offset <= offset
        {
            unseen.remove(&key(&txn));
            ordered.push(txn);
        }
    }
    ordered.extend(unseen.into_values());
    ordered
}
