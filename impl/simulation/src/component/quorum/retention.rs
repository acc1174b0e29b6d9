//! A follower that was away needs a snapshot only beyond the retention limit. Afterwards every node frees its Raft log and compacts.

use fencepost::batch::{Compression, NewRecord};
use fencepost_storage::Random;

use super::fixture::{Cluster, NODES};
use crate::component::batches::encode;
use crate::event_queue::BEGIN;
use crate::requests::*;

const BATCH_BYTES: u64 = 20_000;
const BATCHES: u64 = 8;

fn sizes(cluster: &Cluster, node: i32, pattern: &str) -> Vec<u64> {
    let files = cluster.disks[&node].files().into_iter();
    files
        .filter(|it| it.0.contains(pattern))
        .map(|it| it.1)
        .collect()
}

pub(super) fn check(cluster: &mut Cluster, random: &mut Random) {
    let (leader, [absent, _]) = (cluster.leader, cluster.followers());
    for (key, value) in [
        ("cleanup.policy", "compact"),
        ("min.cleanable.dirty.ratio", "0.0"),
    ] {
        cluster.expect(
            leader,
            1,
            &set_config((TOPIC_CONFIG, "t"), key, value),
            None,
        );
    }
    // Without space for a second copy of these records, the follower must discard its own.
    let lacks_space = cluster.plan.engine.retention_bytes == 0 && random.chance(50);
    let kept = if lacks_space { 16 } else { 0 };
    for key in 0..kept {
        write(cluster, &key.to_string());
        cluster.run_for(u32::from(key % 8 == 7) * 4);
    }
    cluster.kill(absent);
    if lacks_space {
        cluster.disks[&absent]
            .set_capacity(sizes(cluster, absent, "").iter().sum::<u64>() + 12 * BATCH_BYTES);
    }

    for _ in 0..BATCHES {
        write(cluster, "key");
    }
    cluster.run_for(7);
    cluster.start(absent);
    // A replaced generation would have a checkpoint of its own.
    let is_reclaimed = |it: &Cluster, node| {
        sizes(it, node, "checkpoint").len() == 1 + sizes(it, node, "leader-epoch").len()
            && sizes(it, node, ".wal").len() <= 2
            && sizes(it, node, ".log").iter().sum::<u64>() / BATCH_BYTES == kept + 2
    };
    let has_finished = (0..30).any(|_| {
        cluster.run_for(1);
        NODES.iter().all(|it| is_reclaimed(cluster, *it))
    });
    assert!(
        has_finished,
        "{:?}",
        NODES.map(|it| [".wal", ".log"].map(|kind| sizes(cluster, it, kind)))
    );
    let retention = cluster.plan.engine.retention_bytes;
    assert_eq!(
        sizes(cluster, absent, "snapshot-").is_empty(),
        retention > BATCHES * BATCH_BYTES,
        "{retention} bytes are retained"
    );
}

fn write(cluster: &mut Cluster, key: &str) {
    let record = NewRecord::new(
        BEGIN,
        Some(key.to_owned().into()),
        Some(vec![0; BATCH_BYTES as usize].into()),
    );
    cluster.expect(
        cluster.leader,
        9,
        &produce("t", 0, &encode(0, vec![record], Compression::None)),
        None,
    );
}
