//! A config comes from the topic, else the broker, else the cluster (KIP-226). It is described, enforced and recovered accordingly.

use std::collections::{BTreeMap, BTreeSet};

use fencepost_broker::test_support::{Client, Fixture};
use fencepost_storage::Random;
use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;

use crate::requests::*;
use crate::swarm::pick;

const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;
const TOPIC: ConfigResource<'_> = (TOPIC_CONFIG, "t");
const TOPIC_KEY: &str = "max.message.bytes";
const BROKER_KEY: &str = "message.max.bytes";

/// A place where the size limit can be set.
#[derive(Clone, Copy)]
struct Layer {
    /// Kafka's config source. The lowest one takes precedence.
    source: i8,
    resource: ConfigResource<'static>,
    key: &'static str,
}

const LAYERS: [Layer; 3] = [
    Layer {
        source: 1,
        resource: TOPIC,
        key: TOPIC_KEY,
    },
    Layer {
        source: 2,
        resource: (BROKER_CONFIG, "1"),
        key: BROKER_KEY,
    },
    Layer {
        source: 3,
        resource: (BROKER_CONFIG, ""),
        key: BROKER_KEY,
    },
];
/// Kafka's default, with its config source.
const DEFAULT: (i8, usize) = (5, 1_048_588);

pub(in crate::component) fn check(random: &mut Random) {
    let broker = &mut Fixture::new(|_| {});
    broker.create_topic("t", 1);
    check_layers(broker, random);
    check_lists(broker, random);
    check_group(broker, random);
    broker.expect(
        1,
        &set_config((BROKER_CONFIG, "2"), BROKER_KEY, "100"),
        Some(InvalidRequest),
    );
}

fn check_layers(broker: &mut Fixture, random: &mut Random) {
    let batch = first_batch(None, false);
    let mut limits_by_source = BTreeMap::new();
    let size = batch.bytes().len();
    for _ in 0..10 {
        let layer = LAYERS[random.below(3) as usize];
        // The batch either just fits, or is one byte too large.
        let value = size - random.below(2) as usize;
        let deletes = random.chance(35);
        let validates = random.chance(20);
        let mut request = set_config(layer.resource, layer.key, &value.to_string());
        if deletes {
            let config = &mut request.resources[0].configs[0];
            (config.config_operation, config.value) = (DELETE, None);
        }
        broker.succeed(1, &request.with_validate_only(validates));
        match (validates, deletes) {
            (true, _) => {}
            (false, true) => _ = limits_by_source.remove(&layer.source),
            (false, false) => _ = limits_by_source.insert(layer.source, value),
        }
        if random.chance(10) {
            broker.restart();
        }
        let first = limits_by_source.first_key_value();
        let (source, limit) = first.map_or(DEFAULT, |(source, limit)| (*source, *limit));
        let has_synonyms = random.chance(50);
        let response = broker.succeed(
            4,
            &describe_config(TOPIC, TOPIC_KEY).with_include_synonyms(has_synonyms),
        );
        let [config] = &response.results[0].configs[..] else {
            panic!("one config was requested: {response:?}")
        };
        assert_eq!(
            (config.config_source, config.value.as_deref()),
            (source, Some(&*limit.to_string()))
        );
        assert!(!config.read_only && !config.is_sensitive, "{config:?}");
        assert_eq!(
            config.synonyms.first().map(|it| it.source),
            has_synonyms.then_some(source)
        );
        broker.expect(
            9,
            &produce("t", 0, &batch),
            (size > limit).then_some(MessageTooLarge),
        );
    }
}

fn check_lists(broker: &mut Fixture, random: &mut Random) {
    let mut policies = BTreeSet::from(["delete"]);
    for _ in 0..4 {
        let (policy, subtracts) = (pick(random, &["compact", "delete"]), policies.len() > 1);
        let mut request = set_config(TOPIC, "cleanup.policy", policy);
        request.resources[0].configs[0].config_operation =
            if subtracts { SUBTRACT } else { APPEND };
        broker.succeed(1, &request);
        policies.insert(policy);
        policies.retain(|it| !subtracts || *it != policy);
        let response = broker.succeed(4, &describe_config(TOPIC, "cleanup.policy"));
        let value = response.results[0].configs[0].value.as_deref();
        assert_eq!(
            BTreeSet::from_iter(value.unwrap_or_default().split(',')),
            policies
        );
    }
}

fn check_group(broker: &mut Fixture, random: &mut Random) {
    let interval = 5001 + random.below(1000) as i32;
    broker.succeed(
        1,
        &set_config(
            (GROUP_CONFIG, "g"),
            "consumer.heartbeat.interval.ms",
            &interval.to_string(),
        ),
    );
    if random.chance(50) {
        broker.checkpoint();
        broker.restart();
    }
    for (group, expected) in [("g", interval), ("other", 5000)] {
        assert_eq!(
            broker
                .succeed(1, &join_consumer(group, "m", "t"))
                .heartbeat_interval_ms,
            expected
        );
    }
    let list =
        |types: &[i8]| ListConfigResourcesRequest::default().with_resource_types(types.into());
    let listed = broker
        .succeed(1, &list(&[GROUP_CONFIG, BROKER_CONFIG]))
        .config_resources;
    assert_eq!(
        Vec::from_iter(listed.iter().map(|it| &*it.resource_name)),
        ["g", "1"]
    );
    assert_eq!(broker.succeed(0, &list(&[])).config_resources, []);
    broker.expect(1, &list(&[99]), Some(UnsupportedVersion));
}
