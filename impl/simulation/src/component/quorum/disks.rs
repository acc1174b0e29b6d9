//! Finite disks of unequal sizes fill up. No member exits, writes are rejected only while no majority has space, and every member
//! catches up by itself once the shortage ends.

use std::time::Duration;

use fencepost::batch::{Compression, NewRecord};
use fencepost_broker::test_support::first_error;
use fencepost_storage::{Disk, Random};
use kafka_protocol::ResponseError;

use super::fixture::{Cluster, NODES};
use crate::broker::Settings;
use crate::component::batches::encode;
use crate::event_queue::BEGIN;
use crate::requests::*;
use crate::swarm::pick;

pub(in crate::component) fn check(random: &mut Random) {
    let cluster = &mut Cluster::new(random);
    cluster.latency = Duration::from_millis(pick(random, &[0, 2, 20]));
    let file = Settings::new(&cluster.plan.workload, &cluster.plan.swarm)
        .storage
        .journal_file_bytes;
    for node in NODES {
        set_free_space(cluster, node, file * pick(random, &[7, 7, 12, 18]));
    }
    if random.chance(50) {
        exhaust(cluster, random);
    } else {
        use_up_journals(cluster, file);
    }
    let mut acknowledged = fill(cluster, file);
    set_free_space(cluster, pick(random, &NODES), file * 20);
    acknowledged += fill(cluster, file);
    let end = cluster.expect(cluster.leader, 7, &list_offsets("t", -1), None);
    assert!(end.topics[0].partitions[0].offset >= acknowledged);

    match random.chance(50) {
        true => drop(cluster.expect(cluster.leader, 2, &delete_records("t", -1), None)),
        false => NODES
            .iter()
            .for_each(|node| cluster.disks[node].set_capacity(u64::MAX)),
    }
    assert!(write(cluster, 1, 60), "writes do not resume");
    cluster.run_for(5);
    let has_caught_up = cluster.run_until(2000, |bed| {
        bed.is_in_sync.values().all(|is_in_sync| *is_in_sync)
    });
    assert!(
        has_caught_up,
        "in sync after the shortage: {:?}",
        cluster.is_in_sync
    );
}

/// Another program takes every free byte, again and again, while the members must vote.
fn exhaust(cluster: &mut Cluster, random: &mut Random) {
    let free = NODES.map(|node| cluster.disks[&node].available().expect("the disk works"));
    let full = &NODES[random.below(3) as usize..];
    for round in 0..1 + random.below(12) {
        full.iter()
            .for_each(|node| set_free_space(cluster, *node, 0));
        let (leader, followers) = (cluster.leader, cluster.followers());
        cluster.separate(&[leader], &followers);
        let has_elected = cluster.run_until(20, |bed| bed.leader != leader);
        assert!(has_elected || round > 0, "full disks prevent an election");
        cluster.cut.clear();
        cluster.run_for(2);
    }
    for (node, free) in NODES.into_iter().zip(free) {
        set_free_space(cluster, node, free);
    }
    assert!(write(cluster, 1, 60), "writes do not resume");
}

/// Another program takes every free byte. Requests continue in the spare journal files, and after that every member says why not.
fn use_up_journals(cluster: &mut Cluster, file: u64) {
    const FRAME_BYTES: u64 = 4096;
    let free = NODES.map(|node| cluster.disks[&node].available().expect("the disk works"));
    let commits = (0..100).take_while(|_| {
        NODES
            .iter()
            .for_each(|node| set_free_space(cluster, *node, 0));
        let leader = cluster.leader;
        let connection = cluster.connect(leader);
        cluster.send(connection, 4, &init_producer("id"));
        cluster.run_until(10, |bed| bed.has_response(connection))
    });
    let commits = commits.count() as u64;
    cluster.run_for(10);
    let has_spare = |node| {
        cluster.disks[node]
            .files()
            .iter()
            .any(|(path, _)| path.contains("spare"))
    };
    assert!(
        commits >= file / FRAME_BYTES || !NODES.iter().all(has_spare),
        "no spare file is used"
    );
    for node in NODES {
        let quorum = format!("{:?}", cluster.describe_quorum(node, None));
        assert!(quorum.contains("free disk space"), "{quorum}");
    }
    for (node, free) in NODES.into_iter().zip(free) {
        set_free_space(cluster, node, free);
    }
    assert!(write(cluster, 1, 60), "writes do not resume");
}

fn set_free_space(cluster: &Cluster, node: i32, bytes: u64) {
    let disk = &cluster.disks[&node];
    disk.set_capacity(disk.files().iter().map(|(_, size)| size).sum::<u64>() + bytes);
}

/// Returns the number of acknowledged writes.
fn fill(cluster: &mut Cluster, file: u64) -> i64 {
    let mut count = 0;
    while write(cluster, file / 5, 30) {
        count += 1;
    }
    let free = NODES.map(|node| cluster.disks[&node].available().expect("the disk works"));
    let ample = NODES
        .iter()
        .zip(free)
        .filter(|(node, free)| cluster.is_in_sync[node] && *free > 3 * file)
        .count();
    let quorum = cluster.describe_quorum(cluster.leader, None);
    // A checkpoint or a snapshot may have ended the shortage since the last rejection.
    if write(cluster, file / 5, 3) {
        return count + 1 + fill(cluster, file);
    }
    assert!(ample < 2, "writes are rejected with {free:?} bytes free");
    let mut reasons = quorum
        .unknown_tagged_fields
        .values()
        .map(|text| String::from_utf8_lossy(text));
    assert!(
        reasons.any(|text| text.contains("writes are rejected")),
        "{quorum:?}"
    );
    count
}

/// Whether a write succeeds within this many election timeouts.
fn write(cluster: &mut Cluster, bytes: u64, timeouts: u32) -> bool {
    let record = NewRecord::new(BEGIN, None, Some(vec![0; bytes as usize].into()));
    let request = produce("t", 0, &encode(0, vec![record], Compression::None));
    (0..timeouts).any(|_| {
        let leader = cluster.leader;
        match cluster
            .request(leader, 9, &request)
            .as_ref()
            .map(first_error)
        {
            Some(None) => return true,
            None
            | Some(Some(ResponseError::KafkaStorageError | ResponseError::NotLeaderOrFollower)) => {
                cluster.run_for(1)
            }
            Some(Some(error)) => panic!("a write to a full disk fails with {error}"),
        }
        false
    })
}
