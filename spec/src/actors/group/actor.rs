//! The timers and steps of the group coordinator. As in Kafka, it runs on the leader of the offsets partition, and leaves every
//! other step to that leader.

use super::{Group, GroupState, fail_over};
use crate::actors::arrival::Arrival;
use crate::actors::partition::{LeaderContext, ParkedRequest, Partition, timed_out};
use crate::actors::{Actor, Context, Input, Out, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::Message;
use crate::protocol::types::{Payload, ProducerIndex};
use crate::protocol::variation::Variation::*;

impl Actor for Group {
    type Context<'a> = LeaderContext<'a>;
    type Host<'a> = &'a mut Partition;

    fn timers(&self, leader: &LeaderContext<'_>, budgets: &Budgets, mut arm: impl FnMut(Action)) {
        let others = || {
            (0..leader.members)
                .map(ProducerIndex)
                .filter(|member| *member != self.member)
        };
        if !self.unapplied.is_empty() {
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
        if self.state == GroupState::PreparingRebalance {
            // A rebalance moves the input to another member, if there is one.
            if leader.members == 1 {
                arm(CompleteRebalance(ProducerIndex(0)));
            } else {
                others().map(CompleteRebalance).for_each(&mut arm);
            }
        }
        if budgets.has(Fault::OffsetExpiry) && self.can_expire_offsets(&leader.broker.rules.group) {
            arm(ExpireOffsets);
        }
    }

    fn step(
        &mut self,
        leader: &LeaderContext<'_>,
        partition: &mut Partition,
        input: &Input,
        out: &mut Out,
    ) -> Step {
        let ctx = &leader.broker;
        match *input {
            // Requests and responses.
            Input::Action(Deliver { ref message, .. }) => {
                partition.learn_coordinator(leader, message);
                self.receive(ctx, partition, message, out)
            }
            Input::ArbitraryRequest(ArbitraryRequest { ref message, .. }) => {
                self.receive(ctx, partition, message, out)
            }
            Input::Action(FailVerification(response)) => self.receive(
                ctx,
                partition,
                &timed_out(response, ErrorCode::CoordinatorLoadInProgress),
                out,
            ),
            Input::Action(Varied(RejectRequest { ref message, .. })) => {
                self.reject_request(message, out)
            }
            // The group responds to a marker in a later step, once it has applied the offsets.
            Input::Action(LoseMarkerResponse(_)) => Step::NotEnabled,

            // Offsets.
            Input::Action(Materialise) => self.apply_marker(partition, ctx, out),
            Input::Action(ExpireOffsets) if !partition.recovering => {
                self.remove_expired_offsets(&ctx.rules.group)
            }

            // Membership.
            Input::Action(PrepareRebalance) => self.prepare_rebalance(),
            Input::Action(CompleteRebalance(member)) => self.complete_rebalance(member),
            Input::Action(ExpireMember) => self.expire_member(),
            Input::Action(ReplaceStaticMember(member)) => self.replace_static_member(member),

            // Leadership of the offsets partition.
            Input::Action(Restart(_)) => {
                self.unload(out);
                partition.step(leader, (), input, out)
            }
            Input::Action(Promote(_)) => {
                self.retain_tombstone();
                partition.step(leader, (), input, out)
            }
            Input::Action(Recover(_)) => {
                let step = partition.step(leader, (), input, out);
                self.load_offsets(&ctx.rules.group, partition);
                step
            }
            Input::Action(Varied(MoveGroup(_))) => {
                fail_over::move_group(self, partition, ctx.rules, out)
            }
            Input::Action(Varied(FetchFromDeposedGroup(ref request))) => match &mut self.deposed {
                Some(deposed) => deposed.offset_fetch(partition, ctx, request, out),
                None => Step::NotEnabled,
            },

            _ => partition.step(leader, (), input, out),
        }
    }
}

impl Group {
    /// Handles a request, or the response to a verification. `partition` is the offsets partition.
    pub fn receive(
        &mut self,
        ctx: &Context<'_>,
        partition: &mut Partition,
        message: &Message,
        out: &mut Out,
    ) -> Step {
        Arrival::handle(self.arrival(partition, message), ctx, out, |out| {
            self.dispatch(ctx, partition, message, out)
        })
    }

    /// `rejected-request`.
    fn reject_request(&self, request: &Message, out: &mut Out) -> Step {
        let error = ErrorCode::CoordinatorLoadInProgress;
        out.send(match *request {
            Message::TxnOffsetCommit(request) => Message::TxnOffsetCommitResponse {
                correlation: request.correlation,
                error,
            },
            Message::OffsetFetch(correlation) => Message::OffsetFetchResponse {
                correlation,
                error,
                offset: Payload(0),
                generation: self.generation,
            },
            _ => return Step::NotEnabled,
        });
        Step::Handled
    }

    fn dispatch(
        &mut self,
        ctx: &Context<'_>,
        partition: &mut Partition,
        message: &Message,
        out: &mut Out,
    ) -> Step {
        match *message {
            Message::TxnOffsetCommit(ref request) => {
                self.handle_txn_offset_commit(partition, ctx, request, out)
            }
            Message::WriteTxnMarkers(ref request) => {
                self.handle_write_txn_markers(partition, ctx, request, out)
            }
            Message::OffsetFetch(ref request) => {
                if let Some(deposed) = &mut self.deposed {
                    deposed.note_fetch_from_successor(request.producer);
                }
                self.handle_offset_fetch(partition, ctx, request, out)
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
                    return partition.resume_produce(ctx, &write, error, out);
                };
                let verified = (request, write.guard_stands);
                self.txn_offset_commit_verified(partition, ctx, verified, error, out)
            }
            _ => partition.dispatch(ctx, message, out),
        }
    }
}
