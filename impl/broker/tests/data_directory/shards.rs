//! The sample of a cluster with two shards, and the copy of the metadata in the second one's directory.

use std::fs;
use std::path::PathBuf;

use fencepost_broker::test_support::requests::*;
use fencepost_broker::test_support::{Client, first_error};
use fencepost_storage::{Random, SimDisk};
use kafka_protocol::ResponseError::LeaderNotAvailable;

use super::two_shards::TwoShards;
use super::written::{Producer, save};
use super::{found, metadata, replica, sample};

fn shard_sample(shard: usize) -> PathBuf {
    sample(3).with_file_name(format!("format-3-shard-{shard}"))
}

/// It ends with a transaction that shard 1 has committed, and whose marker has not reached shard 0.
#[test]
#[ignore = "rewrites the sample, which must not happen once its format is released"]
fn write_shard_sample() {
    let disks = TwoShards::new_disks();
    let mut cluster = TwoShards::open(&disks, true);
    metadata::write_before_checkpoint(&mut cluster);
    metadata::write_after_checkpoint(&mut cluster);
    cluster.create_topic("orders", 2);
    for (coordinator, id, commits) in [(0, "b", false), (1, "a", true)] {
        let mut producer = Producer::new(cluster.shard(coordinator), id);
        for shard in 0..2 {
            producer.sequence = 0;
            producer.produce(cluster.shard(shard), shard as i32, id);
        }
        cluster.is_connected = !commits;
        producer.end(cluster.shard(coordinator), commits);
        cluster.settle();
    }
    for (shard, disk) in disks.iter().enumerate() {
        let _ = fs::remove_dir_all(shard_sample(shard));
        save(disk, &shard_sample(shard));
    }
}

#[test]
fn two_shards_of_format_3_open_without_data_loss_and_complete_their_transaction() {
    let disks = [0, 1].map(|shard| {
        let disk = SimDisk::new(7);
        replica::load(&shard_sample(shard), &disk, "").unwrap();
        disk
    });
    let mut cluster = TwoShards::open(&disks, false);
    assert_has_security_and_configs(cluster.shard(1));
    assert_eq!(
        found::transactions(cluster.shard(1)),
        ["transaction a PrepareCommit 17592186045416/1 60000 ms orders[0]"]
    );
    cluster.is_connected = true;
    cluster.settle();
    for shard in 0..2 {
        let (head, batches) = found::log(cluster.shard(shard), ("orders", shard as i32));
        let records: Vec<_> = batches.iter().flat_map(found::records).collect();
        // Shard 1 repeats its own marker when it starts.
        let end = 4 + shard;
        assert_eq!(
            head,
            format!("orders-{shard} 0..{end}..{end} aborted 0 from 0")
        );
        assert_eq!(
            records[..4],
            [
                "  0 :b None by 0/0",
                "  1 abort by 0/1",
                "  2 :a None by 17592186045416/0",
                "  3 commit by 17592186045416/1"
            ]
        );
    }
}

/// All but the config of broker 1, which only that broker describes.
fn assert_has_security_and_configs(broker: &mut TwoShards) {
    let expected = metadata::EXPECTED
        .trim()
        .lines()
        .filter(|it| !it.contains("log.index"));
    assert_eq!(metadata::describe(broker), expected.collect::<Vec<_>>());
}

/// Each topic's name and ID, and the replica of each partition.
fn topics(broker: &mut TwoShards) -> Vec<String> {
    let topics = broker.call(12, &all_metadata()).topics;
    let lines = topics.iter().map(|topic| {
        let replicas: Vec<_> = topic
            .partitions
            .iter()
            .map(|it| &it.replica_nodes)
            .collect();
        format!("{:?} {} {replicas:?}", topic.name, topic.topic_id)
    });
    lines.collect()
}

#[test]
fn a_shard_stores_the_controllers_metadata_whatever_changes_it_has_missed() {
    for seed in 0..8 {
        let (mut random, disks) = (Random::new(seed), TwoShards::new_disks());
        let mut cluster = TwoShards::open(&disks, true);
        metadata::write_before_checkpoint(&mut cluster);
        let mut counts = [("a", 0), ("b", 0), ("c", 0)];
        for step in 0..30 {
            let (topic, count) = &mut counts[random.below(3) as usize];
            match random.below(8) {
                _ if step == 15 => {
                    // A request that takes access away waits for every shard.
                    cluster.is_connected = true;
                    metadata::write_after_checkpoint(cluster.shard(0));
                }
                0 | 1 => cluster.is_connected ^= true,
                2 => cluster.settle(),
                _ if *count == 0 => {
                    let partitions = 1 + random.below(3) as i32;
                    match first_error(&cluster.shard(0).call(7, &create_topic(topic, partitions))) {
                        None => *count = partitions,
                        // The name is reserved until the other shard has the deletion.
                        Some(error) => assert_eq!(error, LeaderNotAvailable),
                    }
                }
                3 | 4 => {
                    *count += 1;
                    cluster.succeed(3, &create_partitions(topic, *count));
                }
                _ => {
                    *count = 0;
                    cluster.shard(0).succeed(5, &delete_topic(topic));
                }
            }
        }
        cluster.is_connected = true;
        cluster.settle();
        drop(cluster);
        disks.iter().for_each(SimDisk::lose_power);
        let mut cluster = TwoShards::open(&disks, false);
        let copied = topics(cluster.shard(1));
        assert_eq!(copied, topics(cluster.shard(0)), "seed {seed}");
        assert_eq!(
            copied.len(),
            2 + counts.iter().filter(|it| it.1 > 0).count()
        );
        assert_has_security_and_configs(cluster.shard(1));
    }
}

#[test]
fn every_reachable_shard_has_a_topic_when_its_creation_is_acknowledged() {
    let disks = TwoShards::new_disks();
    TwoShards::open(&disks, true).create_topic("orders", 2);
    disks.iter().for_each(SimDisk::lose_power);
    assert_eq!(topics(TwoShards::open(&disks, false).shard(1)).len(), 3);
}
