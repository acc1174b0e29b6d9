//! Behaviour that clients recover from by retrying or waiting fails no case. The same behaviour does if it never passes.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Buf;
use fencepost::types::TransactionVersion::{self, V1, V2};
use fencepost_conformance::suite::{Level, Options, Status, Verdict, Walks, assess};
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use kafka_protocol::messages::*;

use super::broker;
use super::proxy::{self, Hop, Layer};
use super::variants::{assessed, assessed_with, exit_code, fetched};

const NEW_TOPIC_DELAY: Duration = Duration::from_millis(600);
const STABLE_OFFSET_LAG: Duration = Duration::from_millis(300);

/// The layer that loses responses is first, because the others must decode every response.
const PASSING: [(&str, Layer); 7] = [
    ("responses to producers are lost", |hop| {
        use ApiKey::*;
        let keys = [
            Produce,
            InitProducerId,
            AddPartitionsToTxn,
            AddOffsetsToTxn,
            TxnOffsetCommit,
            EndTxn,
        ];
        if keys.contains(&hop.key()) && chance(2) {
            hop.lose_response();
        }
    }),
    (
        "a new topic is unknown to its leader",
        new_topics_are_unknown,
    ),
    ("Fetch is rejected", |hop| {
        hop.after::<FetchRequest>(|_, response| {
            if chance(5) {
                fetched(response).for_each(|data| fail_fetch(data, NotLeaderOrFollower));
            }
        });
    }),
    ("Produce is rejected", |hop| {
        hop.on::<ProduceRequest>(|request, send| match chance(5) {
            true => rejection(&request, NotEnoughReplicas),
            false => send(&request),
        });
    }),
    ("Produce times out after the write", |hop| {
        hop.after::<ProduceRequest>(|request, response| {
            if chance(5) {
                *response = rejection(request, RequestTimedOut);
            }
        });
    }),
    (
        "the coordinator fails after it has applied a request",
        coordinator_fails,
    ),
    ("the last stable offset is late", stable_offset_lags),
];

fn chance(percent: u8) -> bool {
    fastrand::u8(..100) < percent
}

fn fail_fetch(data: &mut PartitionData, error: ResponseError) {
    *data = PartitionData::default()
        .with_partition_index(data.partition_index)
        .with_error_code(error.code());
}

/// The response that gives this error for every partition of the request.
pub(super) fn rejection(request: &ProduceRequest, error: ResponseError) -> ProduceResponse {
    let topics = request.topic_data.iter().map(|topic| {
        let partitions = topic.partition_data.iter().map(|partition| {
            PartitionProduceResponse::default()
                .with_index(partition.index)
                .with_error_code(error.code())
                .with_base_offset(-1)
        });
        TopicProduceResponse::default()
            .with_name(topic.name.clone())
            .with_topic_id(topic.topic_id)
            .with_partition_responses(partitions.collect())
    });
    ProduceResponse::default().with_responses(topics.collect())
}

fn new_topics_are_unknown(hop: &Hop<'_>) {
    let created = || hop.state::<BTreeMap<TopicName, Instant>>();
    let is_new = |name: &TopicName| {
        let time = created().get(name).copied();
        time.is_some_and(|time| time.elapsed() < NEW_TOPIC_DELAY)
    };
    hop.after::<CreateTopicsRequest>(|request, _| {
        let names = request.topics.iter().map(|topic| topic.name.clone());
        created().extend(names.map(|name| (name, Instant::now())));
    });
    hop.on::<ProduceRequest>(|request, send| {
        if request.topic_data.iter().any(|topic| is_new(&topic.name)) {
            return rejection(&request, UnknownTopicOrPartition);
        }
        send(&request)
    });
    hop.after::<FetchRequest>(|_, response| {
        if response.responses.iter().any(|topic| is_new(&topic.topic)) {
            fetched(response).for_each(|data| fail_fetch(data, UnknownTopicOrPartition));
        }
    });
}

fn coordinator_fails(hop: &Hop<'_>) {
    if !chance(5) {
        return;
    }
    let code = CoordinatorNotAvailable.code();
    hop.after::<InitProducerIdRequest>(|_, response| response.error_code = code);
    hop.after::<AddOffsetsToTxnRequest>(|_, response| response.error_code = code);
    hop.after::<EndTxnRequest>(|_, response| response.error_code = code);
    hop.after::<AddPartitionsToTxnRequest>(|_, response| {
        let transactions = response.results_by_transaction.iter_mut();
        let topics = transactions.flat_map(|transaction| &mut transaction.topic_results);
        let topics = topics.chain(&mut response.results_by_topic_v3_and_below);
        for result in topics.flat_map(|topic| &mut topic.results_by_partition) {
            result.partition_error_code = code;
        }
    });
    hop.after::<TxnOffsetCommitRequest>(|_, response| {
        let topics = response.topics.iter_mut();
        for result in topics.flat_map(|topic| &mut topic.partitions) {
            result.error_code = code;
        }
    });
    hop.after::<DescribeTransactionsRequest>(|_, response| {
        for transaction in &mut response.transaction_states {
            (transaction.error_code, transaction.transaction_state) = (code, "".into());
        }
    });
}

/// Fetch shows a last stable offset only some time after the first Fetch that could have shown it.
fn stable_offset_lags(hop: &Hop<'_>) {
    /// When each last stable offset was first seen, by topic name or ID and partition.
    type Seen = BTreeMap<String, BTreeMap<i64, Instant>>;
    hop.after::<FetchRequest>(|request, response| {
        for topic in &mut response.responses {
            for data in topic
                .partitions
                .iter_mut()
                .filter(|data| data.error_code == 0)
            {
                let key = format!(
                    "{:?} {} {}",
                    topic.topic, topic.topic_id, data.partition_index
                );
                let mut seen = hop.state::<Seen>();
                let seen = seen.entry(key).or_default();
                seen.entry(data.last_stable_offset)
                    .or_insert_with(Instant::now);
                let mut earlier = seen.range(..=data.last_stable_offset);
                let shown = earlier.rfind(|(_, time)| time.elapsed() > STABLE_OFFSET_LAG);
                let shown = shown.map_or(0, |(offset, _)| *offset);
                hold_back(request, data, shown.max(data.log_start_offset));
            }
        }
    });
}

/// Lowers the last stable offset, and hides the later batches from a `read_committed` consumer.
pub(super) fn hold_back(request: &FetchRequest, data: &mut PartitionData, offset: i64) {
    data.last_stable_offset = data.last_stable_offset.min(offset);
    let (1, Some(records)) = (request.isolation_level, &mut data.records) else {
        return;
    };
    let mut end = 0;
    while end + 12 <= records.len() && (&records[end..]).get_i64() < offset {
        end += 12 + (&records[end + 8..]).get_u32() as usize;
    }
    records.truncate(end);
}

fn assert_passes(version: TransactionVersion, behaviours: &[(&str, Layer)], options: &Options) {
    // The cases mostly wait, for new topics and late offsets.
    const AT_ONCE: usize = 12;
    let (names, layers): (Vec<_>, Vec<_>) = behaviours.iter().copied().unzip();
    let broker = broker(version);
    let address = proxy::layered(broker.address(), layers);
    let found = assess(&address.into(), options, AT_ONCE, |_| {}).expect("a broker");
    let is_settled = found.report.failed + found.report.inconclusive == 0;
    assert!(
        exit_code(&found) == 0 && is_settled && found.with(Status::Held).count() == 6,
        "{version:?} {names:?}\n{}",
        found.text(false)
    );
}

#[test]
fn the_default_run_passes_behind_every_passing_error() {
    assert_passes(V2, &PASSING, &Options::default());
}

#[test]
#[ignore = "takes several minutes"]
fn the_full_level_and_walks_pass_behind_each_passing_error() {
    let options = Options {
        level: Some(Level::Full),
        walks: Walks {
            steps: 1500,
            ..Walks::default()
        },
        ..Options::default()
    };
    // A walk's consumer expects the offsets that the previous Fetch has returned, in any version.
    let without_lag = &PASSING[..PASSING.len() - 1];
    for version in [V1, V2] {
        for behaviours in without_lag.chunks(1).chain([without_lag]) {
            assert_passes(version, behaviours, &options);
        }
    }
}

#[test]
fn a_late_high_watermark_is_read_again() {
    let lags: Layer = |hop| {
        hop.after::<FetchRequest>(|request, response| {
            let mut late_fetches = hop.state::<u32>();
            if request.isolation_level == 0 && *late_fetches < 3 {
                *late_fetches += 1;
                fetched(response).for_each(|data| (data.high_watermark, data.records) = (0, None));
            }
        });
    };
    let found = assessed(V2, vec![lags], &["seq/11"], 30);
    assert_eq!(exit_code(&found), 0, "{}", found.text(true));
}

/// Each epoch that the broker returns is one higher than if the first attempt had not been applied.
#[test]
fn a_request_that_was_applied_despite_its_error_may_be_applied_twice() {
    let fails_first: Layer = |hop| {
        hop.after::<InitProducerIdRequest>(|_, response| {
            let mut has_failed = hop.state::<bool>();
            if response.error_code == 0 && !*has_failed {
                *has_failed = true;
                response.error_code = RequestTimedOut.code();
            }
        });
    };
    let applies_twice: Layer = |hop| {
        hop.on::<InitProducerIdRequest>(|request, send| {
            // A coordinator's error while it loads would excuse the higher epoch.
            while send(&request).error_code != 0 {}
            send(&request)
        });
    };
    for (layer, code) in [(fails_first, 0), (applies_twice, 1)] {
        let found = assessed(V2, vec![layer], &["init/01"], 30);
        assert_eq!(exit_code(&found), code, "{}", found.text(true));
    }
}

#[test]
fn a_retriable_error_that_never_passes_is_a_difference() {
    let rejects: Layer =
        |hop| hop.on::<ProduceRequest>(|request, _| rejection(&request, NotEnoughReplicas));
    let options = Options {
        globs: vec!["lso/02".to_owned()],
        timeout: Duration::from_secs(5),
        ..Options::default()
    };
    let found = assessed_with(V2, vec![rejects], &options);
    let (case, text) = (&found.report.cases[0], found.text(true));
    assert_eq!(case.verdict, Verdict::Fail, "{text}");
    assert!(case.reason.ends_with("NOT_ENOUGH_REPLICAS"), "{text}");
}

/// The case has no transaction, and its own reads are all blocked. Only the final reads wait for records, and they succeed.
#[test]
fn a_blocked_read_is_repeated_before_it_counts_as_a_hang() {
    let blocks_at_first: Layer = |hop| {
        hop.after::<FetchRequest>(|request, response| {
            if request.max_wait_ms == 0 {
                fetched(response).for_each(|data| hold_back(request, data, 0));
            }
        });
    };
    let found = assessed(V2, vec![blocks_at_first], &["seq/11"], 30);
    let text = found.text(true);
    assert_eq!(found.report.failed, 1, "{text}");
    assert_eq!(found.with(Status::Broken).count(), 0, "{text}");
}
