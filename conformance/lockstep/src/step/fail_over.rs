//! Fail-over by truncation.
//!
//! The model's new leader rebuilds its state from the log, and so does the replica that the run continues with. A running
//! replica rolls its state back instead, which must give the same result.

use crate::Mismatch;
use crate::actors::{Production, StepFrame};
use crate::map::normal_partition;
use crate::report::mismatch::same;
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::system::{Actors, Fault};
use fencepost_spec::types::PartitionIndex;

/// `model` is the state after the fail-over, `production` the state before it.
pub(crate) fn compare_truncated(
    frame: &StepFrame<'_>,
    model: &Actors,
    production: &Production,
    partition: PartitionIndex,
) -> Result<(), Mismatch> {
    let index = usize::from(partition.0);
    // A deleted partition has no log to truncate.
    if model.partitions[index].deleted {
        return Ok(());
    }
    // Rolling back keeps the producer state of removed batches, and replaying the log does not.
    if frame.before.budgets.left(Fault::Compaction) < frame.scenario.budgets.left(Fault::Compaction)
    {
        return Ok(());
    }
    let mut recovered = model.partitions[index].clone();
    recovered.recover_state(frame.rules);
    let expected = comparable(frame, normal_partition(&recovered, false));
    for leader in production.replicas[index].truncated_leaders()? {
        let found = comparable(frame, leader.abstract_state()?);
        same(format_args!("p{index} after truncation"), &expected, &found)?;
    }
    Ok(())
}

fn comparable(frame: &StepFrame<'_>, mut partition: Partition) -> Partition {
    partition.snapshot = None;
    // Replaying the log restores expired producers and truncating does not. Open transactions never expire.
    if frame.scenario.budgets.left(Fault::Eviction) > 0 {
        partition
            .producers
            .retain(|producer| producer.open.is_some());
        for producer in &mut partition.producers {
            producer.coordinator_epoch = None;
            let earlier = producer.batches.len().saturating_sub(1);
            producer.batches.drain(..earlier);
        }
    }
    partition
}
