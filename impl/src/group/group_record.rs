//! Converts a classic group to and from its record in `__consumer_offsets`.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::generation::{Group, GroupPhase, Member};
use crate::records::group_metadata::GroupMetadataValue;
use crate::types::{GenerationId, GroupInstanceId, MemberId, Offset, Timestamp};

/// Restores a group from its record. Session timeouts start when loading completes.
pub(super) fn group(value: GroupMetadataValue, record_offset: Offset) -> Group {
    let protocol = value.protocol.clone().unwrap_or_default();
    let members: BTreeMap<MemberId, Member> = value
        .members
        .into_iter()
        .map(|it| {
            let member = Member {
                instance_id: it.group_instance_id.as_deref().map(GroupInstanceId::new),
                client_id: it.client_id,
                client_host: it.client_host,
                session_timeout_ms: it.session_timeout_ms,
                rebalance_timeout_ms: it.rebalance_timeout_ms,
                protocols: vec![(protocol.clone(), it.subscription)],
                assignment: it.assignment,
                session_deadline: Timestamp::from_millis(0),
                joining: None,
                syncing: None,
            };
            (MemberId::new(&it.member_id), member)
        })
        .collect();
    Group {
        phase: match &value.leader {
            _ if members.is_empty() => GroupPhase::Empty,
            Some(_) => GroupPhase::Stable,
            // It was downgraded from KIP-848 and has not rebalanced yet.
            None => GroupPhase::PreparingRebalance,
        },
        generation: GenerationId::from_wire(value.generation),
        protocol_type: value.protocol_type,
        protocol: value.protocol,
        leader: value.leader.as_deref().map(MemberId::new),
        members,
        state_timestamp: value.current_state_timestamp,
        record_offset: Some(record_offset),
        ..Group::default()
    }
}

/// The group's metadata record.
pub(super) fn metadata(group: &Group) -> GroupMetadataValue {
    let protocol = group.protocol.clone().unwrap_or_default();
    let member =
        |(id, member): (&MemberId, &Member)| crate::records::group_metadata::MemberMetadata {
            member_id: id.as_str().to_owned(),
            group_instance_id: member.instance_id.as_ref().map(|id| id.as_str().to_owned()),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            rebalance_timeout_ms: member.rebalance_timeout_ms,
            session_timeout_ms: member.session_timeout_ms,
            subscription: member.subscription(&protocol),
            assignment: Bytes::clone(&member.assignment),
        };
    GroupMetadataValue {
        protocol_type: group.protocol_type.clone(),
        generation: GenerationId::to_wire(group.generation),
        protocol: group.protocol.clone(),
        leader: group.leader.as_ref().map(|id| id.as_str().to_owned()),
        current_state_timestamp: group.state_timestamp,
        members: group.members.iter().map(member).collect(),
    }
}
