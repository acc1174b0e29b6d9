//! A late request of every API and version, after everything that retires its connection.

use std::ops::RangeInclusive;

use bytes::Bytes;
use fencepost::partition::WriteTxnMarker;
use fencepost::types::TransactionResult::{self, Abort as Aborted, Commit as Committed};
use fencepost::types::TransactionVersion::{self, V1, V2};
use fencepost::types::{self, CoordinatorEpoch, ProducerEpoch, RequestId, TopicPartition};

use super::*;
use crate::node::{ConnectionId, Reply, Request};
use crate::protocol::split;
use crate::security::session::Session;
use crate::state::shard_message::{self, ShardMessage};
use crate::state::software::Software;
use crate::state::topology::LeaderId;

const ID: &str = "payments";
const HOUR_MS: i64 = 60 * 60 * 1000;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Api {
    AddPartitions,
    AddOffsets,
    Commit,
    Abort,
    Produce,
    CommitOffset,
}

use Api::{Abort, AddOffsets, AddPartitions, Commit, CommitOffset, Produce};

const COORDINATOR: &[Api] = &[AddPartitions, AddOffsets, Commit, Abort];
const WRITES: &[Api] = &[Produce, CommitOffset];
const ALL: &[Api] = &[
    AddPartitions,
    AddOffsets,
    Commit,
    Abort,
    Produce,
    CommitOffset,
];

impl Api {
    /// Its TV1 versions, and its first TV2 version if clients have one.
    fn versions(self) -> (RangeInclusive<i16>, Option<i16>) {
        match self {
            AddPartitions => (0..=3, None),
            AddOffsets => (0..=4, None),
            Commit | Abort | CommitOffset => (0..=4, Some(5)),
            Produce => (3..=11, Some(12)),
        }
    }

    fn frame(self, version: i16, producer: ProducerId) -> Bytes {
        match self {
            AddPartitions => frame(version, &add_partition(ID, producer, "t", 0)),
            AddOffsets => frame(version, &add_offsets(ID, producer, "g")),
            Commit => frame(version, &abort(ID, producer).with_committed(true)),
            Abort => frame(version, &abort(ID, producer)),
            Produce => {
                let batch = transactional(producer.0, 0).write().unwrap();
                let request = produce("t", 0, &batch).with_transactional_id(Some(name(ID)));
                frame(version, &request)
            }
            CommitOffset => frame(version, &commit_txn_offset(ID, producer, "g", "t")),
        }
    }
}

/// What happens while the late request's connection is silent.
#[derive(Clone, Copy, Debug)]
enum Step {
    /// The producer sends this on its current connection.
    Send(Api),
    /// It continues on a new connection.
    Reconnect,
    /// Another shard coordinates the transactional ID.
    CoordinatorElsewhere,
    /// That shard sends the partition a marker.
    Marker(TransactionResult, TransactionVersion),
    /// The node is elected, and has led before.
    Election,
    Hours(i64),
}

use Step::{CoordinatorElsewhere, Election, Hours, Marker, Reconnect, Send};

/// Each history, and the TV1 requests for which it retires a connection that was open before it.
#[rustfmt::skip]
const TABLE: &[(&[Step], &[Api])] = &[
    (&[Send(AddPartitions), Send(Produce)], &[]),
    (&[Send(AddPartitions), Send(Commit)], COORDINATOR),
    (&[Send(AddPartitions), Reconnect, Send(Commit)], COORDINATOR),
    (&[Send(AddPartitions), Send(Abort)], ALL),
    (&[Send(AddOffsets), Send(Abort)], ALL),
    (&[Send(AddPartitions), Send(Abort), Send(AddOffsets), Send(Commit), Send(Produce)], ALL),
    (&[Send(AddPartitions), Send(Commit), Send(AddPartitions), Send(Produce)], COORDINATOR),
    (&[Send(AddPartitions), Reconnect, Send(Abort)], ALL),
    (&[Send(AddOffsets), Send(CommitOffset)], &[CommitOffset]),
    (&[CoordinatorElsewhere, Send(CommitOffset)], &[CommitOffset]),
    (&[CoordinatorElsewhere, Marker(Aborted, V1)], WRITES),
    (&[CoordinatorElsewhere, Marker(Aborted, V2), Send(Produce)], &[]),
    (&[CoordinatorElsewhere, Marker(Committed, V1), Send(Produce)], &[]),
    (&[Election], ALL),
    (&[CoordinatorElsewhere, Election], WRITES),
    // A producer expires after a day without a request.
    (&[Send(AddPartitions), Reconnect, Send(Abort), Hours(23)], ALL),
    (&[Send(AddPartitions), Reconnect, Send(Abort), Hours(26)], &[]),
    (&[Send(AddPartitions), Send(Commit), Hours(23), Send(Commit), Hours(23)], COORDINATOR),
    (&[CoordinatorElsewhere, Send(CommitOffset), Hours(23)], &[CommitOffset]),
    (&[CoordinatorElsewhere, Send(CommitOffset), Hours(26)], &[]),
    (&[Election, Hours(26)], ALL),
];

/// Whether the request gets the fence's error.
fn is_rejected(broker: &mut Fixture, connection: ConnectionId, frame: Bytes) -> bool {
    let fenced = broker.node.state.config.fenced_requests.clone();
    let before = fenced.count();
    let error = match split(frame.clone()).unwrap().0.api_key == ApiKey::Produce as i16 {
        true => NotEnoughReplicas,
        false => CoordinatorLoadInProgress,
    };
    let mut request = Request::new(frame, Session::anonymous());
    request.lookup.software = Software::Other;
    broker.step(Event::Request {
        connection,
        request,
    });
    let reply = broker.take_reply(connection);
    let is_counted = fenced.count() > before;
    if is_counted {
        let code = error.code().to_be_bytes();
        let has_error = matches!(&reply, Some(Reply::Frame(it)) if it[8..].windows(2).any(|bytes| bytes == code));
        assert!(has_error, "{reply:?}");
    }
    is_counted
}

/// A broker after this history, its producer, and a connection from before the history.
fn after(history: &[Step], has_fence: bool) -> (Fixture, ProducerId, ConnectionId) {
    let mut broker = Fixture::in_memory(|config| config.connection_fence = has_fence);
    broker.create_topic("t", 1);
    let producer = broker.init_producer(ID);
    let (stalled, mut current) = (broker.connect(), broker.connect());
    for step in history {
        match *step {
            Send(api) => assert!(!is_rejected(&mut broker, current, api.frame(3, producer))),
            Reconnect => current = broker.connect(),
            CoordinatorElsewhere => broker.operate(FaultCommand::Resign),
            Marker(result, transaction_version) => {
                let marker = WriteTxnMarker {
                    request: RequestId(u64::MAX),
                    producer_id: types::ProducerId::new(producer.0),
                    producer_epoch: ProducerEpoch::ZERO,
                    result,
                    coordinator_epoch: CoordinatorEpoch::new(0),
                    transaction_version,
                };
                let topics = &broker.node.state.replicas.topics;
                let at = topics.partition_id(&TopicPartition::new("t", 0)).unwrap();
                let message = ShardMessage::WriteMarker(shard_message::Marker(at, marker));
                let from = LeaderId {
                    shard: 1,
                    lineage: Default::default(),
                    term: 1,
                };
                let clock = broker.node.state.timers.clock();
                broker.node.receive(from, vec![message], clock);
            }
            Election => broker.node.retire_connections(),
            Hours(count) => (0..count).for_each(|_| broker.skip(HOUR_MS)),
        }
    }
    (broker, producer, stalled)
}

/// Whether the request is rejected on a connection from before the history, and on one from after it.
fn verdicts(history: &[Step], has_fence: bool, api: Api, version: i16) -> [bool; 2] {
    [true, false].map(|is_late| {
        let (mut broker, producer, stalled) = after(history, has_fence);
        let connection = if is_late { stalled } else { broker.connect() };
        is_rejected(&mut broker, connection, api.frame(version, producer))
    })
}

/// Requests that one client may have in flight together.
fn distinct_requests(producer: ProducerId) -> Vec<Bytes> {
    let mut next = transactional(producer.0, 0);
    next.producer = Some(batch_producer(producer.0, 0, 1));
    let next = produce("t", 0, &next.write().unwrap()).with_transactional_id(Some(name(ID)));
    let mut frames = Vec::from_iter(ALL.iter().map(|api| api.frame(3, producer)));
    frames.extend([
        frame(3, &next),
        frame(3, &add_partition(ID, producer, "t", 1)),
        frame(3, &add_offsets(ID, producer, "h")),
        frame(3, &commit_txn_offset(ID, producer, "h", "t")),
        frame(3, &commit_txn_offset(ID, producer, "g", "u")),
    ]);
    frames
}

#[test]
fn only_the_retry_of_a_rejected_request_renews_its_connection() {
    for retried in 0..distinct_requests(ProducerId(0)).len() {
        let (mut broker, producer, stalled) = after(&[Election], true);
        let frames = distinct_requests(producer);
        for (number, frame) in frames.iter().enumerate() {
            assert!(is_rejected(&mut broker, stalled, frame.clone()), "{number}");
        }
        for frame in frames.iter().cycle().skip(retried).take(frames.len()) {
            assert!(
                !is_rejected(&mut broker, stalled, frame.clone()),
                "{retried}"
            );
        }
    }
}

#[test]
fn a_commit_that_repeats_only_one_offset_is_no_retry() {
    let (mut broker, producer, stalled) = after(&[Election], true);
    let commit = |offset| {
        let mut request = commit_txn_offset(ID, producer, "g", "t");
        let partitions = &mut request.topics[0].partitions;
        let busy = partitions[0].clone().with_partition_index(1);
        partitions.push(busy.with_committed_offset(offset));
        frame(3, &request)
    };
    assert!(is_rejected(&mut broker, stalled, commit(1)));
    assert!(is_rejected(&mut broker, stalled, commit(2)));
    assert!(!is_rejected(&mut broker, stalled, commit(1)));
}

#[test]
fn a_late_tv1_request_is_rejected_exactly_where_its_connection_is_retired() {
    for (history, retired) in TABLE {
        for api in ALL {
            let (tv1, tv2) = api.versions();
            for version in tv1.clone().chain(tv2) {
                let is_retired = retired.contains(api) && tv1.contains(&version);
                let found = verdicts(history, true, *api, version);
                assert_eq!(
                    found,
                    [is_retired, false],
                    "{api:?} v{version} after {history:?}"
                );
            }
            assert_eq!(verdicts(history, false, *api, 3), [false; 2]);
        }
    }
}

#[test]
fn a_late_init_producer_id_does_not_abort_its_producers_transaction() {
    for version in 0..=5 {
        let (mut broker, _, stalled) = after(&[], true);
        let retry = broker.succeed(version, &init_producer("other"));
        broker.succeed(3, &add_partition("other", retry.producer_id, "t", 0));
        let state = |broker: &mut Fixture| {
            let response = broker.succeed(0, &describe_transaction("other"));
            response.transaction_states[0].transaction_state.to_string()
        };
        let init = frame(version, &init_producer("other"));
        assert!(is_rejected(&mut broker, stalled, init.clone()));
        assert_eq!(state(&mut broker), "Ongoing");
        // A new instance that has such a connection retries there.
        assert!(!is_rejected(&mut broker, stalled, init));
        assert_ne!(state(&mut broker), "Ongoing");
    }
}

#[test]
fn after_an_abort_on_another_shard_kafkajs_gets_an_error_that_it_retries() {
    let (mut broker, producer, connection) =
        after(&[CoordinatorElsewhere, Marker(Aborted, V1)], true);
    let request = Request::new(CommitOffset.frame(1, producer), Session::anonymous());
    broker.step(Event::Request {
        connection,
        request,
    });
    let response = broker.receive::<TxnOffsetCommitRequest>(1, connection);
    assert_eq!(
        first_error(&response.unwrap()),
        Some(UnknownTopicOrPartition)
    );
}

/// A new leader has not seen ApiVersions, so only its cluster member knows the client's software.
#[test]
fn franz_go_gets_its_hint_from_a_new_leader_that_validates_the_batch_itself() {
    let (mut broker, producer, connection) = after(&[Election], true);
    let mut request = Request::new(Produce.frame(11, producer), Session::anonymous());
    request.lookup.software = Software::FranzGo;
    broker.step(Event::Request {
        connection,
        request,
    });
    let response = broker.receive::<ProduceRequest>(11, connection).unwrap();
    assert_eq!(first_error(&response), Some(NotLeaderOrFollower));
}

#[test]
fn after_an_abort_franz_go_is_told_to_retry_at_the_same_leader() {
    let (mut broker, producer, connection) = after(
        &[Send(AddPartitions), Send(Abort), Send(AddPartitions)],
        true,
    );
    let introduction = frame(3, &api_versions("kgo"));
    assert!(!is_rejected(&mut broker, connection, introduction));
    let mut send = || {
        let request = Request::new(Produce.frame(11, producer), Session::anonymous());
        broker.step(Event::Request {
            connection,
            request,
        });
        broker.receive::<ProduceRequest>(11, connection).unwrap()
    };
    let response = send();
    let rejected = &response.responses[0].partition_responses[0];
    assert_eq!(rejected.error_code, NotLeaderOrFollower.code());
    assert!(rejected.current_leader.leader_epoch >= 0);
    assert_eq!(
        rejected.current_leader.leader_id,
        response.node_endpoints[0].node_id
    );
    assert_eq!(first_error(&send()), None);
}
