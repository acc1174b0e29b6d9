//! The timers and steps of the group coordinator. As in Kafka, it runs on the leader of the offsets partition, and leaves every
//! other step to that leader.

use super::fail_over::{self, DeposedGroup};
use super::{Group, GroupState};
use crate::actors::partition::ParkedRequest;
use crate::actors::partition::actor::{PartitionActor, timed_out};
use crate::actors::{Input, Out, Outbox, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::ProducerIndex;
use crate::protocol::variation::Variation::*;
use crate::rules::groups::GroupRules;

/// The group's members are the first `members` producers.
#[inline]
pub(crate) fn timers(
    group: &Group,
    members: u8,
    rules: &GroupRules,
    budgets: &Budgets,
    mut arm: impl FnMut(Action),
) {
    let others = || {
        (0..members)
            .map(ProducerIndex)
            .filter(|member| *member != group.member)
    };
    if !group.unapplied.is_empty() {
        arm(Materialise);
    }
    if budgets.has(Fault::Rebalance) {
        arm(PrepareRebalance);
    }
    if budgets.has(Fault::MemberExpiry) {
        arm(ExpireMember);
    }
    if budgets.has(Fault::StaticReplacement) {
        others().map(ReplaceStaticMember).for_each(&mut arm);
    }
    if group.state == GroupState::PreparingRebalance {
        // A rebalance moves the input to another member, if there is one.
        if members == 1 {
            arm(CompleteRebalance(ProducerIndex(0)));
        } else {
            others().map(CompleteRebalance).for_each(&mut arm);
        }
    }
    if budgets.has(Fault::OffsetExpiry) && group.can_expire_offsets(rules) {
        arm(ExpireOffsets);
    }
}

pub(crate) struct GroupActor<'a> {
    pub leader: PartitionActor<'a>,
    pub group: &'a mut Group,
    /// The group coordinator on the previous leader.
    pub deposed: &'a mut Option<Box<DeposedGroup>>,
}

impl GroupActor<'_> {
    pub(crate) fn step(&mut self, input: &Input, outbox: &mut Outbox) -> Step {
        let ctx = self.leader.ctx;
        let group = &mut *self.group;
        let out = &mut outbox.out;
        match *input {
            // Requests and responses.
            Input::Action(Deliver { ref message, .. }) => {
                self.leader.learn_coordinator(message);
                self.receive(message, out)
            }
            Input::ArbitraryRequest(ArbitraryRequest { ref message, .. }) => {
                self.receive(message, out)
            }
            Input::Action(FailVerification(response)) => self.receive(
                &timed_out(response, ErrorCode::CoordinatorLoadInProgress),
                out,
            ),
            // The group responds to a marker in a later step, once it has applied the offsets.
            Input::Action(LoseMarkerResponse(_)) => Step::NotEnabled,

            // Offsets.
            Input::Action(Materialise) => group.apply_marker(self.leader.partition, &ctx, out),
            Input::Action(ExpireOffsets) if !self.leader.partition.recovering => {
                group.remove_expired_offsets(&ctx.rules.group)
            }

            // Membership.
            Input::Action(PrepareRebalance) => group.prepare_rebalance(),
            Input::Action(CompleteRebalance(member)) => group.complete_rebalance(member),
            Input::Action(ExpireMember) => group.expire_member(),
            Input::Action(ReplaceStaticMember(member)) => group.replace_static_member(member),

            // Leadership of the offsets partition.
            Input::Action(Restart(_)) => {
                group.unload(out);
                self.leader.step(input, outbox)
            }
            Input::Action(Promote(_)) => {
                group.retain_tombstone();
                self.leader.step(input, outbox)
            }
            Input::Action(Recover(_)) => {
                let step = self.leader.step(input, outbox);
                group.load_offsets(&ctx.rules.group, self.leader.partition);
                step
            }
            Input::Action(Varied(MoveGroup(_))) => {
                fail_over::move_group(group, self.leader.partition, self.deposed, ctx.rules, out)
            }
            Input::Action(Varied(FetchFromDeposedGroup(ref request))) => match self.deposed {
                Some(deposed) => deposed.offset_fetch(self.leader.partition, &ctx, request, out),
                None => Step::NotEnabled,
            },

            _ => self.leader.step(input, outbox),
        }
    }

    fn receive(&mut self, message: &Message, out: &mut Out) -> Step {
        let ctx = self.leader.ctx;
        let partition = &mut *self.leader.partition;
        match *message {
            Message::TxnOffsetCommit(ref request) => self
                .group
                .handle_txn_offset_commit(partition, &ctx, request, out),
            Message::WriteTxnMarkers(ref request) => self
                .group
                .handle_write_txn_markers(partition, &ctx, request, out),
            Message::OffsetFetch(ref request) => {
                if let Some(deposed) = self.deposed {
                    deposed.note_fetch_from_successor(request.producer);
                }
                self.group
                    .handle_offset_fetch(partition, &ctx, request, out)
            }
            Message::VerifyResponse {
                identity,
                sequence,
                error,
                ..
            } => {
                let Some(write) = partition.unpark(identity, sequence) else {
                    return Step::Handled;
                };
                let ParkedRequest::TxnOffsetCommit(request) = &write.request else {
                    return self.leader.resume_produce(&write, error, out);
                };
                let verified = (request, write.guard_stands);
                self.group
                    .txn_offset_commit_verified(partition, &ctx, verified, error, out)
            }
            _ => self.leader.receive(message, out),
        }
    }
}
