//! What production stores, and the check that it survives a round trip through its file formats.

use super::input::Recovery;
use crate::equivalence::mismatch::{Mismatch, compare, compare_lists};
use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::partition::{
    self as imp, AbortedIndex, Checkpoint, Partition, PartitionConfig, ProducerState,
    ProducerStates, Snapshot, Stored,
};
use fencepost::types::{Offset, ProducerId};
use std::fmt::Debug;

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Disk {
    /// Every batch that the partition has appended.
    pub batches: Vec<RecordBatch>,
    /// The last snapshot file, with the offset in its name.
    snapshot: Option<(Offset, Bytes)>,
}

impl Disk {
    pub(super) fn write_snapshot(&mut self, snapshot: &Snapshot) {
        self.snapshot = Some((snapshot.offset, snapshot.to_bytes()));
    }

    pub(super) fn truncate(&mut self, to: Offset) {
        self.batches.retain(|batch| batch.next_offset() <= to);
        self.snapshot.take_if(|(offset, _)| *offset > to);
    }

    /// Recovers from the last snapshot, and from the transaction index and high watermark of the stopped replica.
    pub(super) fn restart(
        &self,
        stopped: &Partition,
        recovery: Recovery,
    ) -> Result<Partition, Mismatch> {
        let snapshot = self.snapshot.as_ref();
        let snapshot = snapshot.map(|(offset, bytes)| Snapshot::from_bytes(*offset, bytes));
        let checkpoint = Checkpoint {
            log_start_offset: Offset::ZERO,
            log_end_offset: stopped.high_watermark(),
            high_watermark: stopped.high_watermark(),
            snapshot: snapshot.transpose().map_err(Mismatch::failure)?,
            aborted: reread_index(stopped.aborted())?,
        };
        self.recover(checkpoint, recovery)
    }

    fn recover(&self, checkpoint: Checkpoint, recovery: Recovery) -> Result<Partition, Mismatch> {
        let config = PartitionConfig::default();
        if recovery == Recovery::InMemory {
            let stored = Stored {
                batches: self.batches.clone(),
                snapshot: checkpoint.snapshot,
                aborted: checkpoint.aborted,
                high_watermark: checkpoint.high_watermark,
            };
            return Partition::recover(config, stored).map_err(Mismatch::failure);
        }
        let mut replay = imp::Recovery::begin(config, checkpoint);
        // One batch at a time, so that every boundary is that of a segment.
        for batch in &self.batches {
            replay.replay([batch.clone()]).map_err(Mismatch::failure)?;
        }
        Ok(replay.finish())
    }
}

/// A snapshot file must give back the producer state.
pub(super) fn compare_snapshot(partition: &Partition) -> Result<(), Mismatch> {
    reread_snapshot(&partition.snapshot())
        .and_then(|snapshot| compare_producers(partition.producers(), &snapshot.producers))
        .map_err(|it| it.during("a snapshot is written and read again"))
}

/// Recovery from the files of a checkpoint and the unreplicated batches must give back the state.
pub(super) fn compare_checkpoint(partition: &Partition, disk: &Disk) -> Result<(), Mismatch> {
    recover_from_checkpoint(partition, disk)
        .map_err(|it| it.during("the broker writes a checkpoint, and restarts"))
}

fn recover_from_checkpoint(partition: &Partition, disk: &Disk) -> Result<(), Mismatch> {
    let written = partition.checkpoint();
    let checkpoint = Checkpoint {
        snapshot: written.snapshot.as_ref().map(reread_snapshot).transpose()?,
        aborted: reread_index(&written.aborted)?,
        ..written
    };
    for recovery in [Recovery::InMemory, Recovery::FromSegments] {
        compare_recovered(partition, &disk.recover(checkpoint.clone(), recovery)?)?;
    }
    Ok(())
}

fn reread_snapshot(snapshot: &Snapshot) -> Result<Snapshot, Mismatch> {
    Snapshot::from_bytes(snapshot.offset, &snapshot.to_bytes()).map_err(Mismatch::failure)
}

fn reread_index(index: &AbortedIndex) -> Result<AbortedIndex, Mismatch> {
    AbortedIndex::from_bytes(&index.to_bytes()).map_err(Mismatch::failure)
}

/// `before` equals the model's state, so it stands for the model.
fn compare_recovered(before: &Partition, after: &Partition) -> Result<(), Mismatch> {
    compare_producers(before.producers(), after.producers())?;
    let aborted = [before, after].map(|it| it.aborted().iter());
    compare_all("the transaction index", aborted)?;
    let unreplicated = [before, after].map(Partition::unreplicated);
    compare_all("the transactions with an unreplicated marker", unreplicated)?;
    let (end, recovered_end) = (before.log().end_offset(), after.log().end_offset());
    compare("the log end offset", end, recovered_end)?;
    compare(
        "the high watermark",
        before.high_watermark(),
        after.high_watermark(),
    )
}

fn compare_producers(before: &ProducerStates, after: &ProducerStates) -> Result<(), Mismatch> {
    let [expected, found] = [before, after].map(|it| Vec::from_iter(it.iter().map(as_stored)));
    compare_lists("the producer state", &expected, &found, describe)?;
    compare_all(
        "the open transactions",
        [before, after].map(ProducerStates::ongoing),
    )
}

/// Kafka's format has the producer's last timestamp in place of each batch's own.
fn as_stored((id, state): (ProducerId, &ProducerState)) -> (ProducerId, ProducerState) {
    let mut state = state.clone();
    for batch in &mut state.batches {
        batch.timestamp = state.last_timestamp;
    }
    (id, state)
}

fn describe((id, state): &(ProducerId, ProducerState)) -> String {
    let batches = state.batches.iter().map(|batch| {
        let (first, last) = (batch.first_sequence(), batch.last_sequence);
        format!("sequences {first} to {last} at {}", batch.first_offset())
    });
    let batches = Vec::from_iter(batches).join(", ");
    let time = state.last_timestamp.as_millis();
    let mut text = format!("{id}/{} [{batches}], last timestamp {time}", state.epoch);
    text.extend(
        state
            .current_txn_first_offset
            .map(|first| format!(", open since offset {first}")),
    );
    text.extend(
        state
            .coordinator_epoch
            .map(|epoch| format!(", coordinator epoch {epoch}")),
    );
    text
}

fn compare_all<T: Debug + PartialEq>(
    subject: &str,
    sides: [impl Iterator<Item = T>; 2],
) -> Result<(), Mismatch> {
    let [before, after] = sides.map(Vec::from_iter);
    compare_lists(subject, &before, &after, |it| format!("{it:?}"))
}
