//! The timer: a transaction that has been open for longer than its timeout is fenced and aborted.
//!
//! WHO: the coordinator's sweep. SOURCE: KIP-98; KAFKA-6119 (fence first); KIP-939 (two-phase
//! transactions never time out).

use super::deviations::bug;
use super::{Coordinator, Role, Then, TransactionMetadata, TransactionState};
use crate::actors::{Context, Out, Step};
use crate::protocol::short_list::ShortList;
use crate::protocol::types::TransactionalId;
use crate::rules::ProtocolRules;

impl Coordinator {
    /// The open transaction of `id` that a timeout would end, if there is one.
    pub fn can_time_out(
        &self,
        rules: &ProtocolRules,
        id: TransactionalId,
    ) -> Option<&TransactionMetadata> {
        let slot = &self.slots[usize::from(id.0)];
        let metadata = slot.metadata.as_ref()?;
        let skipped = metadata.two_phase && !bug::times_out_two_phase(rules);
        let open = self.role == Role::Leader
            && slot.pending.is_none()
            && metadata.state == TransactionState::Ongoing;
        (open && !skipped).then_some(metadata)
    }

    /// Times out the open transaction of `id`.
    pub fn time_out(&mut self, ctx: &Context<'_>, id: TransactionalId, out: &mut Out) -> Step {
        if self.find_overdue(ctx.rules, id).is_none() {
            return Step::NotEnabled;
        }
        self.abort_overdue(ctx, id, out);
        Step::Handled
    }

    /// The first half of a timeout, which takes no lock. S7 excuses errors only for the transaction that it finds.
    pub(crate) fn find_overdue(
        &mut self,
        rules: &ProtocolRules,
        id: TransactionalId,
    ) -> Option<TransactionMetadata> {
        let overdue = *self.can_time_out(rules, id)?;
        if !self.ghost_timed_out.contains(&overdue.ghost) {
            self.ghost_timed_out.push(overdue.ghost);
            self.ghost_timed_out.sort_short();
        }
        Some(overdue)
    }

    /// The second half, which aborts whichever transaction is open by then.
    pub(crate) fn abort_overdue(&mut self, ctx: &Context<'_>, id: TransactionalId, out: &mut Out) {
        self.fence(ctx, id, Then::Timeout, None, out);
    }
}
