//! Eviction from memory, a disk that cannot keep up, and starts from incomplete or corrupt data.

use fencepost::batch::EndTxnMarker;
use fencepost::partition::Partition;
use fencepost::types::{self, CoordinatorEpoch, Offset, ProducerEpoch, TransactionResult};

use super::*;

const INTERNAL_TOPICS: [&str; 2] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC];
const COMPACT: (&str, &str) = ("cleanup.policy", "compact");

fn partition<'a>(broker: &'a Fixture, topic: &str) -> &'a Partition {
    let replicas = &broker.node.state.replicas;
    replicas.get(&TopicPartition::new(topic, 0)).unwrap()
}

/// The first offset of each topic that is in memory.
fn held_from(broker: &Fixture, topics: [&str; 2]) -> [i64; 2] {
    topics.map(|topic| partition(broker, topic).log().held_from().get())
}

#[test]
fn a_deleted_topic_keeps_no_batch_in_memory() {
    let mut broker = evicting(Options::default());
    for topic in ["gone", "kept"] {
        broker.create_topic(topic, 1);
        broker.produce(topic, "1");
    }
    broker.succeed(5, &delete_topic("gone"));
    broker.create_topic("gone", 1);
    let stored = broker.background().checkpoint(BEGIN).unwrap();
    // This batch is only in the journal, at the offset of one in the deleted topic.
    broker.produce("gone", "1");
    broker.node.stored(stored.below);
    assert_eq!(held_from(&broker, ["gone", "kept"]), [0, 1]);
}

#[test]
fn an_unwritable_log_rejects_produce_and_does_not_block_the_eviction_of_others() {
    let mut broker = evicting(Options::default());
    broker.create_topic("stuck", 1);
    broker.produce("stuck", "1");
    broker.checkpoint();
    broker.disk.remove(&broker.segments()[0].0).unwrap();
    broker.create_topic("other", 1);
    for topic in ["stuck", "other"] {
        broker.produce(topic, "2");
    }
    broker.checkpoint();
    assert_eq!(held_from(&broker, ["stuck", "other"]), [1, 1]);
    let [problem] = <[_; 1]>::try_from(broker.node.take_problems()).unwrap();
    assert!(problem.contains(" cannot be written: "), "{problem}");
    broker.expect(9, &produce_value("stuck", 0, "3"), Some(KafkaStorageError));
}

#[test]
fn compacted_logs_are_evicted_even_if_the_cache_has_capacity() {
    let mut broker = Fixture::new(|config| config.held_bytes = usize::MAX);
    for topic in ["compacted", "other"] {
        broker.create_topic(topic, 1);
        broker.produce(topic, "1");
    }
    broker.succeed(2, &replace_configs((TOPIC_CONFIG, "compacted"), &[COMPACT]));
    broker.checkpoint();
    assert_eq!(held_from(&broker, ["compacted", "other"]), [1, 0]);
}

/// Writes records of 1,000 bytes without a checkpoint until Produce is rejected, and returns their number.
fn fill_journal(capacity: u64) -> (Fixture, usize) {
    let mut broker = evicting(Options {
        journal_file_bytes: 16 << 10,
        ..Options::default()
    });
    broker.disk.set_capacity(capacity);
    broker.create_topic("t", 1);
    let request = produce_value("t", 0, &"v".repeat(1000));
    let accepted = (0..100).position(|_| first_error(&broker.call(9, &request)).is_some());
    broker.expect(9, &produce_value("t", 0, "1"), Some(KafkaStorageError));
    (broker, accepted.unwrap())
}

#[test]
fn produce_is_rejected_while_segment_writes_lag() {
    let (mut broker, accepted) = fill_journal(u64::MAX);
    // Four journal files.
    assert!((50..70).contains(&accepted), "{accepted}");
    let [problem] = <[_; 1]>::try_from(broker.node.take_problems()).unwrap();
    assert!(problem.ends_with("Produce is rejected until they catch up"));
    broker.checkpoint();
    let problems = broker.node.take_problems();
    assert_eq!(
        problems,
        ["segment writes have caught up: Produce is accepted"]
    );
    broker.produce("t", "1");
}

#[test]
fn produce_is_rejected_when_the_journal_rolls_on_a_nearly_full_disk() {
    let (mut broker, accepted) = fill_journal(100_000);
    assert!(accepted < 50, "{accepted}");
    let expected = "the disk is nearly full: Produce is rejected until space is freed";
    assert_eq!(broker.node.take_problems(), [expected]);
}

#[test]
fn coordinators_report_an_unreadable_log_and_start_empty_once_its_directory_is_given_up() {
    for is_missing in [false, true] {
        let mut broker = evicting(Options::default());
        for topic in INTERNAL_TOPICS {
            broker.plant(topic, &batch("1"));
        }
        broker.checkpoint();
        for (path, _) in broker.segments() {
            match is_missing {
                true => broker
                    .disk
                    .remove_dir(path.rsplit_once('/').unwrap().0)
                    .unwrap(),
                false => broker.disk.corrupt(&path, 50),
            }
        }
        if is_missing {
            let error = broker.try_restart().unwrap_err().to_string();
            assert!(
                error.contains("-0 cannot be recovered: the files in "),
                "{error}"
            );
            broker.disk.kill();
            let dropped = fencepost_storage::replica::drop_corrupt_records(&broker.disk);
            assert_eq!(dropped.unwrap().len(), 2);
            broker.restart();
            assert_eq!(broker.node.take_problems(), [""; 0]);
            continue;
        }
        broker.restart();
        let problems = broker.node.take_problems();
        assert_eq!(problems.len(), 2, "{problems:?}");
        for topic in INTERNAL_TOPICS {
            let start = format!("{topic}-0 cannot be read");
            assert!(problems.iter().any(|problem| problem.starts_with(&start)));
        }
    }
}

#[test]
fn a_missing_partition_directory_stops_the_start_until_it_is_given_up() {
    let mut broker = evicting(Options::default());
    let dir = format!("topics/{}-0", broker.create_topic("t", 1));
    broker.produce("t", "1");
    broker.produce("t", "2");
    broker.checkpoint();
    broker.disk.remove_dir(&dir).unwrap();
    let error = broker.try_restart().unwrap_err().to_string();
    let expected = format!("t-0 cannot be recovered: the files in {dir} are missing");
    assert!(error.contains(&expected), "{error}");
    broker.disk.kill();
    fencepost_storage::replica::drop_corrupt_records(&broker.disk).unwrap();
    broker.restart();
    broker.produce("t", "3");
    broker.checkpoint();
    broker.restart();
    assert_eq!(broker.node.take_problems(), [""; 0]);
    let log = partition(&broker, "t").log();
    assert_eq!((log.start_offset().get(), log.end_offset().get()), (2, 3));
}

#[test]
fn compaction_removes_emptied_transactions_from_the_aborted_index() {
    let mut broker = evicting(Options {
        segment_bytes: 1,
        ..Options::default()
    });
    broker.create_topic("t", 1);
    let marker = EndTxnMarker {
        result: TransactionResult::Abort,
        coordinator_epoch: CoordinatorEpoch::new(1),
    };
    let abort = NewBatch::end_txn_marker(
        types::ProducerId::new(1),
        ProducerEpoch::ZERO,
        marker,
        BEGIN,
    );
    let topics = ["t", OFFSETS_TOPIC];
    for topic in topics {
        broker.succeed(2, &replace_configs((TOPIC_CONFIG, topic), &[COMPACT]));
        for (offset, mut batch) in (0..).zip([transactional(1, 0), abort.clone(), batch("2")]) {
            batch.base_offset = Offset::new(offset);
            broker.plant(topic, &batch);
        }
    }
    broker.restart();
    let aborted =
        |broker: &Fixture| topics.map(|topic| partition(broker, topic).aborted().iter().count());
    assert_eq!(aborted(&broker), [1, 1]);
    broker.checkpoint();
    let late = BEGIN.plus_millis(100 * 86_400_000);
    broker.background().compact(late).unwrap();
    broker.checkpoint();
    assert_eq!(aborted(&broker), [0, 0]);
}

#[test]
fn an_internal_topic_without_a_segment_size_gets_one_once() {
    const KEY: &str = "segment.bytes";
    let mut broker = Fixture::new(|_| {});
    for (configured, expected) in [(None, None), (Some("7"), Some("7")), (Some("8"), Some("7"))] {
        let configured = configured.map(|bytes| (KEY.to_owned(), bytes.to_owned()));
        broker.config.offsets_topic.extend(configured);
        broker.restart();
        let topic = broker.node.state.replicas.topics.topic(OFFSETS_TOPIC);
        assert_eq!(topic.unwrap().config.get(KEY).map(String::as_str), expected);
    }
}

#[test]
fn a_restart_keeps_the_segment_size_that_an_operator_has_set() {
    const KEY: &str = "segment.bytes";
    const KAFKA_DEFAULT: &str = "104857600";
    let mut broker = Fixture::new(|config| {
        config
            .offsets_topic
            .insert(KEY.to_owned(), "1048576".to_owned());
    });
    let resource = (2, OFFSETS_TOPIC);
    broker.succeed(1, &set_config(resource, KEY, KAFKA_DEFAULT));
    broker.restart();
    let topic = broker.node.state.replicas.topics.topic(OFFSETS_TOPIC);
    assert_eq!(topic.unwrap().config[KEY], KAFKA_DEFAULT);
}

/// A consumer that sees an end offset below its position assumes that the log was truncated.
#[test]
fn a_restart_does_not_lower_the_end_offset_of_consumer_offsets() {
    let mut broker = Fixture::new(|_| {});
    broker.create_topic("t", 1);
    broker.succeed(8, &commit_offset("g", "t", 0));
    broker.checkpoint();
    broker.restart();
    let topic = message!(offset_for_leader_epoch_request::OffsetForLeaderTopic {
        topic: name(OFFSETS_TOPIC),
        partitions: vec![Default::default()]
    });
    let response = broker.call(
        4,
        &OffsetForLeaderEpochRequest::default().with_topics(vec![topic]),
    );
    assert_eq!(response.topics[0].partitions[0].end_offset, 1);
}
