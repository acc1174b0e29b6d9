//! When a waiting fetch completes, and what it costs.

use std::cell::Cell;

use fencepost::types::TopicPartition;
use fencepost_storage::Config;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{FetchRequest, TopicName};

use super::support::{CLOCK, config, frame, in_memory, response, step};
use crate::node::{Event, Node};

thread_local! {
    static READS: Cell<usize> = const { Cell::new(0) };
}

/// A node with topic `t` that counts its partition reads.
fn node(partitions: i32) -> Node {
    let mut config = config();
    config.tamper.gives = |fetched| {
        READS.set(READS.get() + 1);
        fetched
    };
    let mut node = in_memory(config);
    node.topic_admin()
        .create("t", partitions, Config::new())
        .unwrap();
    node
}

fn fetch(partitions: std::ops::Range<i32>, max_bytes: i32) -> FetchRequest {
    let partitions = partitions.map(|it| {
        FetchPartition::default()
            .with_partition(it)
            .with_partition_max_bytes(max_bytes)
    });
    let topic = FetchTopic::default()
        .with_topic(TopicName("t".into()))
        .with_partitions(partitions.collect());
    FetchRequest::default().with_topics(vec![topic])
}

#[test]
fn a_backlog_satisfies_min_bytes_at_the_partition_limit() {
    let mut node = node(1);
    node.produce("t", "1");
    let request = fetch(0..1, 100)
        .with_min_bytes(100)
        .with_max_wait_ms(60_000);
    assert_eq!(
        step(&mut node, frame(12, &request)),
        [],
        "one batch has 69 bytes"
    );
    node.produce("t", "2");
    let response = response::<FetchRequest>(12, node.step(Event::Wake, CLOCK));
    assert_eq!(
        response.responses[0].partitions[0]
            .records
            .as_ref()
            .unwrap()
            .len(),
        69
    );
}

/// A node on which an incremental fetch over 1,000 idle partitions is waiting.
fn long_poll() -> Node {
    let mut node = node(1000);
    let full = step(
        &mut node,
        frame(12, &fetch(0..1000, 1000).with_session_epoch(0)),
    );
    let incremental =
        FetchRequest::default().with_session_id(response::<FetchRequest>(12, full).session_id);
    step(
        &mut node,
        frame(12, &incremental.clone().with_session_epoch(1)),
    );
    READS.set(0);
    let poll = incremental
        .with_session_epoch(2)
        .with_min_bytes(1)
        .with_max_wait_ms(60_000);
    assert_eq!(step(&mut node, frame(12, &poll)), []);
    node
}

#[test]
fn a_long_poll_reads_only_the_partitions_that_changed() {
    let mut node = long_poll();
    node.produce_to(TopicPartition::new("t", 777), "1");
    let response = response::<FetchRequest>(12, node.step(Event::Wake, CLOCK));
    assert_eq!(response.responses[0].partitions[0].partition_index, 777);
    assert_eq!(READS.get(), 1);
}

#[test]
fn deleting_a_topic_completes_a_long_poll() {
    let mut node = long_poll();
    node.delete("t");
    let response = response::<FetchRequest>(12, node.step(Event::Wake, CLOCK));
    let codes = response.responses[0]
        .partitions
        .iter()
        .map(|it| it.error_code);
    assert_eq!(
        codes.collect_vec(),
        [ResponseError::UnknownTopicOrPartition.code(); 1000]
    );
}
