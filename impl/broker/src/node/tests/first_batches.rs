//! A producer pipelines batches to partitions that do not know it, while any layer may reject any of them.

use std::collections::VecDeque;

use fencepost::client::Api;
use fencepost::error_code::ErrorCode;
use fencepost::types::Offset;
use fencepost_storage::Random;

use super::*;
use crate::node::{ConnectionId, InjectedError, Request};
use crate::security::session::Session;
use crate::state::software::Software;

const ID: &str = "payments";
const PARTITIONS: usize = 2;
/// In each partition. It is also the most that a client has in flight.
const BATCHES: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Rejection {
    LowOnSpace,
    TooLarge,
    TooFewReplicas,
    Corrupt,
    RetiredConnection,
    Injected,
    /// The batch has gone to a former leader, and this node never sees it.
    OtherNode,
}

const REJECTIONS: [Rejection; 7] = [
    Rejection::LowOnSpace,
    Rejection::TooLarge,
    Rejection::TooFewReplicas,
    Rejection::Corrupt,
    Rejection::RetiredConnection,
    Rejection::Injected,
    Rejection::OtherNode,
];

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Delivery {
    #[default]
    Unsent,
    InFlight {
        is_retry: bool,
    },
    Failed,
    Acknowledged,
}

/// A client that retries in order and, like librdkafka, takes an acknowledgement as proof of the earlier batches.
struct Producer {
    id: ProducerId,
    is_transactional: bool,
    /// Above 0 if the partitions have expired its state.
    first_sequence: i32,
    connection: ConnectionId,
    deliveries: [[Delivery; BATCHES]; PARTITIONS],
    in_flight: VecDeque<(usize, usize)>,
}

impl Producer {
    fn send(&mut self, partition: usize) {
        let deliveries = &mut self.deliveries[partition];
        let is_due = |it: &Delivery| matches!(it, Delivery::Unsent | Delivery::Failed);
        if let Some(index) = deliveries.iter().position(is_due) {
            let is_retry = deliveries[index] == Delivery::Failed;
            deliveries[index] = Delivery::InFlight { is_retry };
            self.in_flight.push_back((partition, index));
        }
    }

    fn deliver(&mut self, broker: &mut Fixture, rejection: Option<Rejection>) {
        let Some((partition, index)) = self.in_flight.pop_front() else {
            return;
        };
        let is_first_attempt =
            self.deliveries[partition][index] == Delivery::InFlight { is_retry: false };
        let is_written = match rejection {
            Some(Rejection::OtherNode) if is_first_attempt => false,
            _ => self.produce(broker, partition, index, rejection),
        };
        if is_written {
            self.deliveries[partition][..=index].fill(Delivery::Acknowledged);
        } else if self.deliveries[partition][index] != Delivery::Acknowledged {
            self.deliveries[partition][index] = Delivery::Failed;
        }
    }

    fn produce(
        &self,
        broker: &mut Fixture,
        partition: usize,
        index: usize,
        rejection: Option<Rejection>,
    ) -> bool {
        let mut batch = batch(&index.to_string());
        batch.producer = Some(batch_producer(
            self.id.0,
            0,
            self.first_sequence + index as i32,
        ));
        batch.is_transactional = self.is_transactional;
        let mut bytes = batch.write().unwrap().bytes().to_vec();
        let configure = |broker: &mut Fixture, key, value| {
            broker.call(1, &set_config((TOPIC_CONFIG, "t"), key, value));
        };
        match rejection {
            Some(Rejection::LowOnSpace) => broker.node.low_on_space(true),
            Some(Rejection::TooLarge) => configure(broker, "max.message.bytes", "20"),
            Some(Rejection::TooFewReplicas) => configure(broker, "min.insync.replicas", "2"),
            Some(Rejection::Corrupt) => *bytes.last_mut().unwrap() ^= 1,
            Some(Rejection::RetiredConnection) => broker.node.retire_connections(),
            Some(Rejection::Injected) => {
                let error = InjectedError::next(Api::Produce, ErrorCode::NotLeaderOrFollower);
                broker.node.refuse(error);
            }
            Some(Rejection::OtherNode) | None => {}
        }
        let request = produce_bytes("t", partition as i32, bytes.into())
            .with_transactional_id(self.is_transactional.then(|| name(ID)));
        broker.step(Event::Request {
            connection: self.connection,
            request: Request::new(frame(9, &request), Session::anonymous()),
        });
        let response = broker.receive::<ProduceRequest>(9, self.connection);
        match rejection {
            Some(Rejection::LowOnSpace) => broker.node.low_on_space(false),
            Some(Rejection::TooLarge) => configure(broker, "max.message.bytes", "1000"),
            Some(Rejection::TooFewReplicas) => configure(broker, "min.insync.replicas", "1"),
            _ => {}
        }
        first_error(&response.expect("a response")).is_none()
    }

    fn is_done(&self) -> bool {
        self.deliveries
            .as_flattened()
            .iter()
            .all(|it| *it == Delivery::Acknowledged)
    }
}

#[test]
fn no_batch_overtakes_a_rejected_one() {
    for seed in 0..120 {
        let random = &mut Random::new(seed);
        let mut broker = Fixture::new(|_| {});
        let mut producer = Producer {
            id: broker.init_producer(ID),
            is_transactional: random.chance(50),
            first_sequence: if random.chance(50) { 0 } else { 17 },
            connection: broker.connect(),
            deliveries: Default::default(),
            in_flight: VecDeque::new(),
        };
        // An idempotent producer's first batches may arrive before their topic exists.
        let created_at = if producer.is_transactional {
            0
        } else {
            random.below(8)
        };
        // One cause at a time, so that no other hides a layer that overlooks its rejections.
        let cause = REJECTIONS[seed as usize % REJECTIONS.len()];
        for step in 0.. {
            if step == created_at {
                broker.create_topic("t", PARTITIONS as i32);
                for partition in (0..PARTITIONS as i32).filter(|_| producer.is_transactional) {
                    broker.succeed(3, &add_partition(ID, producer.id, "t", partition));
                }
            }
            if producer.is_done() {
                break;
            }
            assert!(step < 2000, "seed {seed}: the producer is stuck");
            if random.chance(60) {
                producer.send(random.below(PARTITIONS as u64) as usize);
            } else {
                let is_rejected = step < 60 && random.chance(50);
                producer.deliver(&mut broker, is_rejected.then_some(cause));
            }
        }
        let first = producer.first_sequence;
        for partition in 0..PARTITIONS as i32 {
            let at = TopicPartition::new("t", partition);
            let log = broker.node.state.replicas.get(&at).unwrap().log();
            let written = log
                .batches_from(Offset::ZERO)
                .filter_map(|it| it.producer()?.base_sequence);
            assert_eq!(
                Vec::from_iter(written.map(|it| it.get())),
                Vec::from_iter(first..first + BATCHES as i32),
                "seed {seed}, {cause:?}"
            );
        }
    }
}

/// A producer whose first transaction has written sequence number 0 to a partition, and whose second has added that partition.
fn in_second_transaction(first_commits: bool) -> (Fixture, ProducerId) {
    let mut broker = with_topic(1);
    let producer = broker.init_producer(ID);
    broker.succeed(3, &add_partition(ID, producer, "t", 0));
    assert_eq!(send(&mut broker, Software::Librdkafka1, producer, 0), None);
    broker.succeed(3, &abort(ID, producer).with_committed(first_commits));
    broker.succeed(3, &add_partition(ID, producer, "t", 0));
    (broker, producer)
}

/// Sends a transactional batch on a new connection, which the fence trusts.
fn send(
    broker: &mut Fixture,
    software: Software,
    producer: ProducerId,
    sequence: i32,
) -> Option<ResponseError> {
    let mut batch = transactional(producer.0, 0);
    batch.producer = Some(batch_producer(producer.0, 0, sequence));
    let request = produce("t", 0, &batch.write().unwrap()).with_transactional_id(Some(name(ID)));
    let mut request = Request::new(frame(9, &request), Session::anonymous());
    request.lookup.software = software;
    let connection = broker.connect();
    broker.step(Event::Request {
        connection,
        request,
    });
    first_error(&broker.receive::<ProduceRequest>(9, connection).unwrap())
}

/// The client has missed the acknowledgement of sequence number 0, and uses it again. It would take that of 1 for both batches.
#[test]
fn after_an_abort_no_batch_of_librdkafka_1_overtakes_one_with_a_reused_sequence() {
    for reaches_this_node in [true, false] {
        let (mut broker, producer) = in_second_transaction(false);
        let send =
            |broker: &mut _, sequence| send(broker, Software::Librdkafka1, producer, sequence);
        if reaches_this_node {
            broker.node.low_on_space(true);
            assert_eq!(send(&mut broker, 0), Some(KafkaStorageError));
            broker.node.low_on_space(false);
        }
        assert_eq!(send(&mut broker, 1), Some(NotEnoughReplicas));
        assert_eq!(send(&mut broker, 0), Some(UnknownProducerId));
        assert_eq!(send(&mut broker, 1), Some(NotEnoughReplicas));
    }
}

#[test]
fn only_librdkafka_1_retries_its_next_batch_and_only_after_an_abort() {
    for (software, first_commits, retries) in [
        (Software::Librdkafka1, false, true),
        (Software::Librdkafka1, true, false),
        (Software::Java, false, false),
    ] {
        let (mut broker, producer) = in_second_transaction(first_commits);
        let mut send = |sequence| send(&mut broker, software, producer, sequence);
        if retries {
            assert_eq!(send(1), Some(NotEnoughReplicas));
        }
        assert_eq!([send(1), send(2)], [None; 2], "{software:?}");
    }
}

/// A request of an idempotent producer.
fn request(sequence: i32) -> ProduceRequest {
    let mut batch = batch("v");
    batch.producer = Some(batch_producer(1, 0, sequence));
    produce("t", 0, &batch.write().unwrap())
}

#[test]
fn a_producer_continues_in_a_recreated_topic_after_one_retry() {
    let mut broker = with_topic(1);
    broker.succeed(9, &request(0));
    broker.succeed(5, &delete_topic("t"));
    broker.create_topic("t", 1);
    broker.expect(9, &request(1), Some(NotEnoughReplicas));
    broker.succeed(9, &request(1));
}

#[test]
fn a_batch_that_its_client_has_given_up_blocks_the_next_for_a_limited_time() {
    let mut broker = Fixture::in_memory(|_| {});
    broker.expect(9, &request(0), Some(UnknownTopicOrPartition));
    broker.create_topic("t", 1);
    for _ in 0..3 {
        broker.expect(9, &request(1), Some(NotEnoughReplicas));
    }
    broker.run_for(fencepost::first_batch::MAX_IDLE_MS + 1000);
    broker.expect(9, &request(1), Some(NotEnoughReplicas));
    broker.succeed(9, &request(1));
}
