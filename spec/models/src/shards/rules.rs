//! The rules of the design. A [mutant](super::Mutant) is an edit of them.

use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion;

#[derive(Clone, Debug)]
pub(super) struct Rules {
    pub protocol: ProtocolRules,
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
    /// A shard that has started serves no client until it has the controller's metadata.
    pub hold_after_start: bool,
    /// The controller reuses a topic's name only after every shard has acknowledged the deletion.
    pub reuse_awaits_shards: bool,
    /// A shard acknowledges metadata once it is committed.
    pub gate_metadata_responses: bool,
    /// A backup releases no leader until all hold. A client could otherwise write to one shard, and commit on another.
    pub release_after_all_hold: bool,
    /// A backup discards its positions if a hold has expired or a term has changed.
    pub discard_interrupted_backup: bool,
    /// After a recovery, the coordinator serves no request until it has removed every transactional ID.
    pub hold_while_fencing: bool,
    /// Meanwhile a marker that a partition rejects as outdated counts as written.
    pub skip_fenced_markers: bool,
    /// Each shard then aborts the transactions that are still open.
    pub abort_orphans: bool,
    /// After a recovery, another shard's marker commits no transaction of an earlier epoch.
    pub check_restored_epoch: bool,
    /// A shard reports its truncations again to a recovered group coordinator.
    pub repeat_truncations: bool,
    /// A truncation that the log no longer has lowers the committed offset too.
    pub compare_truncations: bool,
    /// A group coordinator that learns of a truncation removes the group's members.
    pub remove_members: bool,
    /// A truncation that the log no longer has lowers the offset to the start of the transactions that were open at it.
    pub reread_reverted_aborts: bool,
    /// So does a new one, after an earlier recovery of any shard.
    pub reread_open_transactions: bool,
}

impl Rules {
    pub(super) fn design(version: TransactionVersion) -> Self {
        let mut protocol = ProtocolRules::kafka(version);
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
            hold_after_start: true,
            reuse_awaits_shards: true,
            gate_metadata_responses: true,
            release_after_all_hold: true,
            discard_interrupted_backup: true,
            hold_while_fencing: true,
            skip_fenced_markers: true,
            abort_orphans: true,
            check_restored_epoch: true,
            repeat_truncations: true,
            compare_truncations: true,
            remove_members: true,
            reread_reverted_aborts: true,
            reread_open_transactions: true,
        }
    }
}
