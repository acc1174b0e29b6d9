//! Eviction from memory, and starts from incomplete or corrupt data.

use std::sync::Arc;

use fencepost::batch::{BatchProducer, EndTxnMarker, NewBatch};
use fencepost::types::{
    CoordinatorEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp, TopicPartition,
    TransactionResult,
};
use fencepost_storage::{Disk, Options, SimDisk, Storage};

use super::support::{CLOCK, NOW, batch, config, open, open_with, open_with_cache};
use crate::node::{Node, Unwatched};
use crate::state::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

#[test]
fn a_deleted_topic_keeps_no_batch_in_memory() {
    let (mut node, mut writer, mut background) = open(&SimDisk::new(1));
    for name in ["gone", "kept"] {
        node.create(name);
        node.produce(name, "1");
    }
    node.delete("gone");
    node.create("gone");
    writer.write(&[node.take_group().unwrap()]).unwrap();
    let stored = background.checkpoint(NOW).unwrap();
    // This batch is only in the journal, at the offset of one in the deleted topic.
    node.produce("gone", "1");
    node.stored(stored.below);
    assert_eq!((node.held_from("gone"), node.held_from("kept")), (0, 1));
}

#[test]
fn an_unwritable_log_does_not_block_eviction_of_other_logs() {
    let disk = SimDisk::new(1);
    let (mut node, mut writer, mut background) = open(&disk);
    let mut store = |node: &mut Node| {
        writer.write(&[node.take_group().unwrap()]).unwrap();
        let stored = background.checkpoint(NOW).unwrap();
        node.stored(stored.below);
    };
    node.create("stuck");
    node.produce("stuck", "1");
    store(&mut node);
    let mut files = disk.files().into_iter().map(|(path, _)| path);
    let log = files.rfind(|path| path.ends_with(".log")).unwrap();
    disk.remove(&log).unwrap();
    node.create("other");
    for name in ["stuck", "other"] {
        node.produce(name, "2");
    }
    store(&mut node);
    assert_eq!((node.held_from("stuck"), node.held_from("other")), (1, 1));
}

#[test]
fn compacted_logs_are_evicted_even_if_the_cache_has_capacity() {
    let (mut node, mut writer, mut background) =
        open_with_cache(&SimDisk::new(1), Options::default(), usize::MAX);
    for name in ["compacted", "other"] {
        node.create(name);
        node.produce(name, "1");
    }
    node.compact("compacted");
    writer.write(&[node.take_group().unwrap()]).unwrap();
    let stored = background.checkpoint(NOW).unwrap();
    node.stored(stored.below);
    assert_eq!(
        (node.held_from("compacted"), node.held_from("other")),
        (1, 0)
    );
}

#[test]
fn an_unreadable_coordinator_log_is_reported() {
    let disk = SimDisk::new(1);
    let (mut node, mut writer, mut background) = open(&disk);
    let topics = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC];
    for topic in topics {
        node.plant(&TopicPartition::new(topic, 7), &batch("1"));
    }
    writer.write(&[node.take_group().unwrap()]).unwrap();
    background.checkpoint(NOW).unwrap();
    drop((node, writer, background));
    for (path, _) in disk.files() {
        if path.ends_with(".log") {
            disk.corrupt(&path, 50);
        }
    }
    let problems = open(&disk).0.take_problems();
    assert_eq!(problems.len(), 2, "{problems:?}");
    for topic in topics {
        let says = format!("{topic}-7 cannot be read");
        assert!(problems.iter().any(|it| it.starts_with(&says)));
    }
}

#[test]
fn a_missing_partition_directory_is_reported_by_partition_name() {
    let disk = SimDisk::new(1);
    let (mut node, mut writer, mut background) = open(&disk);
    node.create("t");
    node.produce("t", "1");
    node.produce("t", "2");
    let dir = node
        .state
        .replicas
        .topics
        .partition_id(&TopicPartition::new("t", 0))
        .unwrap();
    let dir = format!("topics/{}-0", dir.topic);
    writer.write(&[node.take_group().unwrap()]).unwrap();
    background.checkpoint(NOW).unwrap();
    drop((node, writer, background));
    disk.remove_dir(&dir).unwrap();
    let (mut node, mut writer, mut background) = open(&disk);
    let says = format!(
        "t-0: the files in {dir} are missing, so the records from offset 0 to 1 are lost. The partition resumes at offset 2"
    );
    assert_eq!(node.take_problems(), [says]);
    node.produce("t", "3");
    writer.write(&[node.take_group().unwrap()]).unwrap();
    background.checkpoint(NOW).unwrap();
    drop((node, writer, background));
    let (mut node, ..) = open(&disk);
    assert_eq!(node.take_problems(), [""; 0]);
    let replica = node
        .state
        .replicas
        .get(&TopicPartition::new("t", 0))
        .unwrap();
    let log = replica.log();
    assert_eq!((log.start_offset().get(), log.end_offset().get()), (2, 3));
}

#[test]
fn coordinators_start_empty_if_their_partition_directories_are_missing() {
    let disk = SimDisk::new(1);
    let (mut node, mut writer, mut background) = open(&disk);
    let topics = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC];
    for topic in topics {
        node.plant(&TopicPartition::new(topic, 7), &batch("1"));
    }
    writer.write(&[node.take_group().unwrap()]).unwrap();
    background.checkpoint(NOW).unwrap();
    drop((node, writer, background));
    let names = disk.list("topics").unwrap().into_iter();
    // All partition directories, but not the mount marker.
    for name in names.filter(|name| name.contains('-')) {
        disk.remove_dir(&format!("topics/{name}")).unwrap();
    }
    let problems = open(&disk).0.take_problems();
    assert_eq!(problems.len(), 2, "{problems:?}");
    for topic in topics {
        let says = format!("{topic}-7: the files in ");
        assert!(problems.iter().any(|it| it.starts_with(&says)));
    }
}

/// An aborted transaction of one record, its marker, and a later batch.
fn aborted() -> [NewBatch; 3] {
    let (id, epoch) = (ProducerId::new(1), ProducerEpoch::ZERO);
    let marker = EndTxnMarker {
        result: TransactionResult::Abort,
        coordinator_epoch: CoordinatorEpoch::new(1),
    };
    let data = NewBatch {
        producer: Some(BatchProducer {
            producer_id: id,
            producer_epoch: epoch,
            base_sequence: Some(Sequence::ZERO),
        }),
        is_transactional: true,
        ..batch("1")
    };
    let marker = NewBatch::end_txn_marker(id, epoch, marker, NOW);
    [data, marker, batch("2")]
}

#[test]
fn compaction_removes_emptied_transactions_from_the_aborted_index() {
    let disk = SimDisk::new(1);
    let options = Options {
        segment_bytes: 1,
        ..Options::default()
    };
    let (mut node, mut writer, background) = open_with(&disk, options);
    node.create("t");
    let logs = ["t", OFFSETS_TOPIC].map(|name| TopicPartition::new(name, 0));
    for at in &logs {
        node.compact(at.topic.as_str());
        for (offset, batch) in (0..).zip(aborted()) {
            let base_offset = Offset::new(offset);
            let batch = NewBatch {
                base_offset,
                ..batch
            };
            node.plant(at, &batch);
        }
    }
    writer.write(&[node.take_group().unwrap()]).unwrap();
    drop((node, writer, background));
    let (mut node, _writer, mut background) = open_with(&disk, options);
    let known = |node: &Node| {
        let aborted = |at| {
            node.state
                .replicas
                .get(at)
                .unwrap()
                .aborted()
                .iter()
                .count()
        };
        logs.each_ref().map(aborted)
    };
    assert_eq!(known(&node), [1, 1]);
    let late = Timestamp::from_millis(100 * 86_400_000);
    background.compact(late).unwrap();
    node.stored(background.checkpoint(late).unwrap().below);
    assert_eq!(known(&node), [0, 0]);
}

#[test]
fn an_internal_topic_without_a_segment_size_gets_one_once() {
    let disk = SimDisk::new(1);
    for (configured, expected) in [(None, None), (Some("7"), Some("7")), (Some("8"), Some("7"))] {
        let (mut storage, recovered) =
            Storage::open(Arc::new(disk.clone()), Options::default()).unwrap();
        let mut config = config();
        config
            .offsets_topic
            .extend(configured.map(|it| ("segment.bytes".to_owned(), it.to_owned())));
        let ends = (storage.journal, storage.reader);
        let mut node = Node::open(config, CLOCK, Box::new(Unwatched), ends, recovered).unwrap();
        storage.writer.write(&[node.take_group().unwrap()]).unwrap();
        let topic = node.state.replicas.topics.topic(OFFSETS_TOPIC).unwrap();
        assert_eq!(
            topic.config.get("segment.bytes").map(String::as_str),
            expected
        );
    }
}
