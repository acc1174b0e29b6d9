//! TxnOffsetCommit: adds a pending offset to a transaction.
//!
//! WHO: producer to group coordinator. SOURCE: KIP-98; KIP-447 (generation and member);
//! KIP-890 (verification, implicit add); KAFKA-15449 and KAFKA-15784 (check and append are atomic).

use super::deviations::bug;
use super::{Group, Staged};
use crate::actors::partition::{ParkedRequest, Partition, Record, RecordKind, passed_error};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::guard::StagingGuard;
use crate::protocol::message::{Message, TxnOffsetCommit};
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;

impl Group {
    /// Handles TxnOffsetCommit.
    pub fn handle_txn_offset_commit(
        &mut self,
        partition: &mut Partition,
        ctx: &Context<'_>,
        request: &TxnOffsetCommit,
        out: &mut Out,
    ) -> Step {
        if partition.recovering {
            return Step::NotEnabled;
        }
        let (rules, guards) = (&ctx.rules.group, &ctx.rules.precedence.staging);
        if bug::checks_before_verification(rules)
            && let Some(error) = self.staging_rejection(guards, partition, ctx, (request, true))
        {
            return reject(request, error, out);
        }
        let verifies = partition.must_verify(ctx, request.identity, true, request.version);
        if verifies && !bug::skips_verification(rules) {
            let old = partition.epoch_error(request.identity);
            if let Some(error) = old.filter(|_| !bug::ignores_producer_epoch(rules)) {
                return reject(request, error, out);
            }
            let parked = ParkedRequest::TxnOffsetCommit(*request);
            let id = request.transactional_id;
            let verify = partition.park(ctx.rules, parked, id, request.version, request.ghost);
            out.send(Message::VerifyPartition(verify));
            return Step::Handled;
        }
        self.stage(partition, ctx, request, true, out)
    }

    /// Resumes a TxnOffsetCommit after its verification.
    pub fn txn_offset_commit_verified(
        &mut self,
        partition: &mut Partition,
        ctx: &Context<'_>,
        (request, guard_stands): (&TxnOffsetCommit, bool),
        error: ErrorCode,
        out: &mut Out,
    ) -> Step {
        match passed_error(error) {
            ErrorCode::None => self.stage(partition, ctx, request, guard_stands, out),
            error => reject(request, error, out),
        }
    }

    /// Checks the generation, guard and epoch, and appends, in one step.
    fn stage(
        &mut self,
        partition: &mut Partition,
        ctx: &Context<'_>,
        request: &TxnOffsetCommit,
        guard_stands: bool,
        out: &mut Out,
    ) -> Step {
        let (rules, guards) = (&ctx.rules.group, &ctx.rules.precedence.staging);
        if !bug::checks_before_verification(rules)
            && let Some(error) =
                self.staging_rejection(guards, partition, ctx, (request, guard_stands))
        {
            return reject(request, error, out);
        }
        let record = Record {
            offset: partition.log_end,
            kind: RecordKind::Data,
            identity: request.identity,
            sequence: Sequence::FIRST,
            transactional: true,
            coordinator_epoch: None,
            payload: request.offset,
            ghost: request.ghost,
        };
        let at = partition.append(ctx.rules, record);
        let staged = Staged {
            identity: request.identity,
            offset: request.offset,
            decided: false,
            ghost: request.ghost,
        };
        self.staged
            .retain(|s| s.decided || s.identity.producer_id != staged.identity.producer_id);
        self.staged.push(staged);
        self.staged.sort_short();
        let response = response_to(request, ErrorCode::None);
        partition.respond_when_replicated(ctx.rules, at, response, out);
        Step::Handled
    }

    /// The error of the first of `guards` that fails.
    pub(crate) fn staging_rejection(
        &self,
        guards: &[StagingGuard],
        partition: &Partition,
        ctx: &Context<'_>,
        (request, guard_stands): (&TxnOffsetCommit, bool),
    ) -> Option<ErrorCode> {
        let rules = &ctx.rules.group;
        let rejection = |guard: &StagingGuard| match guard {
            StagingGuard::SameInstance => {
                let member = request.member.filter(|it| self.replaced.contains(it.id));
                member
                    .filter(|_| !bug::ignores_instance_id(rules))
                    .map(|_| ErrorCode::FencedInstanceId)
            }
            StagingGuard::KnownMember => {
                let member = request.member.filter(|it| !self.members.contains(it.id));
                member
                    .filter(|_| !bug::ignores_member_id(rules))
                    .map(|_| ErrorCode::UnknownMemberId)
            }
            StagingGuard::CurrentGeneration => {
                let member = request.member;
                member
                    .filter(|it| {
                        !bug::ignores_generation(rules) && it.generation != self.generation
                    })
                    .map(|_| ErrorCode::IllegalGeneration)
            }
            StagingGuard::CurrentEpoch => partition
                .epoch_error(request.identity)
                .filter(|_| !bug::ignores_producer_epoch(rules)),
            StagingGuard::SameTransaction => partition
                .guard_error(ctx, request.identity, true, request.version, guard_stands)
                .filter(|_| !bug::skips_verification(rules)),
        };
        guards.iter().find_map(rejection)
    }
}

fn reject(request: &TxnOffsetCommit, error: ErrorCode, out: &mut Out) -> Step {
    out.send(response_to(request, error));
    Step::Handled
}

fn response_to(request: &TxnOffsetCommit, error: ErrorCode) -> Message {
    Message::TxnOffsetCommitResponse {
        correlation: request.correlation,
        error,
    }
}
