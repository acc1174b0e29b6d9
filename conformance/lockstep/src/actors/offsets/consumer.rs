//! Member IDs and instance IDs of the producers' consumers.

use crate::map::Unmapped;
use fencepost::types::{GenerationId, GroupInstanceId, MemberId};
use fencepost_spec::message::GroupMember;
use fencepost_spec::types::{Generation, ProducerIndex};

/// A producer's consumer. Under static membership a producer has one for each instance ID that it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::actors) struct Consumer {
    pub(in crate::actors) producer: ProducerIndex,
    pub(in crate::actors) instance: Option<u8>,
}

impl Consumer {
    /// The consumer with this member ID, or `None` for any other member.
    pub(super) fn named(member_id: &MemberId) -> Option<Self> {
        let mut numbers = member_id.as_str().strip_prefix("member-")?.split('-');
        let mut number = || numbers.next()?.parse().ok();
        Some(Self {
            producer: ProducerIndex(number()?),
            instance: number(),
        })
    }

    pub(in crate::actors) fn member_id(self) -> MemberId {
        MemberId::new(&match self.instance {
            None => format!("member-{}", self.producer.0),
            Some(instance) => format!("member-{}-{instance}", self.producer.0),
        })
    }

    pub(super) fn instance_id(self) -> Option<GroupInstanceId> {
        let id = |instance| GroupInstanceId::new(&format!("instance-{instance}"));
        self.instance.map(id)
    }
}

/// Converts a generation and member ID to the model's group member.
pub(in crate::actors) fn spec_member(
    generation: Option<GenerationId>,
    member_id: &MemberId,
) -> Result<Option<GroupMember>, Unmapped> {
    let Some(generation) = generation else {
        return Ok(None);
    };
    let unmapped = || Unmapped::new("member", member_id);
    Ok(Some(GroupMember {
        id: Consumer::named(member_id).ok_or_else(unmapped)?.producer,
        generation: Generation(u8::try_from(generation.get()).map_err(|_| unmapped())?),
    }))
}
