//! Inputs that are described relative to the model's state.

use super::input::{Commit, Election, Input, Rebalance, Target};
use super::model::{Model, NON_MEMBER};
use crate::equivalence::forms::{Epoch, MarkerForm, Retained, Timing, epoch, marker};
use crate::equivalence::producers::producer;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::GroupMember;
use fencepost_spec::types::*;

/// The model's offsets and values have 8 bits. Beyond this, no move has an input.
const LIMIT: u8 = 230;

#[derive(Clone, Debug)]
pub(in crate::equivalence) enum Move {
    Commit(CommitForm),
    /// The timing is that of its replication.
    Marker(ProducerId, MarkerForm, Timing),
    /// The response to the pending verification with this index, modulo their number.
    Verify(usize, ErrorCode),
    /// Up to this many batches are replicated.
    Replicate(usize),
    PrepareRebalance(usize),
    /// The group's next generation has this owner.
    Rebalance(usize, ProducerIndex, PreviousOwner),
    NewLeader(Retained, Election),
}

#[derive(Clone, Debug)]
pub(in crate::equivalence) struct CommitForm {
    pub(super) group: usize,
    /// `None` for OffsetCommit.
    pub(super) producer: Option<(ProducerId, Epoch, TransactionVersion)>,
    pub(super) committer: Committer,
    pub(super) targets: Vec<Target>,
    pub(super) verification: Timing,
    pub(super) replication: Timing,
}

/// The group metadata of a commit.
#[derive(Clone, Copy, Debug)]
pub(super) enum Committer {
    /// The owner, with its generation plus this number.
    Owner(i8),
    /// A consumer that may have joined or left, with the current generation.
    Consumer(ProducerIndex),
    Anonymous,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::equivalence) enum PreviousOwner {
    Stays,
    Leaves,
}

impl Committer {
    pub(super) const ALL: [Self; 6] = [
        Self::Owner(0),
        Self::Owner(-1),
        Self::Owner(1),
        Self::Consumer(ProducerIndex(0)),
        Self::Consumer(NON_MEMBER),
        Self::Anonymous,
    ];
}

impl CommitForm {
    /// A correct commit, which is verified and replicated at once.
    pub(super) fn correct(id: Option<ProducerId>, group: usize, partitions: &[usize]) -> Self {
        Self {
            group,
            producer: id.map(|id| (id, Epoch::Current, producer(id).protocol.version())),
            committer: Committer::Owner(0),
            targets: partitions.iter().copied().map(Target::Partition).collect(),
            verification: Timing::AtOnce,
            replication: Timing::AtOnce,
        }
    }

    fn commit(&self, model: &Model) -> Option<Commit> {
        let group = &model.groups[self.group];
        let member = match self.committer {
            Committer::Owner(difference) => Some(GroupMember {
                id: group.member,
                generation: Generation(group.generation.0.checked_add_signed(difference)?),
            }),
            Committer::Consumer(id) => Some(GroupMember {
                id,
                generation: group.generation,
            }),
            Committer::Anonymous => None,
        };
        let producer = match self.producer {
            Some((id, relation, version)) => {
                Some((Identity::new(id, epoch(&model.log, id, relation)?), version))
            }
            None => None,
        };
        // Every element has an offset of its own, so that each stored offset shows where it came from.
        let offsets = (model.last_value.0 + 1..).map(Payload);
        Some(Commit {
            tag: model.unused_tag(),
            group: self.group,
            producer,
            member,
            offsets: self.targets.iter().copied().zip(offsets).collect(),
        })
    }
}

impl Move {
    /// The correct marker for the producer's transaction, replicated at once.
    pub(super) fn end(id: ProducerId, result: TransactionResult) -> Self {
        Self::Marker(id, MarkerForm::ending(id, result), Timing::AtOnce)
    }

    pub(super) fn is_verified_at_once(&self) -> bool {
        matches!(self, Self::Commit(form) if form.verification == Timing::AtOnce)
    }

    pub(super) fn is_replicated_at_once(&self) -> bool {
        match self {
            Self::Commit(form) => form.replication == Timing::AtOnce,
            Self::Marker(.., timing) => *timing == Timing::AtOnce,
            Self::Verify(..)
            | Self::Replicate(_)
            | Self::PrepareRebalance(_)
            | Self::Rebalance(..)
            | Self::NewLeader(..) => false,
        }
    }

    /// Its first input in this state, if it has one.
    pub(super) fn input(&self, model: &Model) -> Option<Input> {
        if model.last_value.0 > LIMIT || model.longest_log() > LIMIT.into() {
            return None;
        }
        match *self {
            Self::Commit(ref form) => form.commit(model).map(Input::Commit),
            Self::Marker(id, form, _) => Some(Input::Marker(
                model.unused_tag(),
                marker(&model.log, id, form)?,
            )),
            Self::Verify(index, error) => {
                let index = index.checked_rem(model.unverified.len())?;
                Some(Input::Verified(model.unverified[index].clone(), error))
            }
            Self::Replicate(batches) => {
                let batches = batches.min(model.unreplicated_batches());
                (batches > 0).then_some(Input::Replicate(batches))
            }
            Self::PrepareRebalance(group) => Some(Input::PrepareRebalance(group)),
            Self::Rebalance(group, owner, previous_owner) => {
                let previous = model.groups[group].member;
                let leaves = previous_owner == PreviousOwner::Leaves && previous != owner;
                Some(Input::Rebalance(Rebalance {
                    group,
                    owner,
                    leaving: leaves.then_some(previous),
                }))
            }
            Self::NewLeader(retained, election) => Some(Input::NewLeader(retained, election)),
        }
    }
}
