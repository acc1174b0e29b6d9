//! Checks that the markers of one transaction agree across partitions, even if its EndTxn response is unknown.

use std::collections::BTreeMap;

use super::event::PartitionId;
use super::outcomes::TransactionNumber;

/// The number of transactions whose outcome is retained.
const REMEMBERED: usize = 100_000;

/// Whether the first marker seen of each transaction commits, and its partition.
#[derive(Debug, Default)]
pub(super) struct Decisions(BTreeMap<TransactionNumber, (bool, PartitionId)>);

impl Decisions {
    pub(super) fn marker(
        &mut self,
        transaction: TransactionNumber,
        commit: bool,
        place: &PartitionId,
    ) -> Result<(), String> {
        let entry = self.0.entry(transaction);
        let (first, (topic, partition)) = entry.or_insert_with(|| (commit, place.clone()));
        if *first != commit {
            let name = |commit| if commit { "a commit" } else { "an abort" };
            return Err(format!(
                "a transaction has {} marker here, and {} marker in {topic}-{partition}",
                name(commit),
                name(*first)
            ));
        }
        if self.0.len() > REMEMBERED {
            self.0.pop_first();
        }
        Ok(())
    }
}
