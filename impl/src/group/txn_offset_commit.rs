//! TxnOffsetCommit: a producer commits a group's offsets as part of its transaction.
//!
//! The transaction is verified first, under a guard. Then one step validates the group and member, appends the records and
//! stores the pending offsets (KAFKA-15449).

use super::generation::{Group, MemberIdentity, may_commit};
use super::offset_commit::Commit;
use super::{
    Answer, GroupCoordinator, OffsetToCommit, Output, Response, TopicIds, TxnOffsetCommit,
    TxnOffsetCommitError as Error,
};
use crate::batch::BatchProducer;
use crate::error_code::ErrorCode;
use crate::partition::{
    CoordinatorAppend, TransactionSupport, VerificationGuard, Verified, verification_error,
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

/// A commit, with its topic IDs if it has them.
#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    pub(super) commit: &'a TxnOffsetCommit,
    pub(super) topic_ids: Option<&'a TopicIds>,
}

impl GroupCoordinator {
    pub(super) fn txn_offset_commit(
        &mut self,
        commit: TxnOffsetCommit,
        topic_ids: Option<TopicIds>,
        now: Timestamp,
    ) -> Vec<Output> {
        let request = Request {
            commit: &commit,
            topic_ids: topic_ids.as_ref(),
        };
        if let Err(code) = self.admit(&commit) {
            return vec![self.rejection(request, code)];
        }
        // An empty commit is not verified, because that would begin a transaction.
        let exists = |it| self.check_topic(request, it).is_ok();
        if !commit.offsets.iter().any(exists) {
            return vec![self.reply(request, Ok(()))];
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
            Err(code) => return vec![self.rejection(request, code)],
            Ok(None) => return self.stage(request, None, now),
            Ok(Some(guard)) => guard,
        };
        let effect = Output::AskCoordinator {
            request: commit.request,
            transactional_id: commit.transactional_id.clone(),
            producer,
            verify_only: !support.supports_epoch_bump(),
        };
        self.parked
            .insert(commit.request, (ParkedCommit { commit, guard }, topic_ids));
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
    pub(super) fn on_coordinator_response(
        &mut self,
        request: RequestId,
        result: Result<(), ErrorCode>,
        now: Timestamp,
    ) -> Vec<Output> {
        let Some((ParkedCommit { commit, guard }, topic_ids)) = self.parked.remove(&request) else {
            return Vec::new();
        };
        let request = Request {
            commit: &commit,
            topic_ids: topic_ids.as_ref(),
        };
        let support = TransactionSupport::of_txn_offset_commit(commit.version);
        let effects = match result {
            Err(code) => vec![self.rejection(request, verification_error(code, support))],
            Ok(()) => self.stage(request, Some(guard), now),
        };
        self.partition.release_verification(guard);
        effects
    }

    fn stage(
        &mut self,
        request: Request<'_>,
        guard: Option<VerificationGuard>,
        now: Timestamp,
    ) -> Vec<Output> {
        let commit = request.commit;
        let is_valid = |it: &&OffsetToCommit| {
            self.check_topic(request, it).is_ok() && self.check_offset(it).is_ok()
        };
        let valid: Vec<_> = commit.offsets.iter().filter(is_valid).collect();
        let validated = self.may_stage(commit, &valid);
        if validated.is_err() || valid.is_empty() {
            return vec![self.reply(request, validated)];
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
        let appended = self.commit_batch(&about, &valid, now).and_then(|batch| {
            self.partition
                .append_records(CoordinatorAppend { batch, guard })
        });
        match appended {
            Err(code) => vec![self.rejection(request, code)],
            Ok(batch) => {
                self.follow_and_reply(batch, commit.request, self.response(request, Ok(())))
            }
        }
    }

    /// Checks that the partition exists, in the topic that the client read. The topic may have been recreated while the
    /// request awaited verification.
    fn check_topic(&self, request: Request<'_>, offset: &OffsetToCommit) -> Result<(), Error> {
        let name = &offset.partition.topic;
        let id = request.topic_ids.and_then(|it| it.get(name));
        if id.is_some() && self.topics.is_some() && id != self.topic_id(name).as_ref() {
            Err(Error::UnknownTopicId)
        } else if self.exists(&offset.partition) {
            Ok(())
        } else {
            Err(ErrorCode::UnknownTopicOrPartition.into())
        }
    }

    /// `outcome` applies to every partition that exists.
    fn response(&self, request: Request<'_>, outcome: Result<(), Error>) -> Response {
        let results = request.commit.offsets.iter().map(|offset| {
            let result = self.check_topic(request, offset).and(outcome);
            let result = result.and_then(|()| Ok(self.check_offset(offset)?));
            (offset.partition.clone(), result)
        });
        if request.topic_ids.is_some() {
            return Response::TxnOffsetCommitById(results.collect());
        }
        let results = results.map(|(partition, it)| (partition, it.map_err(Error::before_v6)));
        Answer::TxnOffsetCommit(results.collect()).into()
    }

    fn reply(&self, request: Request<'_>, outcome: Result<(), Error>) -> Output {
        Output::reply(request.commit.request, self.response(request, outcome))
    }

    pub(super) fn rejection(&self, request: Request<'_>, code: ErrorCode) -> Output {
        let code = txn_offset_commit_error(code, request.commit.version);
        self.reply(request, Err(code.into()))
    }

    /// Validates the member. One of an earlier generation has lost its partitions and must not commit their offsets (KIP-447).
    fn may_stage(
        &self,
        commit: &TxnOffsetCommit,
        offsets: &[&OffsetToCommit],
    ) -> Result<(), Error> {
        let member = &commit.member;
        if let Some(group) = self.consumers.get(&commit.group) {
            let known = group.member(&member.member_id);
            let has_epoch = known.is_some_and(|it| !it.speaks_classic());
            return match group.may_commit_in_transaction(member, offsets, self.topics.as_ref()) {
                _ if member.is_anonymous() => Ok(()),
                Err(ErrorCode::IllegalGeneration) if has_epoch => Err(Error::StaleMemberEpoch),
                result => Ok(result?),
            };
        }
        match self.groups.get(&commit.group) {
            Some(group) => Ok(may_stage_in(group, member)?),
            None if self.offsets.latest().has_group(&commit.group) => {
                Ok(may_stage_in(&Group::default(), member)?)
            }
            // The commit creates an empty group.
            None if member.generation.is_none() => Ok(()),
            None => Err(Error::GroupIdNotFound),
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

/// Maps a verification error for this request version. A lost verification response does not mean that the group
/// coordinator moved, so it maps to an error that is retried on the same broker.
fn txn_offset_commit_error(code: ErrorCode, version: i16) -> ErrorCode {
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
