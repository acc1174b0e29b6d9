//! A late request of every API and version, after everything that retires its connection.

use std::ops::RangeInclusive;

use bytes::Bytes;

use super::*;
use crate::node::{ConnectionId, Reply, Request};
use crate::security::session::Session;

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
    /// The node is elected, and has led before.
    Election,
    Hours(i64),
}

use Step::{CoordinatorElsewhere, Election, Hours, Reconnect, Send};

/// Each history, and the TV1 requests for which it retires a connection that was open before it.
#[rustfmt::skip]
const TABLE: &[(&[Step], &[Api])] = &[
    (&[Send(AddPartitions), Send(Produce)], &[]),
    (&[Send(AddPartitions), Send(Commit)], COORDINATOR),
    (&[Send(AddPartitions), Reconnect, Send(Commit)], COORDINATOR),
    (&[Send(AddPartitions), Send(Abort)], COORDINATOR),
    (&[Send(AddOffsets), Send(Abort)], COORDINATOR),
    (&[Send(AddPartitions), Reconnect, Send(Abort)], ALL),
    (&[Send(AddPartitions), Reconnect, Send(AddOffsets), Send(Abort)], ALL),
    // The broker has closed an idle connection between two transactions.
    (&[Send(AddPartitions), Send(Commit), Reconnect, Send(AddPartitions), Send(Abort)], COORDINATOR),
    (&[Send(AddOffsets), Send(CommitOffset)], &[CommitOffset]),
    (&[CoordinatorElsewhere, Send(CommitOffset)], &[CommitOffset]),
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

fn is_closed(broker: &mut Fixture, connection: ConnectionId, frame: Bytes) -> bool {
    let request = Request::new(frame, Session::anonymous());
    broker.step(Event::Request {
        connection,
        request,
    });
    broker.take_reply(connection) == Some(Reply::Close)
}

/// Whether the request is rejected on a connection from before the history, and on one from after it.
fn verdicts(history: &[Step], has_fence: bool, api: Api, version: i16) -> [bool; 2] {
    [true, false].map(|is_late| {
        let mut broker = Fixture::in_memory(|config| config.connection_fence = has_fence);
        broker.create_topic("t", 1);
        let producer = broker.init_producer(ID);
        let (stalled, mut current) = (broker.connect(), broker.connect());
        for step in history {
            match *step {
                Send(api) => assert!(!is_closed(&mut broker, current, api.frame(3, producer))),
                Reconnect => current = broker.connect(),
                CoordinatorElsewhere => broker.operate(FaultCommand::Resign),
                Election => broker.node.retire_connections(),
                Hours(count) => (0..count).for_each(|_| broker.skip(HOUR_MS)),
            }
        }
        let connection = if is_late { stalled } else { broker.connect() };
        is_closed(&mut broker, connection, api.frame(version, producer))
    })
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
