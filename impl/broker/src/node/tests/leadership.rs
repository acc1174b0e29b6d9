//! The coordinators under pauses, clock jumps, corrupt logs and lost leadership.

use std::time::Duration;

use fencepost::coordinator::{Leadership, LogRecord};
use fencepost::group::{self, GroupCoordinator, JoinGroup};
use fencepost::types::{
    CoordinatorEpoch, GroupId, LeaderEpoch, MemberId, RequestId, Timestamp, TransactionVersion,
};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::{OffsetFetchRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::support::{config, frame, in_memory, response, step};
use crate::clock::Clock;
use crate::node::{Event, FaultCommand, Node, Unwatched};
use crate::state::config::NodeConfig;
use crate::state::queue::Work;
use crate::state::timers::TICK;

const SESSION_MS: i32 = 10_000;

fn clock(elapsed: Duration, ahead_ms: i64) -> Clock {
    Clock {
        now: Timestamp::from_millis(1_767_225_600_000)
            .plus_millis(elapsed.as_millis() as i64 + ahead_ms),
        elapsed,
    }
}

fn members(node: &Node) -> usize {
    let groups = node
        .state
        .replicas
        .groups
        .iter()
        .flat_map(GroupCoordinator::groups);
    groups.map(|(_, group)| group.members().len()).sum()
}

fn node_with_member() -> Node {
    let mut config = NodeConfig::new(("localhost".to_owned(), 9092), TransactionVersion::V2);
    config.group.initial_rebalance_delay_ms = 0;
    let mut node = Node::new(config, clock(Duration::ZERO, 0), Box::new(Unwatched));
    let join = JoinGroup {
        request: RequestId(u64::MAX),
        group: GroupId::new("g"),
        member_id: MemberId::new(""),
        instance_id: None,
        fresh_member_id: MemberId::new("m"),
        require_known_member_id: false,
        client_id: String::new(),
        client_host: String::new(),
        session_timeout_ms: SESSION_MS,
        rebalance_timeout_ms: SESSION_MS,
        protocol_type: "consumer".to_owned(),
        protocols: vec![("range".to_owned(), bytes::Bytes::new())],
    };
    node.router()
        .run_with(Work::Group(0, group::Event::JoinGroup(join)));

    node
}

/// A process may pause for a whole session timeout. Heartbeats sent during the pause are handled after this step.
#[test]
fn a_broker_pause_does_not_expire_member_sessions() {
    let session = Duration::from_millis(SESSION_MS as u64);
    let mut node = node_with_member();
    node.step(Event::Wake, clock(session * 2, 0));
    assert_eq!(members(&node), 1);
    let later = (1..=200).map(|sweeps| session * 2 + TICK * sweeps);
    later.for_each(|elapsed| drop(node.step(Event::Wake, clock(elapsed, 0))));
    assert_eq!(members(&node), 0, "the session expires without heartbeats");
}

#[test]
fn session_timeouts_use_the_monotonic_clock() {
    let session = SESSION_MS as u32 / TICK.as_millis() as u32;
    for set_by_ms in [0, 86_400_000, -86_400_000] {
        let mut node = node_with_member();
        for sweep in 1..=session {
            node.step(Event::Wake, clock(TICK * sweep, set_by_ms));
            let left = usize::from(sweep < session);
            assert_eq!(members(&node), left, "set by {set_by_ms} ms, {sweep}");
        }
    }
}

#[test]
fn a_corrupt_transaction_log_is_reported() {
    let mut node = in_memory(config());
    // A key whose transactional ID length exceeds the key.
    let corrupt = LogRecord {
        key: vec![0, 0, 0, 9].into(),
        value: None,
    };
    let (partition, coordinator_epoch) = (3, CoordinatorEpoch::new(1));
    for leadership in [
        Leadership::Elected {
            partition,
            coordinator_epoch,
        },
        Leadership::Replayed {
            partition,
            coordinator_epoch,
            records: vec![corrupt],
        },
        Leadership::Loaded {
            partition,
            coordinator_epoch,
        },
    ] {
        node.router().run_with(leadership);
    }

    let problems = node.take_problems();
    assert_eq!(problems.len(), 1, "{problems:?}");
    assert!(problems[0].starts_with("__transaction_state-3 cannot be served: "));
}

#[test]
fn offset_fetch_returns_not_coordinator_where_its_version_can() {
    let mut node = in_memory(config());
    let leader_epoch = LeaderEpoch::new(1000);
    node.router()
        .broadcast(&group::Event::BecomeFollower { leader_epoch });
    let topic = OffsetFetchRequestTopic::default()
        .with_name(TopicName("t".into()))
        .with_partition_indexes(vec![0]);
    let request = OffsetFetchRequest::default()
        .with_group_id(StrBytes::from("g").into())
        .with_topics(Some(vec![topic]));
    let error = ResponseError::NotCoordinator.code();
    for (version, expected) in [(1, (0, vec![error])), (2, (error, vec![]))] {
        let response =
            response::<OffsetFetchRequest>(version, step(&mut node, frame(version, &request)));
        let partitions = response.topics.iter().flat_map(|it| &it.partitions);
        assert_eq!(
            (
                response.error_code,
                partitions.map(|it| it.error_code).collect()
            ),
            expected
        );
    }
}

#[test]
fn messages_of_an_earlier_epoch_do_nothing_in_the_first_epoch() {
    let mut node = in_memory(config());
    for command in [FaultCommand::ResignLate, FaultCommand::LoadLate] {
        node.operate(command, clock(Duration::ZERO, 0));
    }
    assert_eq!(node.state.coordinator.partitions().len(), 50);
}
