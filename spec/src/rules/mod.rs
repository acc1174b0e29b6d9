//! The protocol as a value. [`groups`] declares every rule, [`ProtocolRules::kafka`] is Apache Kafka's behaviour, and a
//! mutant is an edit of it. Handlers read these fields and never test which mutant is active.

#[macro_use]
mod macros;
mod choices;
mod clients;
mod field;
pub mod groups;
mod late_commit;
mod overrides;
pub mod precedence;
mod setting;
pub(crate) mod value;

pub use choices::{EpochRule, OpenRule};
pub use clients::{Client, Clients};
pub use groups::{ProtocolRules, Rule};
pub use setting::{NoSetting, Setting};

use crate::protocol::guard::{ADD_GUARDS, ADD_GUARDS_BEFORE_KAFKA_18660, AddGuard};
use crate::protocol::types::TransactionVersion;

impl ProtocolRules {
    /// Apache Kafka's rules at the given `transaction.version`.
    pub fn kafka(version: TransactionVersion) -> Self {
        let mut rules = groups::KAFKA;
        rules.transaction_version = version;
        rules
    }

    /// Kafka's rules on a broker with `transaction.two.phase.commit.enable=true` that implements all of KIP-939.
    pub fn with_kip_939(version: TransactionVersion) -> Self {
        let mut rules = Self::kafka(version);
        rules.two_phase = true;
        rules
    }

    /// The order of the checks of AddPartitionsToTxn and AddOffsetsToTxn.
    pub(crate) fn add_guards(&self) -> [AddGuard; 6] {
        if !self.add.pending_before_identity && self.precedence.add == ADD_GUARDS {
            return ADD_GUARDS_BEFORE_KAFKA_18660;
        }
        self.precedence.add
    }

    /// Whether the coordinator retries an error that it can report to no client.
    pub(crate) fn retries_internal_errors(&self) -> bool {
        self.repair.errors_are_retried || self.repair.internal_errors_are_retried
    }

    /// Whether a rule changes what the network or an operator may do.
    pub(crate) fn changes_environment(&self) -> bool {
        self.assume.no_late_coordinator_request
            || self.assume.no_late_write
            || self.assume.no_late_marker
            || self.allow.older_coordinator
            || self.allow.early_topic_deletion
    }
}
