//! Changes of position: a seek, and the group's committed offset after OffsetFetch.
//!
//! SOURCE: KIP-447; `SubscriptionState.seekValidated`, and `FetchCollector.fetchRecords`, which ignores a response for another offset.

use super::deviations::bug;
use super::{AbortFilter, Consumer, ConsumerContext};
use crate::actors::Step;
use crate::protocol::types::Offset;

impl Consumer {
    /// The application seeks. The offset may be that of a marker, or lie inside a transaction.
    pub(super) fn seek(&mut self, ctx: &ConsumerContext<'_>, offset: Offset) -> Step {
        if self.seeks_left == 0 || offset == self.position {
            return Step::NotEnabled;
        }
        self.seeks_left -= 1;
        self.move_to(ctx, offset)
    }

    /// Continues at `offset`. What the consumer has fetched or learned for its old position no longer applies.
    pub(super) fn move_to(&mut self, ctx: &ConsumerContext<'_>, offset: Offset) -> Step {
        self.is_assigned = true;
        self.position = offset;
        if !bug::keeps_old_fetch(ctx.rules) {
            self.fetch = None;
        }
        if !bug::keeps_old_filter(ctx.rules) {
            self.filter = AbortFilter::default();
        }
        Step::Handled
    }
}
