use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{LeaderEpoch, Offset, Timestamp};
use fencepost_broker::protocol::client::Encoder;
use fencepost_storage::PartitionId;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{ProduceRequest, TopicName};
use uuid::Uuid;

use super::view::UNREQUESTED;
use super::*;

const AT: PartitionId = PartitionId {
    topic: Uuid::from_u128(7),
    partition: 0,
};

fn batch(offset: u64) -> fencepost::batch::RecordBatch {
    let batch = NewBatch {
        base_offset: Offset::from_wire(offset as i64).expect("an offset"),
        leader_epoch: Some(LeaderEpoch::new(0)),
        producer: None,
        is_transactional: false,
        is_control: false,
        records: vec![NewRecord::new(Timestamp::from_millis(0), None, None)],
    };
    batch.write().expect("a valid batch")
}

fn commit(monitor: &mut Monitor, offset: u64) {
    let (batch, position) = (batch(offset), Position(offset + 1));
    monitor.proposed(
        CONTROLLER,
        1,
        (vec![Entry::Batch { at: AT, batch }], position),
        0,
    );
    monitor.committed(CONTROLLER, 1, position, 0);
}

#[test]
fn a_request_and_its_retry_justify_one_append_each() {
    let mut monitor = Monitor::new(&Swarm::default());
    let topic = Metadata::TopicCreated {
        id: AT.topic,
        name: "topic".to_owned(),
        partitions: 1,
        config: Default::default(),
    };
    monitor.shards[CONTROLLER]
        .reference
        .change(topic, Position(0), 0);
    monitor.elected(CONTROLLER, 1, Position(0), 0);
    let data = PartitionProduceData::default().with_records(Some(batch(0).bytes().clone()));
    let topic = TopicProduceData::default()
        .with_name(TopicName("topic".into()))
        .with_partition_data(vec![data]);
    let request = ProduceRequest::default().with_topic_data(vec![topic]);
    let frame = Encoder("test").encode(9, &request).expect("a request");
    monitor.request(CONTROLLER, ConnectionId(1), frame.clone(), 0);
    monitor.request(CONTROLLER, ConnectionId(2), frame, 0);
    commit(&mut monitor, 0);
    monitor.reply(ConnectionId(1), &Reply::Nothing, 0);
    commit(&mut monitor, 1);
    assert_eq!(monitor.violation, None);
    commit(&mut monitor, 2);
    assert_eq!(monitor.violation.map(|it| it.0), Some(UNREQUESTED));
}

#[test]
fn a_recovery_applies_to_the_uncommitted_entries_of_other_shards() {
    let mut monitor = Monitor::new(&Swarm::default());
    monitor.add_shard();
    monitor.elected(1, 1, Position(0), 0);
    let entry = Entry::Batch {
        at: AT,
        batch: batch(0),
    };
    monitor.proposed(1, 1, (vec![entry], Position(1)), 0);
    monitor.rewind(CONTROLLER, History::default(), Position(0));
    let committed = monitor.journals[1].commit_next(1, Position(1), 0);
    assert_eq!(committed.unwrap().conditions.recovery, Recovery::Lossy);
}
