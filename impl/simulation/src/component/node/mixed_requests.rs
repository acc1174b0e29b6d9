//! A request with several items has the outcome that they have separately. One broker gets whole requests, and its twin gets
//! their items one by one. The items mix resources that exist, are missing or are forbidden with valid and invalid arguments.

use std::fmt::Debug;

use fencepost_broker::test_support::{Client, Fixture};
use fencepost_storage::Random;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::Request;

use super::permissions::{GROUP, Operation, TOPIC, TXN};
use crate::requests::*;
use crate::swarm::pick;

/// The name of a topic, a group, a transactional ID and a user at once.
const NAMES: [&str; 6] = ["a", "b", "c", "d", "forbidden", "missing"];

#[derive(Clone, Copy, Debug)]
struct Item {
    name: &'static str,
    index: i32,
    producer: ProducerId,
    is_valid: bool,
}

impl Item {
    fn either<T>(self, valid: T, invalid: T) -> T {
        if self.is_valid { valid } else { invalid }
    }

    fn partition(self) -> i32 {
        self.either(0, 99)
    }

    /// Every producer has been initialised twice.
    fn epoch(self) -> i16 {
        self.either(1, 0)
    }
}

struct Twins<'a> {
    whole: Fixture,
    separate: Fixture,
    producers: Vec<ProducerId>,
    random: &'a mut Random,
}

/// `compare!(twins, version, list of the request => list of the response, request of one item)`.
macro_rules! compare {
    ($twins:ident, $version:expr, $items:ident => $results:ident, $request:expr) => {
        $twins.compare($version, $request, |it| &mut it.$items, |it| it.$results)
    };
}

pub(in crate::component) fn check(random: &mut Random) {
    let [(whole, producers), (separate, _)] = [(); 2].map(|()| broker());
    let twins = &mut Twins {
        whole,
        separate,
        producers,
        random,
    };
    for _ in 0..3 {
        twins.compare_records();
        twins.compare_transactions();
        twins.compare_offsets();
        twins.compare_administration();
    }
}

/// Each name but the last has a topic, an open transaction and an offset.
fn broker() -> (Fixture, Vec<ProducerId>) {
    let mut broker = Fixture::new(|it| {
        it.enable_authorizer("User:admin");
        it.allow_everyone_without_acl();
        it.auto_create_topics = false;
    });
    let mut producers = Vec::new();
    for name in &NAMES[..5] {
        broker.create_topic(name, 3);
        broker.succeed(4, &init_producer(name));
        let producer = broker.succeed(4, &init_producer(name)).producer_id;
        let add = add_partition(name, producer, name, 0).with_v3_and_below_producer_epoch(1);
        broker.succeed(3, &add);
        broker.succeed(8, &commit_offset(name, name, 0));
        producers.push(producer);
    }
    producers.push(ProducerId(999));
    let acls = [TOPIC, GROUP, TXN]
        .map(|it| acl("User:other", Operation::Describe as i8, it.0, "forbidden"));
    broker.succeed(3, &create_acls(acls));
    (broker, producers)
}

impl Twins<'_> {
    fn compare<R: Request, I, O: PartialEq + Debug>(
        &mut self,
        version: i16,
        request: impl Fn(Item) -> R,
        items: fn(&mut R) -> &mut Vec<I>,
        results: fn(R::Response) -> Vec<O>,
    ) {
        let mut unused = Vec::from_iter(0..NAMES.len());
        let chosen = Vec::from_iter((0..2 + self.random.below(3)).map(|_| {
            let index = unused.swap_remove(self.random.below(unused.len() as u64) as usize);
            Item {
                name: NAMES[index],
                index: index as i32,
                producer: self.producers[index],
                is_valid: self.random.chance(65),
            }
        }));
        let expected = Vec::from_iter(
            chosen
                .iter()
                .flat_map(|it| results(self.separate.call(version, &request(*it)))),
        );
        let mut whole = request(chosen[0]);
        for item in &chosen[1..] {
            items(&mut whole).append(items(&mut request(*item)));
        }
        let found = results(self.whole.call(version, &whole));
        assert!(
            found.len() == expected.len() && expected.iter().all(|it| found.contains(it)),
            "API {} with {chosen:?} returns {found:?}, but separately {expected:?}",
            R::KEY
        );
    }

    fn compare_records(&mut self) {
        compare!(self, 9, topic_data => responses, |it| produce_value(it.name, it.partition(), "v"));
        self.compare(
            9,
            |it| {
                it.either(
                    produce_value("a", it.index, "v"),
                    produce_bytes("a", it.index, "corrupt".into()),
                )
            },
            |it| &mut it.topic_data[0].partition_data,
            |mut it| it.responses.remove(0).partition_responses,
        );
        compare!(self, 12, topics => responses, |it| fetch(it.name, 0..2, it.either(0, 999)));
        compare!(self, 6, topics => topics, |it| list_offsets(it.name, it.either(-1, -3)));
        compare!(self, 2, topics => topics, |it| delete_records(it.name, it.either(0, 999)));
    }

    fn compare_transactions(&mut self) {
        let verify_only = self.random.chance(50);
        compare!(self, 4, transactions => results_by_transaction, |it| {
            let transaction = message!(add_partitions_to_txn_request::AddPartitionsToTxnTransaction {
                transactional_id: name(it.name),
                producer_id: it.producer,
                producer_epoch: it.epoch(),
                verify_only: verify_only,
                topics: add_partition(it.name, it.producer, "b", 0).v3_and_below_topics
            });
            AddPartitionsToTxnRequest::default().with_transactions(vec![transaction])
        });
        compare!(self, 1, markers => markers, |it| {
            let mut request = abort_marker(it.producer.0, it.name);
            request.markers[0].producer_epoch = it.epoch();
            request
        });
        compare!(self, 0, topics => topics, |it| describe_producers(it.name));
        compare!(self, 0, transactional_ids => transaction_states, |it| describe_transaction(it.name));
    }

    fn compare_offsets(&mut self) {
        let producer = self.producers[0];
        for broker in [&mut self.whole, &mut self.separate] {
            broker.call(3, &add_offsets("a", producer, "a").with_producer_epoch(1));
        }
        compare!(self, 3, topics => topics, |it| {
            let mut request = commit_txn_offset("a", producer, "a", it.name).with_producer_epoch(1);
            request.topics[0].partitions[0].partition_index = it.partition();
            request
        });
        let group = pick(self.random, &["a", "b"]);
        compare!(self, 8, topics => topics, |it| commit_offset(group, it.name, it.partition()));
        compare!(self, 0, topics => topics, |it| delete_offset(group, it.name));
        compare!(self, 8, groups => groups, |it| {
            let group = message!(offset_fetch_request::OffsetFetchRequestGroup { group_id: name(it.name), topics: None });
            message!(OffsetFetchRequest { groups: vec![group], require_stable: true })
        });
        compare!(self, 5, groups => groups, |it| describe_classic(it.name));
        compare!(self, 2, groups_names => results, |it| delete_group(it.name));
    }

    fn compare_administration(&mut self) {
        let topic = |it: Item| (TOPIC_CONFIG, it.name);
        let value = |it: Item| it.either("1000000", "x");
        compare!(self, 1, resources => responses, |it| set_config(topic(it), "retention.ms", value(it)));
        compare!(self, 2, resources => responses, |it| replace_configs(topic(it), &[("segment.ms", value(it))]));
        compare!(self, 4, resources => results, |it| describe_config(topic(it), it.either("retention.ms", "segment.ms")));
        compare!(self, 3, topics => results, |it| create_partitions(it.name, it.either(4, 1)));
        compare!(self, 3, creations => results, |it| create_acls([acl(it.either("User:u", "u"), 3, TOPIC.0, &it.index.to_string())]));
        compare!(self, 0, upsertions => results, |it| {
            let mut request = upsert_credential(it.name);
            request.upsertions[0].iterations = it.either(4096, 1);
            request
        });
        if self.random.chance(40) {
            compare!(self, 5, topic_names => responses, |it| delete_topic(it.name));
        }
        compare!(self, 6, topics => topics, |it| create_topic(it.name, it.either(3, 0)));
    }
}
