//! OffsetCommit: a consumer commits offsets, and the records that any commit writes.

use super::generation::{Group, GroupPhase, may_commit};
use super::{Answer, GroupCoordinator, OffsetCommit, OffsetToCommit, Output, PartitionResult};
use crate::batch::{BatchProducer, NewBatch, NewRecord};
use crate::error_code::ErrorCode;
use crate::partition::CoordinatorAppend;
use crate::records::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use crate::types::{GroupId, Offset, Timestamp};

/// The version of the values that are written: as in Kafka 4.4, the one with the topic's ID, or the only one with an
/// expiry.
const fn value_version(expires: bool) -> i16 {
    if expires { 1 } else { 4 }
}

/// Offsets to append.
pub(super) struct Commit<'a> {
    pub(super) group: &'a GroupId,
    /// The producer, for a transactional commit.
    pub(super) producer: Option<BatchProducer>,
    /// The expiry time, if the client set one.
    pub(super) expire_timestamp: Option<Timestamp>,
}

impl GroupCoordinator {
    pub(super) fn offset_commit(
        &mut self,
        commit: &OffsetCommit,
        expire_timestamp: Option<Timestamp>,
        now: Timestamp,
    ) -> Vec<Output> {
        match self.append_commit(commit, expire_timestamp, now) {
            Ok(effects) => effects,
            Err(code) => vec![Output::reply(
                commit.request,
                Answer::OffsetCommit(self.rejected(&commit.offsets, code.of_state_topic())),
            )],
        }
    }

    fn append_commit(
        &mut self,
        commit: &OffsetCommit,
        expire_timestamp: Option<Timestamp>,
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        // Unlike TxnOffsetCommit, this accepts the empty group ID, the default of clients before KIP-289.
        self.serving()?;
        let (kept, results) = self.checked(&commit.offsets);
        self.may_commit_plainly(commit, &kept)?;
        if let Some(group) = self.groups.get_mut(&commit.group) {
            group.heard_from(&commit.member.member_id, now);
        }
        let response = Answer::OffsetCommit(results);
        if kept.is_empty() {
            return Ok(vec![Output::reply(commit.request, response)]);
        }
        let about = Commit {
            group: &commit.group,
            producer: None,
            expire_timestamp,
        };
        let batch = self.commit_batch(&about, &kept, now)?;
        let batch = self
            .partition
            .append_records(CoordinatorAppend { batch, guard: None })?;
        Ok(self.follow_and_reply(batch, commit.request, response))
    }

    /// Validates an offset, independently of the committer.
    pub(super) fn check_offset(&self, offset: &OffsetToCommit) -> Result<(), ErrorCode> {
        if !self.exists(&offset.partition) {
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        if offset.metadata.encode_utf16().count() > self.config.offset_metadata_max_bytes {
            return Err(ErrorCode::OffsetMetadataTooLarge);
        }
        Ok(())
    }

    /// Separates valid offsets from invalid ones. Results are in request order.
    fn checked<'a>(
        &self,
        offsets: &'a [OffsetToCommit],
    ) -> (Vec<&'a OffsetToCommit>, Vec<PartitionResult<()>>) {
        let result = |it: &OffsetToCommit| (it.partition.clone(), self.check_offset(it));
        let results: Vec<PartitionResult<()>> = offsets.iter().map(result).collect();
        let kept = offsets.iter().zip(&results);
        let kept = kept.filter(|(_, (_, result))| result.is_ok());
        (kept.map(|(offset, _)| offset).collect(), results)
    }

    /// The response to a rejected request. Unknown partitions keep their own error.
    fn rejected(&self, offsets: &[OffsetToCommit], code: ErrorCode) -> Vec<PartitionResult<()>> {
        let each = |offset: &OffsetToCommit| {
            let code = if self.exists(&offset.partition) {
                code
            } else {
                ErrorCode::UnknownTopicOrPartition
            };
            (offset.partition.clone(), Err(code))
        };
        offsets.iter().map(each).collect()
    }

    /// One record for each offset, in a transaction or not.
    pub(super) fn commit_batch(
        &self,
        about: &Commit<'_>,
        offsets: &[&OffsetToCommit],
        now: Timestamp,
    ) -> Result<NewBatch, ErrorCode> {
        let record = |offset: &&OffsetToCommit| {
            let key = OffsetCommitKey {
                group: about.group.clone(),
                partition: offset.partition.clone(),
            };
            let value = OffsetCommitValue {
                offset: offset.offset,
                leader_epoch: offset.leader_epoch,
                metadata: offset.metadata.clone(),
                commit_timestamp: now,
                expire_timestamp: about.expire_timestamp,
                topic_id: self.topic_id(&offset.partition.topic),
            };
            let version = value_version(about.expire_timestamp.is_some());
            let key = key.encode().map_err(|_| ErrorCode::InvalidRequest)?;
            let value = value
                .encode(version)
                .map_err(|_| ErrorCode::InvalidRequest)?;
            Ok(NewRecord::new(now, Some(key), Some(value)))
        };
        let records: Result<Vec<NewRecord>, ErrorCode> = offsets.iter().map(record).collect();
        Ok(new_batch(records?, about.producer))
    }

    fn may_commit_plainly(
        &self,
        commit: &OffsetCommit,
        offsets: &[&OffsetToCommit],
    ) -> Result<(), ErrorCode> {
        let member = &commit.member;
        if let Some(group) = self.consumers.get(&commit.group) {
            return group.may_commit(member, offsets, self.topics.as_ref());
        }
        match self.groups.get(&commit.group) {
            Some(group) => {
                may_commit(group, member)?;
                match group.phase() {
                    // The member has the new generation but not its assignment yet.
                    GroupPhase::CompletingRebalance => Err(ErrorCode::RebalanceInProgress),
                    GroupPhase::Empty | GroupPhase::PreparingRebalance | GroupPhase::Stable => {
                        Ok(())
                    }
                }
            }
            None if self.offsets.latest().has_group(&commit.group) => {
                may_commit(&Group::default(), member)
            }
            None if member.generation.is_none() => Ok(()),
            None => Err(ErrorCode::IllegalGeneration),
        }
    }
}

/// A batch without a base offset yet.
pub(super) fn new_batch(records: Vec<NewRecord>, producer: Option<BatchProducer>) -> NewBatch {
    NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer,
        is_transactional: producer.is_some(),
        is_control: false,
        records,
    }
}
