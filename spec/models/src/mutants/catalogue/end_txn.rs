//! Mutants of EndTxn: its epochs, decision table, guards and response.

use super::super::plan::{equivalent, killed};
use super::Mutant;
use fencepost_spec::actors::coordinator::{
    EndTxnCell, EndTxnGuard, EndTxnRow, Freshness, TransactionState,
};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::properties::Id::*;
use fencepost_spec::rules::EpochRule;
use fencepost_spec::scenario::RuleSet::*;
use fencepost_spec::types::{TransactionResult, TransactionVersion};

pub(super) const M01A: Mutant = Mutant {
    id: "M01a",
    bug: "B01",
    description: "EndTxn does not bump the epoch.",
    edit: |r| r.end_txn.bump_epoch_at_prepare = false,
    plans: &[killed(Tv2, "retry", S1)],
};

pub(super) const M01B: Mutant = Mutant {
    id: "M01b",
    bug: "B01",
    description: "EndTxn in Ongoing accepts any epoch up to the stored one.",
    edit: |r| r.end_txn.epoch_rule = EpochRule::AtMost,
    plans: &[killed(Tv2, "retry", S2)],
};

pub(super) const M01C: Mutant = Mutant {
    id: "M01c",
    bug: "B01",
    description: "An EndTxn with the opposite result is treated as a retry.",
    edit: |r| r.end_txn.retry_needs_same_verb = false,
    plans: &[killed(Tv2, "timer", S1)],
};

pub(super) const M16A: Mutant = Mutant {
    id: "M16a",
    bug: "B16",
    description: "EndTxn ignores a pending transition, and accepts a commit in PrepareAbort.",
    edit: |r| {
        r.end_txn.guards_tv1 = [
            EndTxnGuard::MappingExists,
            EndTxnGuard::SameProducerId,
            EndTxnGuard::CurrentEpoch,
            EndTxnGuard::CurrentEpoch,
        ];
        r.end_txn.cell.insert(
            EndTxnCell {
                version: TransactionVersion::Tv1,
                state: TransactionState::PrepareAbort,
                result: TransactionResult::Commit,
                freshness: Freshness::Current,
            },
            EndTxnRow::Begin,
        );
    },
    plans: &[killed(Tv1, "retry", S12), killed(Tv1, "retry", L4)],
};

pub(super) const M16A_TV2: Mutant = Mutant {
    id: "M16a-tv2",
    bug: "B16",
    description: "A late EndTxn in PrepareAbort accepts a commit.",
    edit: |r| {
        r.end_txn.guards_tv2 = [
            EndTxnGuard::MappingExists,
            EndTxnGuard::SameProducerId,
            EndTxnGuard::CurrentEpoch,
            EndTxnGuard::CurrentEpoch,
        ];
        r.end_txn.cell.insert(
            EndTxnCell {
                version: TransactionVersion::Tv2,
                state: TransactionState::PrepareAbort,
                result: TransactionResult::Commit,
                freshness: Freshness::Retry,
            },
            EndTxnRow::Begin,
        );
    },
    plans: &[killed(Tv2, "timer", S12)],
};

pub(super) const M16B: Mutant = Mutant {
    id: "M16b",
    bug: "B16",
    description: "A commit of an aborted transaction succeeds.",
    edit: |r| {
        r.end_txn.cell.insert(
            EndTxnCell {
                version: TransactionVersion::Tv1,
                state: TransactionState::CompleteAbort,
                result: TransactionResult::Commit,
                freshness: Freshness::Current,
            },
            EndTxnRow::AlreadyDone,
        );
    },
    plans: &[equivalent(
        Tv1,
        "timer-once",
        S1,
        "the timeout bumps the epoch, which fences the commit",
        |r| r.log.timer_bumps_epoch = false,
    )],
};

pub(super) const M16B_TV2: Mutant = Mutant {
    id: "M16b-tv2",
    bug: "B16",
    description: "A late commit of an aborted transaction succeeds.",
    edit: |r| {
        r.end_txn.cell.insert(
            EndTxnCell {
                version: TransactionVersion::Tv2,
                state: TransactionState::CompleteAbort,
                result: TransactionResult::Commit,
                freshness: Freshness::Retry,
            },
            EndTxnRow::AlreadyDone,
        );
    },
    plans: &[killed(Tv2, "timer", S1)],
};

pub(super) const M17: Mutant = Mutant {
    id: "M17",
    bug: "B17",
    description: "A retried commit gets INVALID_TXN_STATE.",
    edit: |r| {
        r.end_txn.cell.insert(
            EndTxnCell {
                version: TransactionVersion::Tv1,
                state: TransactionState::CompleteCommit,
                result: TransactionResult::Commit,
                freshness: Freshness::Current,
            },
            EndTxnRow::Refuse(ErrorCode::InvalidTxnState),
        );
    },
    plans: &[killed(Tv1, "retry-once", S7)],
};

pub(super) const M17_TV2: Mutant = Mutant {
    id: "M17-tv2",
    bug: "B17",
    description: "A retried commit gets INVALID_TXN_STATE.",
    edit: |r| {
        r.end_txn.cell.insert(
            EndTxnCell {
                version: TransactionVersion::Tv2,
                state: TransactionState::CompleteCommit,
                result: TransactionResult::Commit,
                freshness: Freshness::Retry,
            },
            EndTxnRow::Refuse(ErrorCode::InvalidTxnState),
        );
    },
    plans: &[killed(Tv2, "retry-once", S7)],
};

pub(super) const M19C: Mutant = Mutant {
    id: "M19c",
    bug: "B19",
    description: "At an epoch overflow, EndTxn returns the old producer ID instead of NextProducerId.",
    edit: |r| r.end_txn.answer_next_identity = false,
    plans: &[killed(Tv2, "exhaustion", S14)],
};

pub(super) const M19D: Mutant = Mutant {
    id: "M19d",
    bug: "B19",
    description: "AddPartitionsToTxn and EndTxn check the producer ID before the pending transition.",
    edit: |r| {
        r.add.pending_before_identity = false;
        r.end_txn.guards_tv2 = [
            EndTxnGuard::MappingExists,
            EndTxnGuard::SameProducerId,
            EndTxnGuard::NoPendingTransition,
            EndTxnGuard::CurrentEpoch,
        ];
    },
    plans: &[killed(Tv2, "rotation", S7)],
};

pub(super) const M16A_COMMIT: Mutant = Mutant {
    id: "M16a-commit",
    bug: "B16",
    description: "The coordinator accepts another EndTxn while it is preparing a commit.",
    edit: |r| {
        r.end_txn.guards_tv1 = [
            EndTxnGuard::MappingExists,
            EndTxnGuard::SameProducerId,
            EndTxnGuard::CurrentEpoch,
            EndTxnGuard::CurrentEpoch,
        ];
        r.end_txn.cell.insert(
            EndTxnCell {
                version: TransactionVersion::Tv1,
                state: TransactionState::PrepareCommit,
                result: TransactionResult::Abort,
                freshness: Freshness::Current,
            },
            EndTxnRow::Begin,
        );
    },
    plans: &[killed(Tv1, "retry", S12)],
};

pub(super) const M17_M46: Mutant = Mutant {
    id: "M17+M46",
    bug: "B17",
    description: "The client reports every EndTxn error as success, to work around a broker that rejects retried commits.",
    edit: |r| {
        r.end_txn.cell.insert(
            EndTxnCell {
                version: TransactionVersion::Tv1,
                state: TransactionState::CompleteCommit,
                result: TransactionResult::Commit,
                freshness: Freshness::Current,
            },
            EndTxnRow::Refuse(ErrorCode::InvalidTxnState),
        );
        r.client.reports_end_error = false;
    },
    plans: &[killed(Tv1, "zombie", S1)],
};

pub(super) const M01A_M05: Mutant = Mutant {
    id: "M01a+M05",
    bug: "B01",
    description: "EndTxn keeps the epoch, and a partition accepts a marker with the epoch of the open transaction.",
    edit: |r| {
        r.end_txn.bump_epoch_at_prepare = false;
        r.strict_marker_epoch = false;
    },
    plans: &[killed(Tv2, "smoke", S18)],
};
