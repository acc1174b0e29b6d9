//! A snapshot sends each file about once, whatever interrupts it.

use std::time::Duration;

use super::cluster::{Cluster, RECORD_BYTES};

const RECORDS: u64 = 400;
const BYTES: u64 = RECORDS * RECORD_BYTES;
const SETTLE: Duration = Duration::from_secs(5);

/// Returns the leader and its followers too. A snapshot takes several rounds.
fn with_slow_snapshots(seed: u64) -> (Cluster, [usize; 3]) {
    let mut cluster = Cluster::start(seed);
    cluster.write(RECORDS);
    cluster.run_for(SETTLE);
    cluster.snapshot_delay = Duration::from_millis(450);
    let leader = cluster.wait_for_leader();
    (cluster, [0, 1, 2].map(|step| (leader + step) % 3))
}

fn used(cluster: &Cluster, node: usize) -> u64 {
    cluster.members[node]
        .disk
        .files()
        .iter()
        .map(|(_, size)| size)
        .sum()
}

#[test]
fn an_outdated_follower_receives_only_what_it_lacks() {
    for capacity in [u64::MAX, BYTES * 5 / 4] {
        let (mut cluster, [_, follower, _]) = with_slow_snapshots(1);
        cluster.stop(follower);
        cluster.members[follower].disk.set_capacity(capacity);
        cluster.write(10);
        cluster.run_for(SETTLE);
        cluster.restart(follower);
        cluster.assert_catches_up(follower);
        assert!(
            (10..12).contains(&(cluster.snapshot_bytes / RECORD_BYTES)),
            "{}",
            cluster.snapshot_bytes
        );
    }
}

#[test]
fn a_transfer_resumes_after_a_power_loss_on_either_side() {
    for stops_leader in [true, false] {
        let (mut cluster, [leader, new, _]) = with_slow_snapshots(2);
        cluster.replace(new);
        cluster.run_until("most of the files", |cluster| {
            cluster.snapshot_bytes > BYTES * 3 / 4
        });
        let transfer = cluster
            .status(leader)
            .replicas
            .iter()
            .find_map(|replica| replica.transfer.clone())
            .unwrap();
        assert!(
            (BYTES / 5..BYTES / 3).contains(&transfer.remaining_bytes),
            "{transfer:?}"
        );
        assert!(
            (5..20).contains(&transfer.time_left.unwrap().as_secs()),
            "{transfer:?}"
        );
        cluster.restart(if stops_leader { leader } else { new });
        cluster.assert_catches_up(new);
        assert!(
            cluster.snapshot_bytes < BYTES * 7 / 5,
            "{}",
            cluster.snapshot_bytes
        );
    }
}

#[test]
fn a_member_is_replaced_under_load_on_disks_that_are_two_thirds_full() {
    let (mut cluster, [leader, new, _]) = with_slow_snapshots(3);
    let (capacity, term) = (
        used(&cluster, leader) * 100 / 65,
        cluster.status(leader).term,
    );
    cluster.replace(new);
    cluster
        .members
        .iter()
        .for_each(|member| member.disk.set_capacity(capacity));
    let mut written = 0;
    while !cluster.status(new).is_in_sync {
        cluster.write(1);
        cluster.retain(RECORDS);
        cluster.run_for(Duration::from_millis(120));
        written += RECORD_BYTES;
        assert!(
            written < 3 * BYTES && cluster.status(leader).spare_bytes > Some(0),
            "after {written} bytes"
        );
    }
    cluster.assert_catches_up(new);
    // The disks could not have kept these writes in both the journal and the segments.
    assert!(written > BYTES / 2, "{written}");
    assert!(
        cluster.snapshot_bytes < BYTES + written,
        "{}",
        cluster.snapshot_bytes
    );
    assert_eq!(cluster.status(leader).term, term);
}

#[test]
fn two_corrupt_voters_together_supply_an_intact_copy() {
    let (mut cluster, [leader, new, third]) = with_slow_snapshots(4);
    for (index, node) in [leader, third].into_iter().enumerate() {
        let disk = &cluster.members[node].disk;
        let mut segments = disk
            .files()
            .into_iter()
            .filter(|(path, _)| path.ends_with(".log"));
        let (path, length) = segments.nth(index).unwrap();
        disk.corrupt(&path, length - 100);
    }
    cluster.replace(new);
    cluster.assert_catches_up(new);
    cluster.write(1);
    assert!(
        cluster
            .members
            .iter()
            .all(|member| member.failure.is_none())
    );
}
