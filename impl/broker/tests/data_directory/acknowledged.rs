//! Acknowledged state survives a kill.

use std::sync::Arc;

use bytes::Bytes;
use fencepost_storage::{Options, SimDisk};
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    GroupId, HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::broker::Broker;
use super::client::Client;

const GROUP: GroupId = GroupId(StrBytes::from_static_str("billing"));
const INSTANCE: StrBytes = StrBytes::from_static_str("till-1");

/// Joins as a newly started static member, without a member ID.
fn join(broker: &mut Broker) -> JoinGroupResponse {
    let protocol = JoinGroupRequestProtocol::default().with_name(StrBytes::from("range"));
    let request = JoinGroupRequest::default()
        .with_group_id(GROUP)
        .with_group_instance_id(Some(INSTANCE))
        .with_session_timeout_ms(10_000)
        .with_rebalance_timeout_ms(10_000)
        .with_protocol_type(StrBytes::from("consumer"))
        .with_protocols(vec![protocol]);
    let joined = broker.call(9, &request);
    assert_eq!(joined.error_code, 0);
    joined
}

/// KIP-345: the new member ID of a restarted static member fences its previous one.
#[test]
fn a_static_member_that_has_restarted_keeps_its_new_id() {
    let disk = SimDisk::new(1);
    let open = |seed| Broker::open(Arc::new(disk.clone()), Options::default(), seed);
    let mut broker = open(1);
    let first = join(&mut broker);
    let share = SyncGroupRequestAssignment::default()
        .with_member_id(first.member_id.clone())
        .with_assignment(Bytes::from_static(b"0"));
    let sync = SyncGroupRequest::default()
        .with_group_id(GROUP)
        .with_generation_id(first.generation_id)
        .with_member_id(first.member_id.clone())
        .with_group_instance_id(Some(INSTANCE))
        .with_protocol_type(first.protocol_type.clone())
        .with_protocol_name(first.protocol_name.clone())
        .with_assignments(vec![share]);
    assert_eq!(broker.call(5, &sync).error_code, 0);
    let restarted = join(&mut broker);
    assert_ne!(restarted.member_id, first.member_id);
    drop(broker);
    let mut broker = open(2);
    let beat = |broker: &mut Broker, member: &JoinGroupResponse| {
        let beat = HeartbeatRequest::default()
            .with_group_id(GROUP)
            .with_generation_id(member.generation_id)
            .with_member_id(member.member_id.clone())
            .with_group_instance_id(Some(INSTANCE));
        broker.call(4, &beat).error_code
    };
    const FENCED_INSTANCE_ID: i16 = 82;
    assert_eq!(beat(&mut broker, &restarted), 0);
    assert_eq!(beat(&mut broker, &first), FENCED_INSTANCE_ID);
}
