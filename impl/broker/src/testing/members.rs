//! Group membership rules that the broker implements, outside the group state machine.

use bytes::Bytes;
use fencepost_storage::SimDisk;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::{GroupId, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest};
use kafka_protocol::protocol::StrBytes;

use super::TestBroker;
use super::connection::{Connection, Error};
use super::responses::with;

fn join(
    connection: &mut Connection,
    version: i16,
    member: &str,
    instance: Option<&'static str>,
) -> Result<JoinGroupResponse, Error> {
    let protocol = JoinGroupRequestProtocol::default()
        .with_name(StrBytes::from_static_str("range"))
        .with_metadata(Bytes::from_static(b"s"));
    let request = JoinGroupRequest::default()
        .with_group_id(GroupId(StrBytes::from_static_str("g")))
        .with_session_timeout_ms(10_000)
        .with_rebalance_timeout_ms(20_000)
        .with_member_id(StrBytes::from_string(member.to_owned()))
        .with_group_instance_id(instance.map(StrBytes::from_static_str))
        .with_protocol_type(StrBytes::from_static_str("consumer"))
        .with_protocols(vec![protocol]);
    Ok(connection.call(version, &request)?)
}

/// Apache Kafka 4.4.0 returns the same.
#[test]
fn a_restarted_static_leader_skips_the_assignment() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = Connection::open(broker.address())?;
    let mut join = |version| join(&mut connection, version, "", Some("i"));
    let first = join(9)?;
    assert_eq!(
        (first.leader.as_str(), first.members.len()),
        (first.member_id.as_str(), 1)
    );
    assert!(!first.skip_assignment);
    let mut other = Connection::open(broker.address())?;
    let mut sync = |member: &StrBytes, kind: Option<&'static str>| {
        let request = SyncGroupRequest::default()
            .with_group_id(GroupId(StrBytes::from_static_str("g")))
            .with_generation_id(1)
            .with_member_id(member.clone())
            .with_protocol_type(kind.map(StrBytes::from_static_str))
            .with_protocol_name(Some(StrBytes::from_static_str("range")));
        other.call(5, &request)
    };
    for kind in [Some("connect"), None] {
        let code = sync(&first.member_id, kind)?.error_code;
        assert_eq!(code, 23, "INCONSISTENT_GROUP_PROTOCOL");
    }
    let synced = sync(&first.member_id, Some("consumer"))?;
    assert_eq!(
        (synced.error_code, synced.protocol_name.as_deref()),
        (0, Some("range"))
    );
    let returned = join(9)?;
    assert_eq!(
        (returned.generation_id, returned.skip_assignment),
        (1, true)
    );
    assert_eq!(returned.leader, returned.member_id);
    assert_eq!(returned.members[0].member_id, returned.member_id);
    // An older client gets its previous member ID as the leader, so it also skips the assignment.
    let older = join(8)?;
    assert_eq!((older.leader, older.members.len()), (returned.member_id, 0));
    Ok(())
}

#[test]
fn join_group_returns_group_max_size_reached() -> Result<(), Error> {
    const GROUP_MAX_SIZE_REACHED: i16 = 81;
    let broker = with(&SimDisk::new(1), |config| {
        config.group.initial_rebalance_delay_ms = 0;
        config.group_max_size = 1;
    })?;
    let mut connection = Connection::open(broker.address())?;
    let first = join(&mut connection, 3, "", None)?;
    assert_eq!((first.error_code, first.generation_id), (0, 1));
    let second = join(&mut connection, 3, "", None)?;
    assert_eq!(second.error_code, GROUP_MAX_SIZE_REACHED);
    assert_eq!((second.generation_id, second.member_id.as_str()), (-1, ""));
    let again = join(&mut connection, 3, &first.member_id, None)?;
    assert_eq!((again.error_code, again.generation_id), (0, 1));
    Ok(())
}
