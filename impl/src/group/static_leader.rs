//! A static leader that has restarted. KIP-814.

use super::generation::GroupPhase;
use super::{GroupCoordinator, JoinGroup, JoinedMember};
use crate::types::Timestamp;

impl GroupCoordinator {
    /// If this request returns the static leader of a stable group, the member list for its response: it skips assignment
    /// but monitors topics again. That needs JoinGroup version 9; older clients get their previous member ID as the leader.
    #[must_use]
    pub fn returning_leader(&self, join: &JoinGroup, now: Timestamp) -> Option<Vec<JoinedMember>> {
        join.instance_id.as_ref()?;
        let mut group = self.groups.get(&join.group)?.clone();
        let is_new = join.member_id.as_str().is_empty();
        if !is_new || group.phase != GroupPhase::Stable {
            return None;
        }
        group.join(join, &self.config, now);
        let returns = group.phase == GroupPhase::Stable
            && group.leader.as_ref() == Some(&join.fresh_member_id);
        let response = group.joined(&join.fresh_member_id).filter(|_| returns);
        response.map(|it| it.members)
    }
}
