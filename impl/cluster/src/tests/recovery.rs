//! A recovery continues from everything that the member has stored.

use std::io;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use fencepost_storage::Disk;

use super::cluster::Cluster;
use crate::Loss;

const SETTLE: Duration = Duration::from_secs(5);

fn disk(cluster: &Cluster, node: usize) -> Arc<dyn Disk> {
    Arc::new(cluster.members[node].disk.clone())
}

fn recover(cluster: &Cluster, node: usize) -> io::Result<()> {
    let voters = [(node as i32, format!("node{node}:9191"))].into();
    let now = UNIX_EPOCH + Duration::from_secs(1_800_000_000);
    crate::recover(&disk(cluster, node), &voters, now).map(drop)
}

/// A stopped cluster, and the path of node 0's segment.
fn stop_with_segment() -> (Cluster, String) {
    let mut cluster = Cluster::start(1);
    cluster.write(3);
    cluster.run_for(SETTLE);
    (0..3).for_each(|node| cluster.stop(node));
    let mut paths = cluster.members[0]
        .disk
        .files()
        .into_iter()
        .map(|file| file.0);
    let segment = paths.find(|path| path.starts_with("topics/") && path.ends_with(".log"));
    (cluster, segment.unwrap())
}

/// Stops all members just as a follower has installed a snapshot. `None` unless that is `ahead` entries ahead of its log.
fn stop_after_snapshot(seed: u64, ahead: u64) -> Option<(Cluster, usize)> {
    let mut cluster = Cluster::start(seed);
    let leader = cluster.wait_for_leader();
    let follower = (leader + 1) % 3;
    cluster.stop(follower);
    cluster.write(3);
    cluster.run_for(SETTLE + Duration::from_millis(70 * seed));
    cluster.write(ahead);
    assert!(cluster.has_applied_everything(leader));
    cluster.restart(follower);
    cluster.run_until("the snapshot", |it| it.has_stored_everything(follower));
    (0..3).for_each(|node| cluster.stop(node));
    let last_index = |node| crate::inspect(&disk(&cluster, node)).unwrap().1.index;
    (last_index(follower) + ahead == last_index(leader)).then_some((cluster, follower))
}

#[test]
fn a_member_is_recovered_with_a_snapshot_that_is_ahead_of_its_log() {
    for ahead in 0..4 {
        let stopped = (0..20).find_map(|seed| stop_after_snapshot(seed, ahead));
        let (mut cluster, node) = stopped.expect("a seed has such a snapshot");
        recover(&cluster, node).unwrap();
        for _ in 0..2 {
            cluster.restart(node);
            let metadata = cluster.metadata_at_election();
            assert!(metadata.next_producer_id > 0, "{ahead} ahead");
            let mut topics = metadata.topics.values();
            assert!(
                topics.any(|topic| Loss::is_stored_as(&topic.name)),
                "{ahead} ahead"
            );
            cluster.write(2);
            cluster.assert_catches_up(node);
        }
    }
}

#[test]
fn a_checkpoint_holds_no_entry_that_the_member_has_not_fsynced() {
    let mut cluster = Cluster::start(1);
    let follower = (cluster.wait_for_leader() + 1) % 3;
    cluster.run_for(SETTLE);
    cluster.members[follower].flushes = false;
    cluster.write(1);
    cluster.run_for(SETTLE);
    assert!(!cluster.has_applied_everything(follower));
    cluster.members[follower].flushes = true;
    cluster.assert_catches_up(follower);
}

#[test]
fn a_directory_with_a_missing_or_truncated_segment_is_not_recovered() {
    for is_missing in [true, false] {
        let (cluster, segment) = stop_with_segment();
        let disk = disk(&cluster, 0);
        match is_missing {
            true => disk.remove(&segment).unwrap(),
            false => disk.open(&segment).unwrap().set_len(100).unwrap(),
        }
        for result in [crate::contents(&disk).map(drop), recover(&cluster, 0)] {
            let error = result.unwrap_err().to_string();
            assert!(
                error.contains(&segment) && error.contains("another backup"),
                "{error}"
            );
        }
    }
}

#[test]
fn a_copy_whose_checkpoint_is_older_than_its_log_is_not_recovered() {
    let (mut cluster, _) = stop_with_segment();
    let disk = disk(&cluster, 0);
    let file = disk.open("checkpoint").unwrap();
    let old = file.read_vec(file.len().unwrap() as usize, 0).unwrap();
    (0..3).for_each(|node| cluster.restart(node));
    for _ in 0..2 {
        cluster.write(3);
        cluster.run_for(SETTLE);
    }
    cluster.stop(0);
    disk.create("checkpoint")
        .unwrap()
        .write_at(&old, 0)
        .unwrap();
    for result in [crate::inspect(&disk).map(drop), recover(&cluster, 0)] {
        let error = result.unwrap_err().to_string();
        assert!(error.contains("older than the Raft log"), "{error}");
    }
}

#[test]
fn the_only_voter_keeps_serving_if_its_snapshot_has_a_corrupt_batch() {
    let (mut cluster, segment) = stop_with_segment();
    recover(&cluster, 0).unwrap();
    cluster.restart(0);
    cluster.run_for(SETTLE);
    cluster.members[0].disk.corrupt(&segment, 100);
    cluster.replace(1);
    cluster.run_for(SETTLE);
    assert!(!cluster.has_stored_everything(1));
    cluster.write(1);
    // The second change undoes the first.
    cluster.members[0].disk.corrupt(&segment, 100);
    cluster.assert_catches_up(1);
}

#[test]
fn verification_finds_corrupt_headers_and_records() {
    let (cluster, segment) = stop_with_segment();
    let disk = disk(&cluster, 0);
    let partitions = crate::contents(&disk).unwrap().ends.into_keys();
    let topics = partitions.map(|at| at.topic).collect();
    let corrupt = || crate::corrupt_segments(&disk, &topics).unwrap();
    assert!(corrupt().is_empty());
    let length = disk.open(&segment).unwrap().len().unwrap();
    // The three batches have one size. A read restores a corrupt leader epoch from the checkpoint.
    let is_header = |byte| matches!(byte % (length / 3), 0..12 | 16..61);
    for byte in (0..length).filter(|byte| is_header(*byte) || byte % 1000 == 0) {
        cluster.members[0].disk.corrupt(&segment, byte);
        assert_eq!(corrupt().len(), 1, "byte {byte}");
        cluster.members[0].disk.corrupt(&segment, byte);
    }
}
