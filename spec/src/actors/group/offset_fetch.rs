//! OffsetFetch with require-stable: where a member starts to read.
//!
//! WHO: member to group coordinator. SOURCE: KIP-447; KAFKA-9346.

use super::deviations::bug;
use super::{Group, GroupState};
use crate::actors::partition::Partition;
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{Correlation, Message};

impl Group {
    /// Handles OffsetFetch of a member. A producer that does not own the input waits.
    pub fn handle_offset_fetch(
        &mut self,
        partition: &Partition,
        ctx: &Context<'_>,
        correlation: &Correlation,
        out: &mut Out,
    ) -> Step {
        let loads = partition.recovering && !bug::serves_while_loading(&ctx.rules.group);
        if loads || self.member != correlation.producer || self.state != GroupState::Stable {
            return Step::NotEnabled;
        }
        let unstable = !self.staged.is_empty() && !bug::ignores_pending_offsets(&ctx.rules.group);
        let error = if unstable {
            ErrorCode::UnstableOffsetCommit
        } else {
            ErrorCode::None
        };
        out.send(Message::OffsetFetchResponse {
            correlation: *correlation,
            error,
            offset: self.committed,
            generation: self.generation,
        });
        Step::Handled
    }
}
