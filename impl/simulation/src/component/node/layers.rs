//! A topic config has the same effect from every layer (KIP-226). One broker has each value on the topic. Its twin has it in a
//! random layer, and other values below that. The same workload must give the same responses and files.

use bytes::Bytes;
use fencepost::batch::NewRecord;
use fencepost_broker::maintenance::Report;
use fencepost_broker::test_support::{Client, Fixture, first_error, topic_configs};
use fencepost_storage::Random;
use itertools::Itertools;
use kafka_protocol::messages::*;
use uuid::Uuid;

use crate::requests::*;
use crate::swarm::pick;

const TOPIC: ConfigResource<'_> = (TOPIC_CONFIG, "t");
/// The layers above the broker's file, lowest first.
const DYNAMIC: [ConfigResource<'_>; 3] = [(BROKER_CONFIG, ""), (BROKER_CONFIG, "1"), TOPIC];
/// Each config takes those that the broker accepts for it.
const VALUES: &str = "0 1 4 200 1048576 86400000 true false compact delete compact,delete CreateTime LogAppendTime gzip producer";

#[derive(Debug)]
struct Choice {
    key: &'static str,
    synonym: &'static str,
    value: &'static str,
    overridden: &'static str,
    /// The broker's file is layer 0.
    layer: usize,
}

pub(in crate::component) fn check(random: &mut Random) {
    for _ in 0..4 {
        let [mut plain, mut layered] = [(); 2].map(|()| Fixture::new(|_| {}));
        let ids = [&mut plain, &mut layered].map(|broker| broker.create_topic("t", 1));
        let choices = choose(&mut plain, random);
        for choice in &choices {
            plain.succeed(1, &set_config(TOPIC, choice.key, choice.value));
            set_in_layers(&mut layered, choice);
        }
        // A restart applies the file. Repeating the dynamic layers then also tests a change without a restart.
        plain.restart();
        layered.restart();
        for choice in choices
            .iter()
            .filter(|it| it.layer > 0 && random.chance(50))
        {
            set_in_layers(&mut layered, choice);
        }
        for _ in 0..25 {
            let seed = random.number();
            let expected = step(&mut plain, ids[0], seed);
            assert_eq!(step(&mut layered, ids[1], seed), expected, "{choices:?}");
        }
    }
}

fn choose(broker: &mut Fixture, random: &mut Random) -> Vec<Choice> {
    // The configs of compaction have no effect without its policy.
    let percent = |key| if key == "cleanup.policy" { 70 } else { 15 };
    let configs = Vec::from_iter(topic_configs().filter(|(key, _)| random.chance(percent(*key))));
    // The minimum and maximum lag restrict each other.
    let configs = (configs.into_iter()).unique_by(|(key, _)| {
        key.trim_start_matches("min.compaction")
            .trim_start_matches("max.compaction")
    });
    let choices = configs.map(|(key, synonym)| {
        let valid = Vec::from_iter(VALUES.split(' ').filter(|value| {
            let request = set_config(TOPIC, key, value).with_validate_only(true);
            first_error(&broker.call(1, &request)).is_none()
        }));
        assert!(!valid.is_empty(), "VALUES has nothing for {key}");
        Choice {
            key,
            synonym,
            value: pick(random, &valid),
            overridden: pick(random, &valid),
            layer: random.below(4) as usize,
        }
    });
    choices.collect()
}

fn set_in_layers(broker: &mut Fixture, choice: &Choice) {
    let value = |layer| {
        if layer < choice.layer {
            choice.overridden
        } else {
            choice.value
        }
    };
    (broker.config.topic_defaults).insert(choice.key.to_owned(), value(0).to_owned());
    for (layer, resource) in (1..=choice.layer).zip(DYNAMIC) {
        let key = if resource == TOPIC {
            choice.key
        } else {
            choice.synonym
        };
        let response = broker.call(1, &set_config(resource, key, value(layer)));
        // As in Kafka, a few defaults are not dynamic, or have a narrower range.
        if layer == choice.layer && first_error(&response).is_some() {
            broker.succeed(1, &set_config(TOPIC, choice.key, choice.value));
        }
    }
}

/// Produces a record, lets time pass and sometimes runs maintenance. Returns what a client and an operator can see of the topic.
fn step(broker: &mut Fixture, id: Uuid, seed: u64) -> (ProduceResponse, Option<Bytes>, Vec<u64>) {
    let random = &mut Random::new(seed);
    let time = broker
        .clock
        .now
        .plus_millis(pick(random, &[0, 0, 0, -300, 300]));
    let key = pick(random, &[Some("a"), Some("a"), Some("b"), None]).map(Bytes::from);
    let value = pick(random, &[Some(10), Some(400), None]).map(|size| vec![0; size].into());
    let batch = new_batch(0, vec![NewRecord::new(time, key, value)]);
    let produced = broker.call(
        9,
        &produce("t", 0, &batch.write().expect("the record fits")),
    );
    broker.skip(pick(random, &[0, 100, 300]));
    if random.chance(40) {
        broker.checkpoint();
        let now = broker.clock.now;
        broker
            .background()
            .compact(now)
            .expect("the disk is healthy");
        let expired = broker.background().expired(now);
        broker.node.maintained(Report::Expired(expired));
        broker.checkpoint();
    }
    let start = broker.succeed(7, &list_offsets("t", -2)).topics[0].partitions[0].offset;
    let mut fetched = broker.succeed(12, &fetch("t", 0..1, start));
    let files = broker.disk.files().into_iter();
    let files = files.filter(|(path, _)| path.contains(&id.to_string()));
    let records = fetched.responses[0].partitions[0].records.take();
    (produced, records, files.map(|(_, size)| size).collect())
}
