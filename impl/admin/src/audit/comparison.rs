//! Compares the outcomes of transactions across the partitions of one cluster.
//!
//! A log does not name a batch's transaction. Under TV2 the producer epoch does, and only TV2 commits with a marker at the next
//! epoch (KIP-890). So if such a marker is in any partition, all records of that epoch must be committed.

use std::collections::BTreeMap;

use fencepost::types::{Offset, ProducerEpoch, ProducerId, Timestamp, TransactionResult};

use super::finding::{Finding, Flaw, Written};
use super::producer::Position;

const UPGRADED: &str = "the producer changed from TV1 to TV2 within this epoch";
const UNRELATED: &str = "that marker is a retry, or ends a transaction without records here";
const COPIED_EARLIER: &str = "this partition was copied before its marker arrived";
const IN_FLIGHT: &str = "its marker was still to be written";

/// A producer ID and a block of 64 epochs, so that a commit costs one bit.
type Block = (ProducerId, i16);

fn bit_of(records: &Written) -> (Block, u64) {
    let epoch = records.producer_epoch.get();
    ((records.producer_id, epoch >> 6), 1 << (epoch & 63))
}

/// What one partition contributes to a comparison.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// The epochs whose records were committed under TV2.
    committed: BTreeMap<Block, u64>,
    /// The same before the audited window.
    committed_earlier: BTreeMap<Block, u64>,
    aborted: Vec<Aborted>,
    /// For each producer that has written no records since an abort: its index in `aborted`, and the offsets missing by then.
    after_abort: BTreeMap<ProducerId, (usize, u64)>,
    latest: BTreeMap<ProducerId, Latest>,
    pub(super) open: Vec<Written>,
    /// Whether some marker's result is unknown, as in a dump without records.
    pub lacks_results: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Aborted {
    records: Written,
    marker: Offset,
    /// Whether the marker precedes the audited window.
    is_context: bool,
    /// Whether the marker has a later epoch, so that it ends the epoch's last transaction.
    ends_epoch: bool,
    /// A COMMIT marker that follows with no records in between.
    commit: Option<Offset>,
}

/// The highest epochs of a producer's records and markers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Latest {
    records: Option<ProducerEpoch>,
    marker: Option<(ProducerEpoch, Timestamp)>,
}

impl Outcomes {
    pub(super) fn records(&mut self, records: &Written) {
        self.after_abort.remove(&records.producer_id);
        let latest = self.latest.entry(records.producer_id).or_default();
        latest.records = latest.records.max(Some(records.producer_epoch));
    }

    /// Takes a marker, with the records that it is known to decide.
    pub(super) fn marker(
        &mut self,
        marker: &Written,
        result: Option<TransactionResult>,
        decided: Option<Written>,
        position: Position,
    ) {
        let missing_offsets = position.missing_offsets;
        let (producer, epoch) = (marker.producer_id, marker.producer_epoch);
        let latest = self.latest.entry(producer).or_default();
        latest.marker = latest.marker.max(Some((epoch, marker.written_at)));
        let bump =
            |records: &Written| i32::from(epoch.get()) - i32::from(records.producer_epoch.get());
        match (result, decided) {
            (Some(TransactionResult::Commit), Some(records)) if bump(&records) == 1 => {
                let (block, bit) = bit_of(&records);
                let committed = match position.is_context {
                    true => &mut self.committed_earlier,
                    false => &mut self.committed,
                };
                *committed.entry(block).or_default() |= bit;
            }
            (Some(TransactionResult::Commit), _) => {
                // Compaction may have removed the records of this marker.
                if let Some((index, missing_before)) = self.after_abort.remove(&producer)
                    && !position.is_context
                    && missing_before == missing_offsets
                    && (0..=1).contains(&bump(&self.aborted[index].records))
                {
                    self.aborted[index].commit = Some(marker.first_offset);
                }
            }
            (Some(TransactionResult::Abort), Some(records)) => {
                self.after_abort
                    .insert(producer, (self.aborted.len(), missing_offsets));
                self.aborted.push(Aborted {
                    records,
                    marker: marker.first_offset,
                    is_context: position.is_context,
                    ends_epoch: bump(&records) > 0,
                    commit: None,
                });
            }
            (Some(TransactionResult::Abort), None) => {}
            (None, _) => self.lacks_results = true,
        }
    }
}

/// A finding of [`compare`].
#[derive(Clone, Copy, Debug)]
pub struct Conflict {
    /// The index of the partition with the affected records.
    pub partition: usize,
    /// The anomaly.
    pub finding: Finding,
    /// The index of the partition that contradicts it.
    other: Option<usize>,
}

impl Conflict {
    /// The transaction was seen to be open again after all partitions had been read.
    pub fn confirm_open(&mut self) {
        self.finding.doubt.take_if(|it| *it == COPIED_EARLIER);
    }

    /// Describes it, given the name of the partition with each index.
    pub fn description(&self, name: impl Fn(usize) -> String) -> String {
        let other = self.other.map(|index| format!(" in {}", name(index)));
        let flaw = self.finding.flaw;
        self.finding
            .qualified(format!("{flaw}{}", other.unwrap_or_default()))
    }
}

/// Finds split, overridden and hanging transactions. A marker from `recent` on may still be on its way to other partitions.
#[must_use]
pub fn compare(partitions: &[&Outcomes], recent: Timestamp) -> Vec<Conflict> {
    let mut committed: BTreeMap<Block, Vec<(usize, u64, bool)>> = BTreeMap::new();
    let mut latest: BTreeMap<ProducerId, Vec<(usize, Latest)>> = BTreeMap::new();
    for (index, outcomes) in partitions.iter().enumerate() {
        for (blocks, is_context) in [
            (&outcomes.committed, false),
            (&outcomes.committed_earlier, true),
        ] {
            for (block, bits) in blocks {
                committed
                    .entry(*block)
                    .or_default()
                    .push((index, *bits, is_context));
            }
        }
        for (producer, epochs) in &outcomes.latest {
            latest.entry(*producer).or_default().push((index, *epochs));
        }
    }
    let mut conflicts = Vec::new();
    for (partition, outcomes) in partitions.iter().enumerate() {
        let mut report = |written, flaw, doubt, other| {
            let finding = Finding {
                written,
                flaw,
                doubt,
            };
            conflicts.push(Conflict {
                partition,
                finding,
                other,
            });
        };
        for aborted in &outcomes.aborted {
            let (block, bit) = bit_of(&aborted.records);
            let mut commits = committed.get(&block).into_iter().flatten();
            // One of the two markers must be in the window.
            let contradicts = |(_, bits, is_context): &&(usize, u64, bool)| {
                bits & bit != 0 && !(*is_context && aborted.is_context)
            };
            if let Some((other, ..)) = commits.find(contradicts) {
                let doubt = (!aborted.ends_epoch && aborted.commit.is_none()).then_some(UPGRADED);
                report(
                    aborted.records,
                    Flaw::Split(aborted.marker),
                    doubt,
                    Some(*other),
                );
            } else if let Some(commit) = aborted.commit {
                report(
                    aborted.records,
                    Flaw::Overridden(commit),
                    Some(UNRELATED),
                    None,
                );
            }
        }
        for open in &outcomes.open {
            let epoch = open.producer_epoch;
            let elsewhere = |test: &dyn Fn(&Latest) -> bool| {
                let mut all = latest.get(&open.producer_id)?.iter();
                all.find(|(index, epochs)| *index != partition && test(epochs))
                    .map(|(index, _)| *index)
            };
            // A coordinator admits the next epoch's records only after it has written every marker.
            if let other @ Some(_) = elsewhere(&|epochs| epochs.records > Some(epoch)) {
                report(*open, Flaw::Hanging, Some(COPIED_EARLIER), other);
            } else if let other @ Some(_) = elsewhere(&|epochs| {
                epochs
                    .marker
                    .is_some_and(|(later, time)| later > epoch && time < recent)
            }) {
                report(*open, Flaw::Hanging, Some(IN_FLIGHT), other);
            }
        }
    }
    conflicts
}
