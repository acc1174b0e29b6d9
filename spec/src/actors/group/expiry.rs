//! Offset expiry: committed offsets are deleted after the retention period.
//!
//! SOURCE: `offsets.retention.minutes`; KAFKA-19163 (pending transactional offsets pin the group).

use super::Group;
use super::deviations::bug;
use crate::actors::Step;
use crate::protocol::types::Payload;
use crate::rules::groups::GroupRules;

impl Group {
    /// Whether any offsets may expire, which requires that no transactional offset is pending (KAFKA-19163).
    pub fn can_expire_offsets(&self, rules: &GroupRules) -> bool {
        if self.staged.is_empty() {
            self.committed != Payload(0)
        } else {
            bug::expires_pending_offsets(rules)
        }
    }

    /// The group's offsets expire.
    pub fn remove_expired_offsets(&mut self, rules: &GroupRules) -> Step {
        if !self.can_expire_offsets(rules) {
            return Step::NotEnabled;
        }
        self.committed = Payload(0);
        self.staged.clear();
        Step::Handled
    }
}
