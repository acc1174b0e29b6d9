//! Lowers committed and pending offsets after their partitions have lost records. The groups would otherwise skip the records that
//! take those offsets next.

use super::offset_commit::Commit;
use super::{GroupCoordinator, OffsetToCommit, Output};
use crate::batch::BatchProducer;
use crate::error_code::ErrorCode;
use crate::partition::CoordinatorAppend;
use crate::records::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use crate::types::{Offset, ProducerId, Timestamp};

impl GroupCoordinator {
    /// An offset that is absent or low enough keeps its value. The caller sees a failure in [`Self::offsets`].
    pub(super) fn lower_offsets(
        &mut self,
        limits: &[(OffsetCommitKey, Offset)],
        now: Timestamp,
    ) -> Vec<Output> {
        let mut outputs = Vec::new();
        for (key, limit) in limits {
            // The later record of a key wins, so those that follow a lowered one are written again too.
            let commits = self.commits_of(key).into_iter();
            for (producer, mut value) in commits.skip_while(|(_, value)| value.offset <= *limit) {
                if value.offset > *limit {
                    value.offset = *limit;
                    // The epoch belongs to a lost record.
                    value.leader_epoch = None;
                }
                outputs.extend(self.commit_again(key, producer, value, now));
            }
        }
        outputs
    }

    /// The committed offset, and each pending one with its producer, in log order. Omits those of a deleted topic of that name.
    fn commits_of(&self, key: &OffsetCommitKey) -> Vec<(Option<ProducerId>, OffsetCommitValue)> {
        let offsets = self.offsets.latest();
        let topic_id = self.topic_id(&key.partition.topic);
        let committed = offsets.committed(key).map(|offset| (None, offset));
        let producers = offsets.stagers.get(key).into_iter().flatten();
        let pending = producers.map(|id| (Some(*id), &offsets.staged[id][key]));
        let mut commits = Vec::from_iter(pending.chain(committed));
        commits.sort_by_key(|(_, offset)| offset.record_offset);
        commits
            .into_iter()
            .filter(|(_, offset)| [None, topic_id].contains(&offset.value.topic_id))
            .map(|(producer, offset)| (producer, offset.value.clone()))
            .collect()
    }

    /// A pending offset is replaced inside its transaction, which may be unable to end before the partition accepts records again.
    fn commit_again(
        &mut self,
        key: &OffsetCommitKey,
        producer: Option<ProducerId>,
        value: OffsetCommitValue,
        now: Timestamp,
    ) -> Result<Output, ErrorCode> {
        self.serving()?;
        let producer = producer.map(|producer_id| {
            let state = self.partition.producers().get(producer_id);
            state
                .ok_or(ErrorCode::InvalidTxnState)
                .map(|state| BatchProducer {
                    producer_id,
                    producer_epoch: state.epoch,
                    base_sequence: None,
                })
        });
        let about = Commit {
            group: &key.group,
            producer: producer.transpose()?,
            expire_timestamp: value.expire_timestamp,
        };
        let offset = OffsetToCommit {
            partition: key.partition.clone(),
            offset: value.offset,
            leader_epoch: value.leader_epoch,
            metadata: value.metadata,
        };
        let batch = self.commit_batch(&about, &[&offset], now)?;
        let batch = self
            .partition
            .append_records(CoordinatorAppend { batch, guard: None })?;
        self.follow(&batch);
        Ok(Output::Append(batch))
    }
}
