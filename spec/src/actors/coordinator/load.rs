//! Election: the new leader of the transaction-state partition loads the log, resumes prepared transactions and resends
//! their markers. The old leader resigns when it learns of the election.
//!
//! WHO: the broker itself. SOURCE: KIP-98; KAFKA-9307 (load replaces the cache).

use super::deviations::bug;
use super::{Coordinator, Role, Slot, Stage, Then, TransactionLog};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::RequestKind;
use crate::protocol::types::{CoordinatorEpoch, TransactionalId};

impl Coordinator {
    /// Becomes the leader at `epoch` and starts loading.
    pub fn on_election(&mut self, ctx: &Context<'_>, epoch: CoordinatorEpoch) {
        self.role = Role::Loading;
        self.epoch = epoch;
        if !bug::keeps_stale_cache(ctx.rules) {
            self.clear();
        }
    }

    /// Reads the replicated part of the log; the last record of each transactional ID wins. Prepared transactions
    /// resume, with markers for every partition in the record.
    pub fn load_log(&mut self, ctx: &Context<'_>, log: &TransactionLog, out: &mut Out) -> Step {
        if self.role != Role::Loading || self.epoch != log.epoch {
            return Step::NotEnabled;
        }
        self.role = Role::Leader;
        for (i, record) in log.committed.iter().enumerate() {
            let id = TransactionalId(i as u8);
            if bug::keeps_stale_cache(ctx.rules) && self.slot(id).metadata.is_some() {
                continue;
            }
            *self.slot(id) = Slot {
                metadata: *record,
                ..Slot::default()
            };
            let Some(metadata) = *record else {
                continue;
            };
            if let Some(result) = metadata.state.prepared()
                && !bug::does_not_resume(ctx.rules)
            {
                self.begin_completion(ctx, id, &metadata, result, out);
            }
        }
        Step::Handled
    }

    /// Resigns as leader. Requests waiting for an append fail with NOT_COORDINATOR.
    pub fn on_resignation(&mut self, ctx: &Context<'_>, out: &mut Out) {
        self.role = Role::Follower;
        out.coordinator_epoch = self.epoch;
        for i in 0..self.slots.len() {
            let pending = self.slots[i].pending;
            if let Some(Stage::Appending(then)) = pending.map(|p| p.stage) {
                reject_then(then, ErrorCode::NotCoordinator, out);
            }
        }
        for slot in &mut self.slots {
            slot.pending = None;
        }
        if !bug::keeps_stale_cache(ctx.rules) {
            self.clear();
        }
    }

    /// Restarts the broker, losing all in-memory state.
    pub fn crash(&mut self) {
        self.role = Role::Follower;
        self.clear();
    }

    fn clear(&mut self) {
        for slot in &mut self.slots {
            *slot = Slot::default();
        }
    }
}

/// Fails the request, if any, that is waiting for an append.
pub(crate) fn reject_then(then: Then, error: ErrorCode, out: &mut Out) {
    use crate::protocol::message::Message;
    match then {
        Then::RespondInit { correlation, .. } => {
            super::respond(out, correlation, RequestKind::InitProducerId, error);
        }
        Then::RespondAdd {
            correlation,
            request,
        } => super::respond(out, correlation, request, error),
        Then::RespondEnd { correlation, .. } => {
            super::respond(out, correlation, RequestKind::EndTxn, error);
        }
        Then::Fence {
            correlation: Some(correlation),
        } => {
            super::respond(out, correlation, RequestKind::InitProducerId, error);
        }
        Then::RespondVerify {
            partition,
            identity,
            sequence,
        } => {
            out.send(Message::VerifyResponse {
                partition,
                identity,
                sequence,
                error,
                coordinator_epoch: out.coordinator_epoch,
            });
        }
        Then::Fence { correlation: None }
        | Then::Timeout
        | Then::Complete
        | Then::Expire
        | Then::Nothing => {}
    }
}
