//! Group membership: which members, besides the input's owner, may commit its offsets.
//!
//! SOURCE: the classic group protocol; KIP-345 (static members); KIP-447.

use super::{Group, GroupState};
use crate::actors::Step;
use crate::protocol::types::ProducerIndex;

/// A set of members, each identified by its producer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MemberSet(u8);

impl MemberSet {
    /// Whether it holds this member.
    pub fn contains(self, member: ProducerIndex) -> bool {
        self.0 & (1 << member.0) != 0
    }

    /// The set with this member added.
    pub fn with(self, member: ProducerIndex) -> Self {
        Self(self.0 | 1 << member.0)
    }

    /// The set with this member removed.
    pub fn without(self, member: ProducerIndex) -> Self {
        Self(self.0 & !(1 << member.0))
    }
}

impl Group {
    /// Expires the owner's session: it leaves the group and a rebalance begins. Its instance ID is released, so a member
    /// that it replaced is then unknown instead of fenced.
    pub fn expire_member(&mut self) -> Step {
        if !self.members.contains(self.member) {
            return Step::NotEnabled;
        }
        if !self.replaced.contains(self.member) {
            self.replaced = MemberSet::default();
        }
        self.members = self.members.without(self.member);
        self.state = GroupState::PreparingRebalance;
        Step::Handled
    }

    /// A member takes over the owner's instance id and with it the input, without a rebalance: the
    /// generation stays.
    pub fn replace_static_member(&mut self, member: ProducerIndex) -> Step {
        let owns = self.members.contains(self.member) && self.member != member;
        if !owns || self.state != GroupState::Stable {
            return Step::NotEnabled;
        }
        self.members = self.members.without(self.member).with(member);
        self.replaced = self.replaced.with(self.member).without(member);
        self.member = member;
        Step::Handled
    }
}
