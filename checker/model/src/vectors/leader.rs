//! The model's partition leader, without a coordinator. That of the offsets partition is also the group coordinator.

use super::execution::Start;
use super::step::{Actor, CORRELATION, Input, Membership, Output, Step};
use fencepost_spec::actors::group::{Group, GroupState, MemberSet};
use fencepost_spec::actors::partition::{Pace, Partition};
use fencepost_spec::actors::{Context, Out, Step as Handling};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, VerifyPartition};
use fencepost_spec::types::*;

#[derive(Clone, PartialEq)]
pub(super) struct LoneLeader {
    pub partition: Partition,
    pub group: Option<Group>,
    /// Its requests to the coordinator that have no response yet, oldest first.
    pub verifying: Vec<VerifyPartition>,
}

impl LoneLeader {
    /// The leader of an empty partition, which replicates each record at once.
    pub(super) fn start(index: PartitionIndex, group: Option<Group>) -> (Start, Self) {
        let start = match &group {
            Some(group) => Start::Group(Membership::of(group)),
            None => Start::Partition(index),
        };
        let leader = Self {
            partition: Partition::new(index, Pace::default()),
            group,
            verifying: Vec::new(),
        };
        (start, leader)
    }

    fn handle(&mut self, ctx: &Context<'_>, input: &Input, out: &mut Out) -> Option<()> {
        let handling = match *input {
            Input::Request(mut request) => {
                // The model tells by the correlation which member fetches.
                if let (Message::OffsetFetch(sender), Some(group)) = (&mut request, &self.group) {
                    sender.producer = group.member;
                }
                self.receive(ctx, &request, out)
            }
            Input::VerificationResult(position, error) if position < self.verifying.len() => {
                let request = self.verifying.remove(position);
                let response = Message::VerifyResponse {
                    partition: request.partition,
                    identity: request.identity,
                    sequence: request.sequence,
                    error,
                    coordinator_epoch: CoordinatorEpoch(0),
                };
                self.receive(ctx, &response, out)
            }
            Input::ExpireProducer(producer_id) => self.partition.evict(producer_id),
            Input::DeleteTopic if self.group.is_none() && self.verifying.is_empty() => {
                self.partition.delete(out);
                Handling::Handled
            }
            Input::ListOffsets if !self.partition.deleted => Handling::Handled,
            Input::Membership(membership) if is_expressible(&membership) => {
                let group = self.group.as_mut()?;
                group.state = membership.state;
                group.generation = membership.generation;
                group.member = membership.owner;
                group.members = membership.members;
                group.replaced = membership.replaced;
                Handling::Handled
            }
            Input::VerificationResult(..)
            | Input::DeleteTopic
            | Input::ListOffsets
            | Input::Membership(_)
            | Input::AppendResult(..)
            | Input::MarkerResult(..)
            | Input::Timeout
            | Input::ExpireIds
            | Input::Resign(_)
            | Input::Elect(_)
            | Input::Load(_) => Handling::NotEnabled,
        };
        match handling {
            Handling::Handled => Some(()),
            Handling::NotEnabled => None,
        }
    }

    fn receive(&mut self, ctx: &Context<'_>, message: &Message, out: &mut Out) -> Handling {
        let Some(group) = &mut self.group else {
            return self.partition.receive(ctx, message, out);
        };
        let handling = group.receive(ctx, &mut self.partition, message, out);
        // The model applies a marker to the offsets in a step of its own.
        if !group.unapplied.is_empty() {
            group.apply_marker(&self.partition, ctx, out);
        }
        handling
    }

    /// The offset of a batch that the producer state has.
    fn offset_of(&self, producer_id: ProducerId, sequence: Sequence) -> Option<Offset> {
        let mut batches = self.partition.producer(producer_id)?.batches.iter();
        Some(batches.rfind(|batch| batch.sequence == sequence)?.offset)
    }
}

/// Whether a list of members, of which only the owner is static, describes it.
fn is_expressible(membership: &Membership) -> bool {
    let is_back =
        |member| membership.replaced.contains(member) && membership.members.contains(member);
    let has_replaced = membership.replaced != MemberSet::default();
    !(0..8).map(ProducerIndex).any(is_back)
        && (!has_replaced || membership.members.contains(membership.owner))
}

impl Actor for LoneLeader {
    fn step(&mut self, ctx: &Context<'_>, input: Input) -> Option<Step> {
        let (mut out, length) = (Out::default(), self.partition.log.len());
        self.handle(ctx, &input, &mut out)?;
        let appended = self.partition.log.iter().skip(length);
        let mut outputs = Vec::from_iter(appended.copied().map(Output::Appended));
        for message in out.messages {
            if let Message::VerifyPartition(request) = message {
                // The model could not tell the two responses apart.
                let key = |request: &VerifyPartition| (request.identity, request.sequence);
                if self
                    .verifying
                    .iter()
                    .any(|other| key(other) == key(&request))
                {
                    return None;
                }
                self.verifying.push(request);
            }
            outputs.push(match message {
                Message::ProduceResponse {
                    identity,
                    sequence,
                    error: ErrorCode::None,
                    ..
                } => Output::Produced(
                    ErrorCode::None,
                    self.offset_of(identity.producer_id, sequence),
                ),
                Message::ProduceResponse { error, .. } => Output::Produced(error, None),
                _ => Output::Message(message),
            });
        }
        if input == Input::ListOffsets {
            outputs.push(Output::LastStableOffset(
                self.partition.last_stable_offset(),
            ));
        }
        Some(Step {
            input,
            outputs,
            cell: out.cell,
        })
    }

    fn awaited(&self) -> Option<Input> {
        if self.verifying.is_empty() {
            return None;
        }
        Some(Input::VerificationResult(0, ErrorCode::None))
    }

    fn observation(&self) -> Option<Input> {
        match self.group.as_ref().map(|group| group.state) {
            None => Some(Input::ListOffsets),
            Some(GroupState::Stable) => Some(Input::Request(Message::OffsetFetch(CORRELATION))),
            Some(GroupState::PreparingRebalance) => None,
        }
    }
}
