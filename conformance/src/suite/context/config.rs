//! What the runner fixes for every case.

use std::collections::BTreeMap;
use std::sync::{Arc, RwLock};
use std::time::Duration;

use fencepost_client::{Endpoint, VersionRange};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion;

use crate::suite::guarantees::Verdicts;
use crate::suite::managed_broker::ManagedBroker;
use crate::suite::restart_command::RestartCommand;

/// What every case of a run has in common.
#[derive(Clone, Debug)]
pub(crate) struct RunConfig {
    /// The bootstrap broker.
    pub bootstrap: Endpoint,
    /// For each read and write.
    pub timeout: Duration,
    /// For a whole case.
    pub case_limit: Duration,
    /// For a case's outcome to become visible.
    pub outcome_limit: Duration,
    /// The prefix of resource names.
    pub prefix: String,
    /// The supported API versions.
    pub apis: BTreeMap<i16, VersionRange>,
    /// The cluster's finalized level.
    pub transaction_version: i16,
    /// The model's rules.
    pub rules: ProtocolRules,
    /// Process control, if the suite started the broker.
    pub judge: Option<ManagedBroker>,
    /// Restarts a broker that the suite has not started.
    pub restart: Option<RestartCommand>,
    /// Concurrent walks hold it during requests that a leader may verify.
    pub verifications: Arc<RwLock<()>>,
    /// Present if the guarantees are judged.
    pub verdicts: Option<Arc<Verdicts>>,
}

impl RunConfig {
    /// The prefix of resource names.
    pub(crate) fn name(&self, case: &str) -> String {
        format!("{}-{}", self.prefix, case.replace('/', "-"))
    }
}

/// Kafka's rules at a finalized `transaction.version`.
pub(crate) fn rules_of(transaction_version: i16) -> ProtocolRules {
    ProtocolRules::with_kip_939(if transaction_version >= 2 {
        TransactionVersion::Tv2
    } else {
        TransactionVersion::Tv1
    })
}
