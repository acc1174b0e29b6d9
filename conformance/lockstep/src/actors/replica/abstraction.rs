//! Abstracts a data partition to the model's partition.

use super::batch::{abstract_batch, records};
use super::{Replica, State};
use crate::actors::Difference;
use crate::map::{self, PartitionToken, Unmapped, partition_response};
use fencepost::partition::{Parked as ImplParked, Partition, Snapshot, TransactionSupport};
use fencepost::types::{Offset as ImplOffset, RequestId};
use fencepost_spec::actors::partition as s;
use fencepost_spec::message::*;
use fencepost_spec::types::*;

impl Replica {
    /// The corresponding model partition, in the form of [`crate::map::normal_partition`].
    ///
    /// # Errors
    /// [`Difference`] for a state that the model cannot represent.
    pub fn abstract_state(&self) -> Result<s::Partition, Difference> {
        let empty = s::Partition::new(self.index, Default::default());
        let mut partition = match &self.state {
            State::Deleted { is_restarting } => s::Partition {
                deleted: true,
                recovering: *is_restarting,
                ..empty
            },
            State::Stopped(stopped) => s::Partition {
                log: records(&stopped.stored.batches)?,
                log_end: map::spec_offset(stopped.log_end)?,
                high_watermark: map::spec_offset(stopped.stored.high_watermark)?,
                recovering: true,
                ..empty
            },
            State::Leading(core) => s::Partition {
                log: records(self.batches()?)?,
                ..abstract_leading_without_log(empty, core, &self.disconnected)?
            },
        };
        partition.applied = partition.log_end;
        start_aborts_at_remaining_batches(&mut partition);
        partition.snapshot = match &self.snapshot {
            None => None,
            Some(snapshot) => Some(Box::new(abstract_snapshot(snapshot)?)),
        };
        Ok(partition)
    }
}

/// Production's index has a transaction's original first offset, and the model's the first that compaction has left. No fetch can
/// tell them apart. An entry without any batch is superfluous until the cleaner reaches its marker, and wrong afterwards.
fn start_aborts_at_remaining_batches(partition: &mut s::Partition) {
    let log = &partition.log;
    partition.aborted.retain_mut(|txn| {
        let first = log.iter().find(|it| {
            it.identity.producer_id == txn.producer_id
                && (txn.first..=txn.last).contains(&it.offset)
        });
        match first {
            Some(batch) if !batch.is_marker() => {
                txn.first = batch.offset;
                true
            }
            Some(marker) => marker.has_delete_horizon(),
            None => true,
        }
    });
}

/// Abstracts a leading partition to the model's, without its records or the responses to `disconnected` requests.
///
/// # Errors
/// [`Difference`] for a state that the model cannot represent.
pub fn abstract_leading_without_log(
    empty: s::Partition,
    core: &Partition,
    disconnected: &[RequestId],
) -> Result<s::Partition, Difference> {
    let log = core.log();
    let aborted = core.aborted().iter().map(|txn| {
        Ok(s::AbortedTxn {
            producer_id: map::spec_producer_id(txn.producer_id)?,
            first: map::spec_offset(txn.first_offset)?,
            last: map::spec_offset(txn.last_offset)?,
        })
    });
    let verification = core.verifications().iter().map(|(id, entry)| {
        Ok(s::VerificationEntry {
            producer_id: map::spec_producer_id(id)?,
            epoch: map::spec_producer_epoch(entry.epoch),
            lowest_sequence: entry
                .lowest_sequence
                .map_or(Sequence::FIRST, map::spec_sequence),
            version: if entry.supports_epoch_bump {
                TransactionVersion::Tv2
            } else {
                TransactionVersion::Tv1
            },
        })
    });
    let waiting = core
        .waiting()
        .filter(|entry| !super::operator::is_operator(entry.1) && !disconnected.contains(&entry.1));
    let waiting = waiting.map(|(reached, request, response)| {
        let token = PartitionToken::unpack(request);
        Ok(s::Waiting {
            offset: map::spec_offset(ImplOffset::new(reached.get() - 1))?,
            answer: partition_response(empty.index, token, response)?,
        })
    });
    let unreplicated = core.unreplicated().map(|txn| {
        let first = map::spec_offset(txn.first_offset)?;
        Ok((first, map::spec_offset(txn.last_offset)?))
    });
    let mut partition = s::Partition {
        unreplicated: unreplicated.collect::<Result<_, Unmapped>>()?,
        log_end: map::spec_offset(log.end_offset())?,
        high_watermark: map::spec_offset(core.high_watermark())?,
        producers: core
            .producers()
            .iter()
            .map(|(id, state)| abstracted(id, state))
            .collect::<Result<_, _>>()?,
        parked: core
            .parked()
            .map(|(request, parked)| abstract_parked(empty.index, core, request, parked))
            .collect::<Result<_, _>>()?,
        verification: verification.collect::<Result<_, Unmapped>>()?,
        aborted: aborted.collect::<Result<_, Unmapped>>()?,
        waiting: waiting.collect::<Result<_, Unmapped>>()?,
        ..empty
    };
    partition.parked.sort_unstable();
    partition.waiting.sort_unstable();
    partition.verification.sort_unstable();
    Ok(partition)
}

fn abstracted(
    id: fencepost::types::ProducerId,
    state: &fencepost::partition::ProducerState,
) -> Result<s::ProducerEntry, Unmapped> {
    let batches = state.batches.iter().map(|batch| {
        Ok(s::Batch {
            sequence: map::spec_sequence(batch.first_sequence()),
            offset: map::spec_offset(batch.first_offset())?,
        })
    });
    Ok(s::ProducerEntry {
        producer_id: map::spec_producer_id(id)?,
        epoch: map::spec_producer_epoch(state.epoch),
        coordinator_epoch: state
            .coordinator_epoch
            .map(map::spec_coordinator_epoch)
            .transpose()?,
        batches: batches.collect::<Result<_, Unmapped>>()?,
        open: state
            .current_txn_first_offset
            .map(map::spec_offset)
            .transpose()?,
    })
}

fn abstract_snapshot(snapshot: &Snapshot) -> Result<s::Snapshot, Difference> {
    let producers = snapshot.producers.iter();
    let producers = producers.map(|(id, state)| abstracted(id, state));
    Ok(s::Snapshot {
        offset: map::spec_offset(snapshot.offset)?,
        producers: producers.collect::<Result<_, Unmapped>>()?,
    })
}

pub(super) fn abstract_parked(
    index: PartitionIndex,
    core: &Partition,
    request: RequestId,
    parked: &ImplParked,
) -> Result<s::Parked, Difference> {
    let PartitionToken::Produce {
        correlation,
        identity,
        sequence,
        copy: _,
    } = PartitionToken::unpack(request)
    else {
        return Err(Unmapped::new("request awaiting verification", request).into());
    };
    let producer_id = map::producer_id(identity.producer_id);
    let record = abstract_batch(&parked.batch)?;
    Ok(s::Parked {
        request: s::ParkedRequest::Produce(Produce {
            correlation,
            // A batch awaiting verification is transactional, and each producer of a scenario has its own ID.
            transactional_id: None,
            identity,
            partition: index,
            sequence,
            transactional: record.transactional,
            version: match parked.support {
                TransactionSupport::Add => TransactionVersion::Tv2,
                TransactionSupport::Verify | TransactionSupport::VerifyOrAbortable => {
                    TransactionVersion::Tv1
                }
            },
            payload: record.payload,
            ghost: Ghost::NONE,
        }),
        guard_stands: core.verifications().holds(producer_id, Some(parked.guard)),
    })
}
