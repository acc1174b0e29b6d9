//! SyncGroup, of the classic group protocol.

use bytes::Bytes;
use fencepost::group::{Answer, Event, MemberIdentity, Response, SyncGroup};
use fencepost::types::{GroupId, MemberId};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::{SyncGroupRequest, SyncGroupResponse};
use kafka_protocol::protocol::StrBytes;

use super::classic_member;
use super::context::{Handled, RequestContext};
use super::convert::{member_identity, text};
use crate::state::pending::Outcome;
use crate::state::replicas::Groups;

/// From this version, a request must name the protocol (KIP-559).
const PROTOCOL_VERSION: i16 = 5;

pub(super) fn handle(mut cx: RequestContext<'_>, groups: &Groups) -> Handled {
    let request: SyncGroupRequest = cx.decode()?;
    let member = member_identity(
        request.generation_id,
        &request.member_id,
        request.group_instance_id.as_deref(),
    );
    let protocol = group_protocol(groups, &GroupId::new(&request.group_id), &member);
    let (protocol_type, protocol_name) = protocol
        .map(|(kind, name)| (text(kind), text(name)))
        .unzip();
    let differs = |sent: &Option<StrBytes>, actual: &Option<StrBytes>| {
        sent.is_some() && actual.is_some() && sent != actual
    };
    let lacks_protocol = request.protocol_type.is_none() || request.protocol_name.is_none();
    let generation = match cx.version() >= PROTOCOL_VERSION && lacks_protocol {
        true => Err(ResponseError::InconsistentGroupProtocol),
        false => classic_member::generation(&cx.access, groups, &request.group_id, &member),
    };
    match generation {
        Err(error) => cx.reject(error),
        // KIP-559.
        Ok(_)
            if differs(&request.protocol_type, &protocol_type)
                || differs(&request.protocol_name, &protocol_name) =>
        {
            cx.reject(ResponseError::InconsistentGroupProtocol)
        }
        Ok(generation) => {
            let assignments = request.assignments.iter().map(|it| {
                (
                    MemberId::new(&it.member_id),
                    Bytes::copy_from_slice(&it.assignment),
                )
            });
            cx.submit_to_group(&request.group_id, |request, group| {
                Event::SyncGroup(SyncGroup {
                    request,
                    group,
                    member_id: member.member_id,
                    instance_id: member.instance_id,
                    generation,
                    assignments: assignments.collect(),
                })
            });
        }
    }
    cx.respond_to_one(|outcome| match outcome {
        Outcome::Group(Response::Classic(Answer::SyncGroup(Ok(assignment)))) => {
            SyncGroupResponse::default()
                .with_assignment(assignment)
                .with_protocol_type(protocol_type)
                .with_protocol_name(protocol_name)
        }
        rejected => SyncGroupResponse::default().with_error_code(rejected.code()),
    })
}

/// The protocol type and name that apply to a member. `None` if the coordinator will reject the member, which takes precedence.
fn group_protocol<'a>(
    groups: &'a Groups,
    id: &GroupId,
    member: &MemberIdentity,
) -> Option<(&'a str, &'a str)> {
    let coordinator = groups.coordinator_of(id);
    let classic = coordinator.group(id).filter(|group| {
        group
            .check_generation(
                &member.member_id,
                member.instance_id.as_ref(),
                member.generation,
            )
            .is_ok()
    });
    match classic {
        Some(group) => Some((group.protocol_type(), group.protocol()?)),
        // In a KIP-848 group, each classic member has its own protocol.
        None => Some((
            "consumer",
            coordinator.protocol_of_classic(id, &member.member_id, member.generation)?,
        )),
    }
}
