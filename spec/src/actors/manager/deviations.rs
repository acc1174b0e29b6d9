//! Where the manager can differ from KIP-939. Under Kafka's rules, each function returns false.

use super::Manager;
use crate::rules::groups::AssumeRules;

/// Whether a prepared transaction gets no decision of its own, because an earlier one decides for it.
pub(super) fn decides_only_once(assume: &AssumeRules, manager: &Manager) -> bool {
    assume.one_database_decision && *manager != Manager::default()
}
