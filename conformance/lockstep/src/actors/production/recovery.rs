//! The states that production can recover after a crash during a write.

use super::Production;
use crate::actors::recovery::Disk;
use crate::actors::{Difference, Moment, RecoveredPartition, StepFrame, Write};
use fencepost::batch::RecordBatch;
use fencepost::coordinator::LogRecord;
use fencepost_spec::actors::coordinator::Coordinator;
use fencepost_spec::actors::group::Group;
use fencepost_spec::types::*;

impl Production {
    /// The brokers that can result from a crash at `frame` while this record is written, each elected at `epoch`.
    ///
    /// # Errors
    /// [`Difference`] if one fails to recover.
    pub(crate) fn recovered_brokers(
        &self,
        frame: &StepFrame<'_>,
        (id, record): (BrokerId, &LogRecord),
        epoch: CoordinatorEpoch,
        moment: Moment,
    ) -> Result<Vec<Coordinator>, Difference> {
        let broker = &self.brokers[usize::from(id.0)];
        let (image, written) = broker.disk(&frame.before.log, record)?;
        let cuts = moment.cuts(&written).into_iter();
        let recovered = cuts.map(|cut| {
            let log = [&image[..], &cut[..]].concat();
            let broker = broker.recovered(frame, epoch, log.into())?;
            broker.abstract_state(frame.scenario.ids, frame.blocking)
        });
        recovered.collect()
    }

    /// The partitions that can result from a crash during a write between this state and `after`.
    ///
    /// # Errors
    /// [`Difference`] if one fails to recover.
    pub fn partitions_after_crash(
        &self,
        after: &Self,
        write: &Write,
        moment: Moment,
    ) -> Result<Vec<RecoveredPartition>, Difference> {
        let (partition, batch) = match write {
            Write::TransactionState { .. } => return Ok(Vec::new()),
            Write::Batch { partition, batch } => (*partition, Some(batch)),
            Write::Snapshot { partition } => (*partition, None),
        };
        let at = usize::from(partition.0);
        let known = match moment {
            Moment::Before | Moment::Torn => self,
            Moment::After => after,
        };
        let (Some(replica), Some(old)) = (after.replicas.get(at), known.replicas.get(at)) else {
            return offsets_after_crash((after, known), batch, moment);
        };
        let end = batch.map_or(replica.core()?.log().end_offset(), RecordBatch::base_offset);
        let mut disk = Disk::below(
            end,
            (&replica.evicted, replica.core()?),
            self.replicas[at].snapshot.as_ref(),
        );
        disk.high_watermark = old.core()?.high_watermark();
        disk.aborted = self.replicas[at].core()?.aborted().to_bytes();
        let written = match (batch, &replica.snapshot) {
            (Some(batch), _) => batch.bytes().clone(),
            (None, Some(snapshot)) => snapshot.to_bytes(),
            (None, None) => return Err(Difference::Missing("snapshot".to_owned())),
        };
        let cuts = moment.cuts(&written).into_iter();
        let recovered = cuts.map(|cut| {
            let mut disk = disk.clone();
            match batch {
                Some(_) => disk.log.extend_from_slice(&cut),
                None => disk.snapshots.push((end, cut)),
            }
            let replica = replica.recovered(&disk)?;
            Ok(RecoveredPartition {
                partition: replica.abstract_state()?,
                offsets: None,
            })
        });
        recovered.collect()
    }
}

fn offsets_after_crash(
    (after, known): (&Production, &Production),
    batch: Option<&RecordBatch>,
    moment: Moment,
) -> Result<Vec<RecoveredPartition>, Difference> {
    let missing = || Difference::Missing("batch of the offsets partition".to_owned());
    let (Some(offsets), Some(known), Some(batch)) = (&after.offsets, &known.offsets, batch) else {
        return Err(missing());
    };
    let mut disk = Disk::below(batch.base_offset(), (&[], offsets.partition()), None);
    disk.high_watermark = known.partition().high_watermark();
    let cuts = moment.cuts(batch.bytes()).into_iter();
    let recovered = cuts.map(|cut| {
        let mut disk = disk.clone();
        disk.log.extend_from_slice(&cut);
        let offsets = offsets.recovered(&disk)?;
        Ok(RecoveredPartition {
            partition: offsets.abstract_partition()?,
            offsets: Some(offsets.with_offsets(Group::default())?),
        })
    });
    recovered.collect()
}
