//! Lowers committed offsets after their partitions have lost records. The groups would otherwise skip the records that take those
//! offsets next.

use super::offset_commit::Commit;
use super::{GroupCoordinator, OffsetToCommit, Output};
use crate::error_code::ErrorCode;
use crate::partition::CoordinatorAppend;
use crate::records::offset_commit::OffsetCommitKey;
use crate::types::{Offset, Timestamp};

impl GroupCoordinator {
    /// An offset that is absent or low enough stays as it is. The caller sees a failure in [`Self::offsets`].
    pub(super) fn lower_offsets(
        &mut self,
        limits: &[(OffsetCommitKey, Offset)],
        now: Timestamp,
    ) -> Vec<Output> {
        let lower = |(key, limit): &(_, Offset)| self.lower_offset(key, *limit, now).ok()?;
        limits.iter().filter_map(lower).collect()
    }

    fn lower_offset(
        &mut self,
        key: &OffsetCommitKey,
        limit: Offset,
        now: Timestamp,
    ) -> Result<Option<Output>, ErrorCode> {
        self.serving()?;
        let committed = self.offsets.latest().committed(key);
        let Some(committed) = committed.filter(|committed| committed.value.offset > limit) else {
            return Ok(None);
        };
        let about = Commit {
            group: &key.group,
            producer: None,
            expire_timestamp: committed.value.expire_timestamp,
        };
        let lowered = OffsetToCommit {
            partition: key.partition.clone(),
            offset: limit,
            // The epoch belongs to a lost record.
            leader_epoch: None,
            metadata: committed.value.metadata.clone(),
        };
        let batch = self.commit_batch(&about, &[&lowered], now)?;
        let batch = self
            .partition
            .append_records(CoordinatorAppend { batch, guard: None })?;
        self.follow(&batch);
        Ok(Some(Output::Append(batch)))
    }
}
