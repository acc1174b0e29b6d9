//! The rules of replication. All hold in a correct cluster; each mutant drops one.

use crate::journal;
use fencepost_spec::types::TransactionVersion;

#[derive(Clone, Debug)]
pub(super) struct Rules {
    /// What responses wait for, with commit in place of fsync.
    pub journal: journal::Rules,
    /// Raft's leader completeness, which needs voters that keep what they acknowledged.
    pub election_keeps_committed: bool,
    /// Raft's election safety, which needs voters that remember their votes.
    pub deposed_has_no_quorum: bool,
    /// Only a commit in its own term shows a leader how much of its log is committed (Raft, section 8).
    pub load_after_term_commit: bool,
    pub load_after_apply: bool,
    pub load_restores_sequences: bool,
    pub load_once_per_term: bool,
    pub resignation_drops_state: bool,
    /// Segments cannot be truncated.
    pub apply_only_committed: bool,
    pub retry_rejected_proposals: bool,
    /// A rejection waits for a quorum round begun after its request arrived, although it appends nothing.
    pub confirm_rejections: bool,
    /// So does a successful read.
    pub confirm_reads: bool,
    pub snapshot_replaces_logs: bool,
    pub unknown_outcome: UnknownOutcome,
}

/// What a resigning leader does with a response that still waits for commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum UnknownOutcome {
    Disconnect,
    RejectEndTxn,
    AcknowledgeProduce,
}

impl Rules {
    pub(super) fn correct(version: TransactionVersion) -> Self {
        Self {
            journal: journal::Rules::right(version),
            election_keeps_committed: true,
            deposed_has_no_quorum: true,
            load_after_term_commit: true,
            load_after_apply: true,
            load_restores_sequences: true,
            load_once_per_term: true,
            resignation_drops_state: true,
            apply_only_committed: true,
            retry_rejected_proposals: true,
            confirm_rejections: true,
            confirm_reads: true,
            snapshot_replaces_logs: true,
            unknown_outcome: UnknownOutcome::Disconnect,
        }
    }
}
