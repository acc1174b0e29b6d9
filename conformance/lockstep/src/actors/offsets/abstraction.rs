//! Abstracts the offsets partition to the model's partition and group.

use super::{Offsets, is_marker, key};
use crate::actors::Difference;
use crate::actors::offsets::consumer::spec_member;
use crate::actors::offsets::membership::REQUEST;
use crate::actors::replica::{abstract_batch, abstract_leading_without_log};
use crate::map::{self, PartitionToken, Unmapped};
use fencepost::batch::RecordBatch;
use fencepost::group::ParkedCommit;
use fencepost::partition::TransactionSupport;
use fencepost::types::{Offset as ImplOffset, RequestId};
use fencepost_spec::actors::group::{Group, Staged};
use fencepost_spec::actors::partition as s;
use fencepost_spec::message::*;
use fencepost_spec::types::*;

impl Offsets {
    /// The corresponding model partition, in the form of [`crate::map::normal_partition`]. The model writes neither tombstones
    /// of expired offsets nor group metadata records, so they are subtracted from every offset.
    ///
    /// # Errors
    /// [`Difference`] for a state that the model cannot represent.
    pub fn abstract_partition(&self) -> Result<s::Partition, Difference> {
        let empty = s::Partition::new(self.index, Default::default());
        let core = self.core.partition();
        let log = core.log();
        let is_tombstone = |batch: &RecordBatch| batch.producer().is_none();
        let tombstones: Vec<ImplOffset> = log
            .batches_from(log.start_offset())
            .filter(|batch| is_tombstone(batch))
            .map(RecordBatch::base_offset)
            .collect();
        let before = |offset: Offset| {
            let below = tombstones
                .iter()
                .filter(|tombstone| tombstone.get() < i64::from(offset.0));
            // There are fewer tombstones than offsets.
            Offset(offset.0 - below.count() as u8)
        };
        let mut partition = abstract_leading_without_log(empty, core, &[])?;
        for batch in log
            .batches_from(log.start_offset())
            .filter(|batch| !is_tombstone(batch))
        {
            let record = abstract_batch(batch)?;
            partition.log.push(s::Record {
                offset: before(record.offset),
                ..record
            });
        }
        partition.log_end = before(partition.log_end);
        partition.high_watermark = before(partition.high_watermark);
        for entry in &mut partition.producers {
            entry.open = entry.open.map(before);
        }
        for entry in &mut partition.aborted {
            entry.first = before(entry.first);
            entry.last = before(entry.last);
        }
        for (first, last) in &mut partition.unreplicated {
            *first = before(*first);
            *last = before(*last);
        }
        self.with_group_parts(partition)
    }

    fn with_group_parts(&self, mut partition: s::Partition) -> Result<s::Partition, Difference> {
        partition.applied = partition.log_end;
        if self.is_recovering() {
            return Ok(s::Partition {
                log: partition.log,
                log_end: partition.log_end,
                high_watermark: partition.high_watermark,
                applied: partition.applied,
                recovering: true,
                ..s::Partition::new(self.index, Default::default())
            });
        }
        partition.parked = self
            .core
            .parked()
            .map(|(request, parked)| self.abstract_parked(request, parked))
            .collect::<Result<_, _>>()?;
        partition.parked.sort_unstable();
        // The model's group keeps the markers that await their acknowledgement.
        let waiting = self.pending_responses();
        for (reached, request, response) in
            waiting.filter(|entry| !is_marker(entry.1) && entry.1 != REQUEST)
        {
            partition.waiting.push(s::Waiting {
                offset: self.model_offset(ImplOffset::new(reached.get() - 1))?,
                answer: self.response_message(request, response)?,
            });
        }
        partition.waiting.sort_unstable();
        for entry in &mut partition.producers {
            entry.batches.clear();
        }
        for entry in &mut partition.verification {
            entry.lowest_sequence = Sequence::FIRST;
        }
        Ok(partition)
    }

    /// The corresponding model group, in the form of `map::normal_group`.
    ///
    /// # Errors
    /// [`Difference`] for a state that the model cannot represent.
    pub fn abstract_group(&self) -> Result<Group, Difference> {
        self.with_offsets(self.membership()?)
    }

    /// Gives a model group the committed and pending offsets of this one.
    ///
    /// # Errors
    /// [`Difference`] for offsets that the model cannot represent.
    pub(in crate::actors) fn with_offsets(&self, mut group: Group) -> Result<Group, Difference> {
        let offsets = self.core.offsets();
        let payload = |offset: &fencepost::group::CommittedOffset| {
            u8::try_from(offset.value.offset.get())
                .map(Payload)
                .map_err(|_| Unmapped::new("offset", offset))
        };
        let staged = offsets.staged().map(|(id, _, offset)| {
            let log = self.core.partition().log();
            let batch = log.batches_from(offset.record_offset).next();
            let producer = batch.and_then(RecordBatch::producer);
            let producer = producer.ok_or_else(|| Unmapped::new("pending offset", offset))?;
            Ok(Staged {
                identity: Identity::new(
                    map::spec_producer_id(id)?,
                    map::spec_producer_epoch(producer.producer_epoch),
                ),
                offset: payload(offset)?,
                decided: false,
                ghost: Ghost::NONE,
            })
        });
        group.committed = offsets.committed(&key()).map_or(Ok(Payload(0)), payload)?;
        group.staged = staged.collect::<Result<_, Unmapped>>()?;
        group.staged.sort_unstable();
        Ok(group)
    }

    pub(super) fn abstract_parked(
        &self,
        request: RequestId,
        parked: &ParkedCommit,
    ) -> Result<s::Parked, Difference> {
        let unmapped = || {
            Difference::from(Unmapped::new(
                "offset commit awaiting verification",
                request,
            ))
        };
        let PartitionToken::TxnOffsetCommit { correlation, .. } = PartitionToken::unpack(request)
        else {
            return Err(unmapped());
        };
        let commit = &parked.commit;
        let [offset] = commit.offsets.as_slice() else {
            return Err(unmapped());
        };
        let support = TransactionSupport::of_txn_offset_commit(commit.version);
        Ok(s::Parked {
            request: s::ParkedRequest::TxnOffsetCommit(TxnOffsetCommit {
                correlation,
                transactional_id: map::spec_transactional_id(&commit.transactional_id)?,
                identity: map::spec_identity(commit.producer)?,
                member: spec_member(commit.member.generation, &commit.member.member_id)?,
                offset: u8::try_from(offset.offset.get())
                    .map(Payload)
                    .map_err(|_| unmapped())?,
                version: if support.supports_epoch_bump() {
                    TransactionVersion::Tv2
                } else {
                    TransactionVersion::Tv1
                },
                ghost: Ghost::NONE,
            }),
            guard_stands: self
                .core
                .partition()
                .verifications()
                .holds(commit.producer.producer_id, Some(parked.guard)),
        })
    }

    /// The last stable offset, not counting tombstones.
    pub(in crate::actors) fn last_stable_offset(&self) -> Result<Option<Offset>, Difference> {
        if self.is_recovering() {
            return Ok(None);
        }
        self.model_offset(self.partition().last_stable_offset())
            .map(Some)
    }

    fn model_offset(&self, offset: ImplOffset) -> Result<Offset, Difference> {
        let log = self.partition().log();
        let tombstones = log
            .batches_from(log.start_offset())
            .filter(|batch| batch.producer().is_none() && batch.base_offset() < offset)
            .count();
        Ok(Offset(map::spec_offset(offset)?.0 - tombstones as u8))
    }
}
