//! Where the group coordinator can differ from Kafka 4.4.0. Under Kafka's rules, each function returns false or `None`, and changes nothing.

use super::GroupState;
use crate::actors::Out;
use crate::actors::partition::Partition;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::types::Identity;
use crate::rules::ProtocolRules;
use crate::rules::groups::GroupRules;

/// Injected bugs. Each mutant turns on one of them; a KAFKA number means that Kafka once had it.
pub(super) mod bug {
    use super::*;

    // TxnOffsetCommit.

    /// KAFKA-15449: the offset is not verified with the transaction coordinator.
    pub(crate) fn skips_verification(rules: &GroupRules) -> bool {
        !rules.verify_staging
    }

    /// KAFKA-15784: the checks run before the verification, and not again at the append.
    pub(crate) fn checks_before_verification(rules: &GroupRules) -> bool {
        !rules.staging_atomic
    }

    /// A fenced producer's offset is appended.
    pub(crate) fn ignores_producer_epoch(rules: &GroupRules) -> bool {
        !rules.staging_checks_epoch
    }

    /// A replaced static member's offset is appended.
    pub(crate) fn ignores_instance_id(rules: &GroupRules) -> bool {
        !rules.check_instance
    }

    /// An unknown member's offset is appended.
    pub(crate) fn ignores_member_id(rules: &GroupRules) -> bool {
        !rules.check_member
    }

    /// An older generation's offset is appended, as before KIP-447.
    pub(crate) fn ignores_generation(rules: &GroupRules) -> bool {
        !rules.check_generation
    }

    // Markers.

    /// During a rebalance, a marker is acknowledged but not applied.
    pub(crate) fn ignores_marker(rules: &GroupRules, state: GroupState) -> bool {
        !rules.marker_in_any_state && state == GroupState::PreparingRebalance
    }

    /// KAFKA-17507: a marker is acknowledged at its append.
    pub(crate) fn acknowledges_before_applying(rules: &GroupRules) -> bool {
        !rules.ack_after_apply
    }

    /// A marker does not decide a pending offset of a higher epoch.
    pub(crate) fn spares_newer_offset(
        rules: &GroupRules,
        offset: Identity,
        marker: Identity,
    ) -> bool {
        !rules.staged_by_producer_id && offset.producer_epoch > marker.producer_epoch
    }

    /// A commit marker overwrites an offset that another transaction wrote later.
    pub(crate) fn keeps_offset_committed_last(rules: &GroupRules) -> bool {
        !rules.offsets_in_log_order
    }

    // OffsetFetch, expiry and fail-over.

    /// OffsetFetch is served before the offsets partition is loaded.
    pub(crate) fn serves_while_loading(rules: &GroupRules) -> bool {
        !rules.serve_after_load
    }

    /// OffsetFetch returns the committed offset while another is pending, as before KIP-447.
    pub(crate) fn ignores_pending_offsets(rules: &GroupRules) -> bool {
        !rules.fetch_waits_for_staged
    }

    /// KAFKA-19163: pending offsets expire with the group.
    pub(crate) fn expires_pending_offsets(rules: &GroupRules) -> bool {
        !rules.staged_pin_group
    }

    /// KAFKA-20634: a deposed coordinator acknowledges its writes. As a follower, its high watermark passes the offsets at which they were.
    pub(crate) fn acknowledge_truncated_writes(
        rules: &ProtocolRules,
        partition: &mut Partition,
        marker_error: &mut ErrorCode,
        out: &mut Out,
    ) {
        if rules.earlier.deposed_group_acknowledges {
            out.messages
                .extend(partition.waiting.drain(..).map(|waiting| waiting.answer));
            *marker_error = ErrorCode::None;
        }
    }
}

/// Repairs of Kafka's defects. `tv2-fixed` and `--rules fencepost` turn some of them on.
pub(super) mod repair {
    use super::*;

    /// A marker takes effect in the step that appends it.
    pub(crate) fn append_applies_marker(rules: &ProtocolRules) -> bool {
        rules.repair.append_applies_marker
    }

    /// A group coordinator confirms its leadership before it responds to OffsetFetch, so a deposed one does not respond.
    pub(crate) fn confirms_leadership(rules: &ProtocolRules) -> bool {
        rules.repair.group_confirms_leadership
    }
}
