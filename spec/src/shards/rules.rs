//! The rules of the design. A [mutant](super::Mutant) is an edit of them.

use crate::rules;
use crate::types::TransactionVersion;

#[derive(Clone, Debug)]
pub(super) struct Rules {
    pub protocol: rules::Rules,
    /// A marker leaves once its prepare record is committed.
    pub gate_markers: bool,
    /// A marker is acknowledged once it is committed.
    pub gate_marker_responses: bool,
    /// A verification succeeds once the record that added the partition is committed.
    pub gate_verifications: bool,
    /// A verification fails once the cause is committed.
    pub gate_rejections: bool,
    /// A receiver drops a message that is older, by its sender's term and sequence number, than one that it has handled.
    pub ordered_streams: bool,
    /// A leader drops a response to an earlier leader of its shard, because tokens restart in every term.
    pub check_term: bool,
    /// A verification that must wait is set aside, and the stream continues.
    pub hold_verifications: bool,
    /// A verification waits until the coordinator's metadata has the partition that sent it.
    pub verification_awaits_metadata: bool,
    /// A marker that times out is resent. Only metadata shows that a partition is deleted (KAFKA-20734).
    pub resend_markers: bool,
    /// The response to a marker that has timed out is ignored.
    pub ignore_late_responses: bool,
}

impl Rules {
    pub(super) fn design(version: TransactionVersion) -> Self {
        let mut protocol = rules::Rules::kafka(version);
        // Ordered streams do the guard's work under both versions: no successful verification arrives after a later marker.
        protocol.produce.compare_guard = false;
        Self {
            protocol,
            gate_markers: true,
            gate_marker_responses: true,
            gate_verifications: true,
            gate_rejections: true,
            ordered_streams: true,
            check_term: true,
            hold_verifications: true,
            verification_awaits_metadata: true,
            resend_markers: true,
            ignore_late_responses: true,
        }
    }
}
