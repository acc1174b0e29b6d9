//! The case's consumer group.

use std::collections::BTreeMap;

use fencepost_client::{GroupMember, Router};

/// A KIP-848 member's name in reports, and its instance ID.
type ConsumerName = (&'static str, Option<&'static str>);

/// The group's ID, and its members, which cleanup removes.
#[derive(Debug)]
pub(crate) struct Group {
    id: String,
    /// The IDs of further groups, which have only offsets.
    pub others: Vec<String>,
    /// The classic member that the model knows.
    member: Option<GroupMember>,
    /// A second one, whose JoinGroup keeps a rebalance open.
    joining: Option<GroupMember>,
    /// Connections that wait for a JoinGroup response.
    waiting: Vec<Router>,
    /// The names of other classic members, by member ID.
    classic_names: BTreeMap<String, &'static str>,
    /// KIP-848 members, by member ID.
    consumers: BTreeMap<String, ConsumerName>,
}

impl Group {
    pub(super) fn new(prefix: &str) -> Self {
        Self {
            id: format!("{prefix}-group"),
            others: Vec::new(),
            member: None,
            joining: None,
            waiting: Vec::new(),
            classic_names: BTreeMap::new(),
            consumers: BTreeMap::new(),
        }
    }

    /// The group ID.
    pub(crate) fn id(&self) -> String {
        self.id.clone()
    }

    /// The member that the model knows.
    pub(crate) const fn member(&self) -> Option<&GroupMember> {
        self.member.as_ref()
    }

    /// Replaces the member that the model knows, and returns the previous one.
    pub(crate) const fn replace_member(
        &mut self,
        member: Option<GroupMember>,
    ) -> Option<GroupMember> {
        std::mem::replace(&mut self.member, member)
    }

    /// Records the member that is about to begin a rebalance.
    pub(crate) fn set_joining(&mut self, member: GroupMember) {
        self.joining = Some(member);
    }

    /// Keeps the connection of a pending JoinGroup open until the case ends.
    pub(crate) fn keep_open(&mut self, router: Router) {
        self.waiting.push(router);
    }

    /// Records another classic member.
    pub(crate) fn add_classic(&mut self, member_id: String, name: &'static str) {
        self.classic_names.insert(member_id, name);
    }

    /// A classic member's name in reports.
    pub(crate) fn classic_name(&self, member_id: &str) -> &'static str {
        self.classic_names
            .get(member_id)
            .copied()
            .unwrap_or("an unknown member")
    }

    /// Returns all classic members, and no longer tracks them.
    pub(crate) fn take_classic(&mut self) -> Vec<GroupMember> {
        let others = std::mem::take(&mut self.classic_names).into_keys();
        let others = others.map(|member_id| GroupMember {
            member_id,
            ..GroupMember::unknown()
        });
        let members = self.member.take().into_iter().chain(self.joining.take());
        members.chain(others).collect()
    }

    /// Records a KIP-848 member.
    pub(crate) fn add_consumer(&mut self, member_id: String, name: ConsumerName) {
        self.consumers.insert(member_id, name);
    }

    /// A KIP-848 member's name in reports.
    pub(crate) fn consumer_name(&self, member_id: &str) -> &'static str {
        self.consumers.get(member_id).map_or("?", |it| it.0)
    }

    /// Whether a KIP-848 member has joined.
    pub(crate) fn has_consumers(&self) -> bool {
        !self.consumers.is_empty()
    }

    /// Returns all KIP-848 members, and no longer tracks them.
    pub(crate) fn take_consumers(&mut self) -> BTreeMap<String, ConsumerName> {
        std::mem::take(&mut self.consumers)
    }
}
