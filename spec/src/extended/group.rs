//! `offsets-fail-over`: the offsets partition gets a new leader, and the old group coordinator may not know.
//!
//! The old one can replicate no write, but it responds to OffsetFetch from memory.
//!
//! SOURCE: `CoordinatorRuntime`, in which a write without records completes as soon as no earlier write is pending; KAFKA-20634.

use super::state::{DeposedGroup, State};
use super::{ExtendedFault, ExtendedWorld};
use crate::error_code::ErrorCode;
use crate::group::MemberSet;
use crate::message::Message;
use crate::partition::{Partition, RecordKind, marker_response};
use crate::step::{Out, Step};
use crate::types::ProducerIndex;
use crate::world::{Action as Base, take_message};

impl ExtendedWorld {
    /// The new leader has only the replicated records, and loads the group from them.
    pub(super) fn move_group(&self, state: &mut State, out: &mut Out) -> Step {
        let world = &mut state.world;
        let (Some(group), Some(partition)) = (world.group.as_mut(), world.partitions.last_mut())
        else {
            return Step::NotEnabled;
        };
        let has_pending_write =
            partition.high_watermark < partition.log_end || !group.unapplied.is_empty();
        let keeps_responding = !has_pending_write && !self.rules.group_confirms_leadership;
        state.deposed_group = keeps_responding.then(|| {
            Box::new(DeposedGroup {
                group: (**group).clone(),
                has_moved: MemberSet::default(),
            })
        });
        if self.rules.deposed_group_acknowledges {
            // As a follower, its high watermark passes the offsets at which its own records were.
            out.messages
                .extend(partition.waiting.drain(..).map(|waiting| waiting.answer));
            let markers = group.unapplied.iter();
            out.messages
                .extend(markers.map(|marker| marker_response(marker, ErrorCode::None)));
            group.unload(&mut Out::default());
        } else {
            group.unload(out);
        }
        partition.fail_over(out)
    }

    pub(super) fn fetch_from_deposed(&self, state: &mut State, base: &Base, out: &mut Out) -> Step {
        let Base::Deliver {
            message: message @ Message::OffsetFetch(correlation),
            ..
        } = *base
        else {
            return Step::NotEnabled;
        };
        let ctx = self.world.context(state.world.version);
        take_message(&mut state.world, &message);
        match (
            state.deposed_group.as_deref_mut(),
            state.world.offsets_partition(),
        ) {
            (Some(deposed), Some(new)) if !deposed.has_moved.contains(correlation.producer) => {
                // Its own replica is not recovering.
                let own = Partition::new(new.index, new.pace);
                deposed.group.offset_fetch(&own, &ctx, &correlation, out)
            }
            (_, _) => Step::NotEnabled,
        }
    }

    /// A consumer does not return to the deposed coordinator. Its producer finds the coordinator on its own, so only fetches count.
    pub(super) fn note_fetch_from_successor(state: &mut State, member: ProducerIndex) {
        if let Some(deposed) = &mut state.deposed_group {
            deposed.has_moved = deposed.has_moved.with(member);
        }
    }

    /// Kafka acknowledges a marker only once it is replicated. `World` omits that wait, because it never truncates this partition.
    pub(super) fn marker_awaits_replication(&self, state: &State) -> bool {
        let (Some(group), Some(partition)) = (&state.world.group, state.world.offsets_partition())
        else {
            return false;
        };
        let unreplicated = partition.log.iter().filter(|record| {
            record.offset >= partition.high_watermark
                && matches!(record.kind, RecordKind::Marker(_))
        });
        // The queued markers are the last ones in the log.
        self.faults.has(ExtendedFault::OffsetsFailOver)
            && unreplicated.count() >= group.unapplied.len()
    }
}
