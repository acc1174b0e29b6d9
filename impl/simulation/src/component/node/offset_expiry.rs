//! KIP-211 and KIP-496: an offset expires unless its group subscribes to the topic, and an empty group goes with its last offset.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use fencepost_broker::test_support::{Client, Fixture, TICK_MS};
use fencepost_storage::{Entry, Metadata, Random, Storage};
use kafka_protocol::messages::*;

use crate::requests::*;

const RETENTION_MS: i64 = 500;
const TOPICS: [&str; 2] = ["s", "other"];
/// Version 0, with the topic `s` and no user data.
pub(super) const SUBSCRIPTION: &[u8] = b"\0\0\0\0\0\x01\0\x01s\0\0\0\0";

pub(in crate::component) fn check(random: &mut Random) {
    let broker = &mut Fixture::new(|it| {
        it.set_expiry_interval(Duration::from_millis(TICK_MS as u64));
        it.group.offsets_retention_ms = RETENTION_MS;
    });
    for topic in TOPICS {
        broker.create_topic(topic, 1);
        broker.succeed(8, &commit_offset("g", topic, 0));
    }
    let (is_classic, is_opaque) = (random.chance(50), random.chance(40));
    let member = join(broker, is_classic, is_opaque);
    // The coordinator cannot read another protocol's subscription, nor that of a regex until the next heartbeat.
    let mut keeps_all = is_classic && is_opaque;
    if random.chance(50) {
        broker.restart();
        keeps_all = is_opaque;
    }
    let leaves_at = TICK_MS * (1 + random.below(9) as i64);
    let mut with_offset = BTreeSet::from(TOPICS);
    while !with_offset.is_empty() {
        if broker.elapsed_ms() == leaves_at {
            broker.succeed(4, &leave_group("g", &member, None));
        }
        broker.skip(TICK_MS);
        let now = broker.elapsed_ms();
        let since = if is_classic && now > leaves_at {
            leaves_at
        } else {
            0
        };
        with_offset.retain(|topic| {
            now < since + RETENTION_MS || now <= leaves_at && (keeps_all || *topic == "s")
        });
        for topic in TOPICS {
            assert_eq!(
                committed_offset(broker, topic) == 0,
                with_offset.contains(topic),
                "{topic} at {now} ms; {member} leaves at {leaves_at} ms"
            );
        }
        let listed = broker.call(5, &ListGroupsRequest::default()).groups;
        assert_eq!(
            listed.first().map(|it| it.protocol_type.is_empty()),
            with_offset.contains("s").then_some(false)
        );
    }
    broker.restart();
    assert_eq!(broker.call(5, &ListGroupsRequest::default()).groups, []);
    check_interrupted_deletion(broker);
}

/// A crash keeps a topic's deletion, and loses the tombstones that follow it in the journal.
fn check_interrupted_deletion(broker: &mut Fixture) {
    for topic in TOPICS {
        broker.succeed(8, &commit_offset("g", topic, 0));
    }
    let id = broker.succeed(12, &metadata(TOPICS[0])).topics[0].topic_id;
    broker.disk.kill();
    let (mut storage, _) =
        Storage::open(Arc::new(broker.disk.clone()), broker.options).expect("storage opens");
    let deletion = Entry::Metadata(Metadata::TopicDeleted { id });
    storage.journal.append(deletion);
    let written = storage
        .writer
        .write(storage.journal.take_group().as_slice());
    written.expect("the disk is healthy");
    drop(storage);
    broker.restart();
    let offsets = TOPICS.map(|topic| committed_offset(broker, topic));
    assert_eq!(offsets, [-1, 0], "only the deleted topic loses its offset");
}

fn committed_offset(broker: &mut Fixture, topic: &str) -> i64 {
    broker.call(7, &fetch_offset("g", topic)).topics[0].partitions[0].committed_offset
}

/// Returns the member ID.
fn join(broker: &mut Fixture, is_classic: bool, is_opaque: bool) -> String {
    if !is_classic {
        let request = join_consumer("g", "m", if is_opaque { "absent" } else { "s" });
        broker.succeed(
            1,
            &request.with_subscribed_topic_regex(is_opaque.then(|| name("s"))),
        );
        return "m".to_owned();
    }
    let protocol_type = name(if is_opaque { "connect" } else { "consumer" });
    let joined = broker.succeed(
        3,
        &join_classic("g", &["range"], &SUBSCRIPTION.into()).with_protocol_type(protocol_type),
    );
    broker.succeed(3, &sync_group("g", &joined.member_id, joined.generation_id));
    joined.member_id.to_string()
}
