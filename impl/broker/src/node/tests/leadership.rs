//! The coordinators under pauses, clock jumps, corrupt logs and lost leadership.

use fencepost::coordinator::{Leadership, LogRecord};
use fencepost::group;
use fencepost::types::{CoordinatorEpoch, LeaderEpoch};

use super::*;
use crate::test_support::TICK_MS;

const SESSION_MS: i64 = 10_000;

fn with_member() -> Fixture {
    let mut broker = with_topic(1);
    let join = join_classic("g", &["range"], &"".into());
    broker.succeed(3, &join.with_session_timeout_ms(SESSION_MS as i32));
    broker
}

fn has_member(broker: &mut Fixture) -> bool {
    !broker.call(5, &describe_classic("g")).groups[0]
        .members
        .is_empty()
}

/// A process may pause for a whole session timeout. Heartbeats sent during the pause are handled after this step.
#[test]
fn a_broker_pause_does_not_expire_member_sessions() {
    let mut broker = with_member();
    broker.skip(2 * SESSION_MS);
    assert!(has_member(&mut broker));
    broker.run_for(2 * SESSION_MS);
    assert!(!has_member(&mut broker), "it sends no heartbeats");
}

#[test]
fn session_timeouts_use_the_monotonic_clock() {
    for jump_ms in [0, 86_400_000, -86_400_000] {
        let mut broker = with_member();
        broker.jump(jump_ms);
        broker.run_for(SESSION_MS - TICK_MS);
        assert!(has_member(&mut broker), "{jump_ms}");
        broker.skip(TICK_MS);
        assert!(!has_member(&mut broker), "{jump_ms}");
    }
}

#[test]
fn a_corrupt_transaction_log_is_reported() {
    let mut node =
        Fixture::in_memory(|config| config.coordinator.transaction_log_partitions = 4).node;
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
    let [problem] = <[_; 1]>::try_from(node.take_problems()).unwrap();
    assert!(problem.starts_with("__transaction_state-3 cannot be served: "));
}

#[test]
fn offset_fetch_returns_not_coordinator_where_its_version_can() {
    let mut broker = with_topic(1);
    let leader_epoch = LeaderEpoch::new(1000);
    let event = group::Event::BecomeFollower { leader_epoch };
    broker.node.router().broadcast(&event);
    for (version, is_top_level) in [(1, false), (2, true)] {
        let response = broker.call(version, &fetch_offset("g", "t"));
        assert_eq!(response.errors(), [NotCoordinator]);
        assert_eq!(response.topics.is_empty(), is_top_level);
    }
}

#[test]
fn messages_of_an_earlier_epoch_do_nothing_in_the_first_epoch() {
    let mut broker = Fixture::in_memory(|config| config.coordinator.transaction_log_partitions = 4);
    broker.operate(FaultCommand::ResignLate);
    broker.operate(FaultCommand::LoadLate);
    assert_eq!(broker.node.state.coordinator.partitions().len(), 4);
}
