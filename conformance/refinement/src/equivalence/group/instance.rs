//! One instance of the model's group, for the offsets of one group and partition.
//!
//! It gets only the commits and markers that have been accepted, so its log is the part of the real log that concerns its key.

use super::input::{Fetched, correlation};
use crate::equivalence::forms::PARTITION;
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_lockstep::map::impl_error;
use fencepost_spec::actors::group::Group;
use fencepost_spec::actors::partition::{Pace, Partition};
use fencepost_spec::actors::{Context, Out};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{Message, TxnOffsetCommit, WriteTxnMarkers};
use fencepost_spec::types::{Offset, Payload};

#[derive(Clone, Debug, Hash)]
pub(super) struct Instance {
    pub group: Group,
    pub log: Partition,
}

impl Instance {
    pub(super) fn new() -> Self {
        Self {
            group: Group::default(),
            log: empty_log(),
        }
    }

    pub(super) fn stage(&mut self, context: &Context<'_>, request: &TxnOffsetCommit) {
        let accepted = TxnOffsetCommit {
            member: None,
            ..*request
        };
        let (log, out) = (&mut self.log, &mut Out::default());
        self.group.txn_offset_commit_verified(
            log,
            context,
            (&accepted, true),
            ErrorCode::None,
            out,
        );
    }

    pub(super) fn apply_marker(&mut self, context: &Context<'_>, marker: &WriteTxnMarkers) {
        let (log, out) = (&mut self.log, &mut Out::default());
        self.group
            .handle_write_txn_markers(log, context, marker, out);
        self.group.apply_marker(log, context, out);
    }

    /// OffsetFetch with `require_stable`.
    pub(super) fn fetch(&mut self, context: &Context<'_>) -> Fetched {
        let mut out = Out::default();
        self.group
            .handle_offset_fetch(&self.log, context, &correlation(0), &mut out);
        let [Message::OffsetFetchResponse { error, offset, .. }] = out.messages[..] else {
            unreachable!("a stable group responds to its owner");
        };
        match error {
            ErrorCode::None => Ok(committed(offset)),
            error => Err(code(error)),
        }
    }

    /// A new leader loads the records below `end`.
    pub(super) fn reload(&mut self, context: &Context<'_>, end: Offset) {
        let out = &mut Out::default();
        self.group.unload(out);
        fail_over(&mut self.log, context, end, out);
        self.group.load_offsets(&context.rules.group, &self.log);
    }
}

pub(super) fn empty_log() -> Partition {
    Partition::new(PARTITION, Pace::default())
}

/// Elects a leader that has the records below `end`.
pub(super) fn fail_over(log: &mut Partition, context: &Context<'_>, end: Offset, out: &mut Out) {
    log.high_watermark = end;
    log.fail_over(out);
    log.recover_state(context.rules);
}

/// The model's 0 means that nothing is committed.
pub(super) fn committed(offset: Payload) -> Option<Payload> {
    (offset != Payload(0)).then_some(offset)
}

pub(super) fn code(error: ErrorCode) -> ImplError {
    impl_error(error).expect("production has every code of the model")
}
