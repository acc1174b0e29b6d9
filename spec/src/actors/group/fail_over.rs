//! `offsets-fail-over`: the offsets partition gets a new leader, and the old group coordinator may not know.
//!
//! The old one can replicate no write, but it responds to OffsetFetch from memory.
//!
//! SOURCE: `CoordinatorRuntime`, in which a write without records completes as soon as no earlier write is pending; KAFKA-20634.

use super::deviations::{bug, repair};
use super::{Group, MemberSet};
use crate::actors::arrival::Arrival;
use crate::actors::partition::{Partition, RecordKind, marker_response};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{Correlation, Message};
use crate::protocol::types::ProducerIndex;
use crate::rules::ProtocolRules;

/// A group coordinator that has not learned of its successor.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DeposedGroup {
    pub(crate) group: Group,
    /// The members whose consumers have fetched offsets from the successor.
    pub(crate) has_moved: MemberSet,
}

/// The new leader has only the replicated records, and loads the group from them.
pub(super) fn move_group(
    group: &mut Group,
    partition: &mut Partition,
    rules: &ProtocolRules,
    out: &mut Out,
) -> Step {
    let has_pending_write =
        partition.high_watermark < partition.log_end || !group.unapplied.is_empty();
    let keeps_responding = !has_pending_write && !repair::confirms_leadership(rules);
    group.deposed = keeps_responding.then(|| {
        Box::new(DeposedGroup {
            group: Group {
                deposed: None,
                ..group.clone()
            },
            has_moved: MemberSet::default(),
        })
    });
    let mut error = ErrorCode::NotLeaderOrFollower;
    bug::acknowledge_truncated_writes(rules, partition, &mut error, out);
    out.messages.extend(
        group
            .unapplied
            .iter()
            .map(|marker| marker_response(marker, error)),
    );
    // A marker that is about to be truncated does not overwrite a tombstone.
    group.unapplied.truncate(
        group
            .unapplied
            .len()
            .saturating_sub(unreplicated_markers(partition)),
    );
    group.unload(&mut Out::default());
    partition.fail_over(out)
}

/// Whether the oldest marker that the group has not applied is still unreplicated.
pub(crate) fn next_marker_is_unreplicated(group: &Group, partition: &Partition) -> bool {
    // The queued markers are the last ones in the log.
    unreplicated_markers(partition) >= group.unapplied.len()
}

fn unreplicated_markers(partition: &Partition) -> usize {
    let unreplicated = partition
        .log
        .iter()
        .filter(|record| record.offset >= partition.high_watermark);
    unreplicated
        .filter(|record| matches!(record.kind, RecordKind::Marker(_)))
        .count()
}

impl DeposedGroup {
    /// Responds to OffsetFetch from memory.
    pub(super) fn offset_fetch(
        &mut self,
        successor: &Partition,
        ctx: &Context<'_>,
        request: &Correlation,
        out: &mut Out,
    ) -> Step {
        if self.has_moved.contains(request.producer) {
            return Step::NotEnabled;
        }
        // Its own replica is not recovering.
        let own = Partition::new(successor.index, successor.pace);
        let arrival = self.group.arrival(&own, &Message::OffsetFetch(*request));
        Arrival::handle(arrival, ctx, out, |out| {
            self.group.handle_offset_fetch(&own, ctx, request, out)
        })
    }

    /// A consumer does not return to the deposed coordinator. Its producer finds the coordinator on its own, so only fetches count.
    pub(super) fn note_fetch_from_successor(&mut self, member: ProducerIndex) {
        self.has_moved = self.has_moved.with(member);
    }
}
