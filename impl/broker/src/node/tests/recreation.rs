//! A position in a deleted topic skips nothing in the next topic of its name.

use fencepost_storage::Random;
use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_protocol::protocol::Request;

use super::*;
use crate::test_support::request_as;

impl Fixture {
    fn leader_epoch(&mut self, topic: &str) -> i32 {
        self.succeed(12, &metadata(topic)).topics[0].partitions[0].leader_epoch
    }

    fn recreate(&mut self) {
        self.succeed(5, &delete_topic("t"));
        self.create_topic("t", 1);
        self.produce("t", "new");
    }

    fn end_of_epoch(&mut self, epoch: i32) -> i64 {
        let partition = OffsetForLeaderPartition::default()
            .with_current_leader_epoch(self.leader_epoch("t"))
            .with_leader_epoch(epoch);
        let topic = OffsetForLeaderTopic::default()
            .with_topic(name("t"))
            .with_partitions(vec![partition]);
        let request = OffsetForLeaderEpochRequest::default().with_topics(vec![topic]);
        self.succeed(4, &request).topics[0].partitions[0].end_offset
    }

    /// Sends a request on a connection whose client has named its software.
    fn send_as<R: Request>(&mut self, software: &str, version: i16, request: &R) {
        let connection = self.send(3, &api_versions(software));
        self.take_reply(connection).expect("a response");
        let request = request_as(ALICE, frame(version, request));
        self.step(Event::Request {
            connection,
            request,
        });
        self.take_reply(connection).expect("a response");
    }

    /// Returns the group's offset afterwards.
    fn commit_position(&mut self, software: &str, offset: i64, epoch: i32) -> i64 {
        let mut request = commit_offset("g", "t", 0);
        let partition = &mut request.topics[0].partitions[0];
        (partition.committed_offset, partition.committed_leader_epoch) = (offset, epoch);
        self.send_as(software, 8, &request);
        self.group_offset()
    }

    fn group_offset(&mut self) -> i64 {
        self.succeed(7, &fetch_offset("g", "t")).topics[0].partitions[0].committed_offset
    }
}

#[test]
fn every_position_in_a_deleted_topic_leads_to_the_start_of_its_successor() {
    for seed in 0..8 {
        let (mut random, mut broker) = (Random::new(seed), Fixture::new(|_| {}));
        broker.create_topic("t", 1);
        broker.produce("t", "1");
        // The leader epoch of each record.
        let (mut former, mut own) = (Vec::new(), vec![0]);
        for _ in 0..12 {
            match random.below(4) {
                0 => broker.restart(),
                1 => drop(broker.succeed(1, &replace_configs((2, "t"), &[("retention.ms", "-1")]))),
                _ => {
                    broker.succeed(5, &delete_topic("t"));
                    if random.chance(30) {
                        broker.restart();
                    }
                    broker.create_topic("t", 1);
                    former.append(&mut own);
                }
            }
            broker.produce("t", "1");
            own.push(broker.leader_epoch("t"));
            let last = own.len() as i64 - 1;
            let fetched = broker.succeed(12, &fetch("t", 0..1, last));
            let records = fetched.responses[0].partitions[0].records.clone().unwrap();
            let batches = fencepost::batch::scan(records).batches;
            let written_in = batches.last().unwrap().header().leader_epoch.unwrap();
            assert_eq!(Some(&written_in.get()), own.last());
            let before = broker.group_offset().max(0);
            for epoch in &former {
                assert_eq!(broker.end_of_epoch(*epoch), 0, "seed {seed}");
                assert_eq!(broker.commit_position("librdkafka", 10, *epoch), before);
            }
            for epoch in &own {
                assert_eq!(broker.commit_position("librdkafka", 1, *epoch), 1);
            }
        }
        broker.create_topic("new", 1);
        assert_eq!(
            broker.leader_epoch("new"),
            broker.leader_epoch(OFFSETS_TOPIC)
        );
    }
}

#[test]
fn a_transaction_commits_no_position_in_a_deleted_topic() {
    let mut broker = with_topic(1);
    let producer = broker.init_producer("id");
    broker.succeed(3, &add_offsets("id", producer, "g"));
    broker.recreate();
    let mut request = commit_txn_offset("id", producer, "g", "t");
    let partition = &mut request.topics[0].partitions[0];
    (partition.committed_offset, partition.committed_leader_epoch) = (10, 0);
    broker.send_as("apache-kafka-java", 3, &request);
    broker.succeed(3, &abort("id", producer).with_committed(true));
    assert_eq!(broker.group_offset(), 0);
}

#[test]
fn a_client_that_commits_epoch_zero_for_every_offset_makes_progress() {
    let mut broker = with_topic(1);
    broker.recreate();
    assert_eq!(broker.commit_position("sarama", 1, 0), 1);
    broker.recreate();
    assert_eq!(broker.commit_position("sarama", 10, 1), 0);
}
