//! Where the transaction log can differ from Kafka 4.4.0. Under Kafka's rules, each function returns false or `None`, and changes nothing.

use crate::rules::ProtocolRules;

/// Repairs of Kafka's defects. `tv2-fixed` and `--rules fencepost` turn some of them on.
pub(super) mod repair {
    use super::*;

    /// The coordinator keeps waiting for a record whose append has timed out.
    pub(crate) fn awaits_timed_out_append(rules: &ProtocolRules) -> bool {
        rules.retries_internal_errors()
    }
}
