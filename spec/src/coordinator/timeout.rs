//! The timer: a transaction that has been open for longer than its timeout is fenced and aborted.
//!
//! WHO: the coordinator's sweep. SOURCE: KIP-98; KAFKA-6119 (fence first); KIP-939 (two-phase
//! transactions never time out).

use super::{Coordinator, Role, Then, TransactionMetadata, TransactionState};
use crate::rules::Rules;
use crate::step::{Context, Out, Step};
use crate::types::TransactionalId;

impl Coordinator {
    /// The open transaction of `id` that a timeout would end, if there is one.
    pub fn may_time_out(&self, rules: &Rules, id: TransactionalId) -> Option<&TransactionMetadata> {
        let slot = &self.slots[usize::from(id.0)];
        let metadata = slot.metadata.as_ref()?;
        let skipped = metadata.two_phase && rules.log.timer_skips_2pc;
        let open = self.role == Role::Leader
            && slot.pending.is_none()
            && metadata.state == TransactionState::Ongoing;
        (open && !skipped).then_some(metadata)
    }

    /// Times out the open transaction of `id`.
    pub fn timeout(&mut self, ctx: &Context<'_>, id: TransactionalId, out: &mut Out) -> Step {
        let Some(ghost) = self.may_time_out(ctx.rules, id).map(|m| m.ghost) else {
            return Step::NotEnabled;
        };
        if !self.ghost_timed_out.contains(&ghost) {
            self.ghost_timed_out.push(ghost);
            self.ghost_timed_out.sort_unstable();
        }
        self.fence(ctx, id, Then::Timeout, ctx.rules.log.timer_bumps_epoch, out);
        Step::Handled
    }
}
