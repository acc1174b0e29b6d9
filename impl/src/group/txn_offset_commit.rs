//! TxnOffsetCommit: a producer commits a group's offsets as part of its transaction.
//!
//! The transaction is verified first, under a guard. Then one step validates the group and member, appends the records and
//! stores the pending offsets (KAFKA-15449).

use super::generation::{Group, MemberIdentity, may_commit};
use super::offset_commit::Commit;
use super::{Answer, GroupCoordinator, Output, PartitionResult, TxnOffsetCommit};
use crate::batch::BatchProducer;
use crate::error_code::ErrorCode;
use crate::partition::{
    CoordinatorAppend, TransactionSupport, VerificationGuard, Verified, verification_answer,
};
use crate::types::{RequestId, Timestamp};

/// A commit that awaits verification.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ParkedCommit {
    /// The request.
    pub commit: TxnOffsetCommit,
    /// The verification guard.
    pub guard: VerificationGuard,
}

impl GroupCoordinator {
    pub(super) fn txn_offset_commit(
        &mut self,
        commit: TxnOffsetCommit,
        now: Timestamp,
    ) -> Vec<Output> {
        if let Err(code) = self.admit(&commit) {
            return vec![self.refusal(&commit, code)];
        }
        // An empty commit is not verified, because that would begin a transaction.
        if !commit.offsets.iter().any(|it| self.exists(&it.partition)) {
            let (_, results) = self.checked(&commit.offsets);
            return vec![reply(commit.request, results)];
        }
        let support = TransactionSupport::of_txn_offset_commit(commit.version);
        let producer = commit.producer;
        let guard = self.partition.hold_verification(
            producer.producer_id,
            producer.producer_epoch,
            support,
            now,
        );
        let guard = match guard {
            Err(code) => return vec![self.refusal(&commit, code)],
            Ok(None) => return self.stage(&commit, None, now),
            Ok(Some(guard)) => guard,
        };
        let effect = Output::AskCoordinator {
            request: commit.request,
            transactional_id: commit.transactional_id.clone(),
            producer,
            verify_only: !support.supports_epoch_bump(),
        };
        self.parked
            .insert(commit.request, ParkedCommit { commit, guard });
        vec![effect]
    }

    fn admit(&self, commit: &TxnOffsetCommit) -> Result<(), ErrorCode> {
        if commit.group.as_str().is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }
        if commit.transactional_id.as_str().is_empty() {
            return Err(ErrorCode::InvalidRequest);
        }
        self.serving()
    }

    /// Applies a verification result. It is ignored if the request no longer awaits one.
    pub(super) fn coordinator_answered(
        &mut self,
        request: RequestId,
        answer: Result<(), ErrorCode>,
        now: Timestamp,
    ) -> Vec<Output> {
        let Some(ParkedCommit { commit, guard }) = self.parked.remove(&request) else {
            return Vec::new();
        };
        let support = TransactionSupport::of_txn_offset_commit(commit.version);
        let effects = match answer {
            Err(code) => vec![self.refusal(&commit, verification_answer(code, support))],
            Ok(()) => self.stage(&commit, Some(guard), now),
        };
        self.partition.release_verification(guard);
        effects
    }

    fn stage(
        &mut self,
        commit: &TxnOffsetCommit,
        guard: Option<VerificationGuard>,
        now: Timestamp,
    ) -> Vec<Output> {
        if let Err(code) = self.may_stage(commit) {
            return vec![self.refusal(commit, code)];
        }
        let (kept, results) = self.checked(&commit.offsets);
        if kept.is_empty() {
            return vec![reply(commit.request, results)];
        }
        let producer = BatchProducer {
            producer_id: commit.producer.producer_id,
            producer_epoch: commit.producer.producer_epoch,
            base_sequence: None,
        };
        let about = Commit {
            group: &commit.group,
            producer: Some(producer),
            expire_timestamp: None,
        };
        let support = TransactionSupport::of_txn_offset_commit(commit.version);
        let guard = guard.map(|guard| Verified { guard, support });
        let appended = self.commit_batch(&about, &kept, now).and_then(|batch| {
            self.partition
                .append_records(CoordinatorAppend { batch, guard })
        });
        match appended {
            Err(code) => vec![self.refusal(commit, code)],
            Ok(batch) => {
                self.follow_and_reply(batch, commit.request, Answer::TxnOffsetCommit(results))
            }
        }
    }

    fn refusal(&self, commit: &TxnOffsetCommit, code: ErrorCode) -> Output {
        let code = txn_offset_commit_answer(code, commit.version);
        reply(commit.request, self.refused(&commit.offsets, code))
    }

    /// Validates the member. One of an earlier generation has lost its partitions and must not commit their offsets (KIP-447).
    fn may_stage(&self, commit: &TxnOffsetCommit) -> Result<(), ErrorCode> {
        if let Some(group) = self.consumers.get(&commit.group) {
            return if commit.member.is_anonymous() {
                Ok(())
            } else {
                group.may_commit(&commit.member, &commit.offsets, self.topics.as_ref())
            };
        }
        match self.groups.get(&commit.group) {
            Some(group) => may_stage_in(group, &commit.member),
            None if self.offsets.latest().has_group(&commit.group) => {
                may_stage_in(&Group::default(), &commit.member)
            }
            // The commit creates an empty group.
            None if commit.member.generation.is_none() => Ok(()),
            None => Err(ErrorCode::IllegalGeneration),
        }
    }
}

/// A request without group metadata, as before version 3, is always accepted. So is a member of the current generation
/// during a rebalance.
fn may_stage_in(group: &Group, member: &MemberIdentity) -> Result<(), ErrorCode> {
    if member.is_anonymous() {
        Ok(())
    } else {
        may_commit(group, member)
    }
}

fn reply(request: RequestId, results: Vec<PartitionResult<()>>) -> Output {
    Output::reply(request, Answer::TxnOffsetCommit(results))
}

/// Maps a verification error for this request version. A lost verification response does not mean that the group
/// coordinator moved, so it maps to an error that is retried on the same broker.
fn txn_offset_commit_answer(code: ErrorCode, version: i16) -> ErrorCode {
    match code.of_state_topic() {
        ErrorCode::NetworkException | ErrorCode::CoordinatorLoadInProgress => {
            if version < 2 {
                ErrorCode::CoordinatorNotAvailable
            } else {
                ErrorCode::CoordinatorLoadInProgress
            }
        }
        other => other,
    }
}
