//! Backups that a supervisor runs, and that must not replace their shard: drills, and restores without a recovery.

use fencepost_cluster as engine;

use super::calls;
use super::operator::{Backup, LONG, Operator};
use crate::requests::metadata;
use crate::topology::CONTROLLER;

/// A copy runs on another host, also during an outage of the original. An exit of any original would be a panic.
pub(super) fn drill(operator: &mut Operator) -> Option<()> {
    let shard = operator.cluster.variant_shard();
    let backup = operator.outdated_backup(shard);
    let host = operator.cluster.spare_host();
    let (is_recovered, is_renamed) =
        operator
            .cluster
            .variant(&[(true, true), (true, false), (true, false), (false, false)]);
    operator.note(format!("start a copy of shard {shard} on host {host}; recovered: {is_recovered}, other cluster ID: {is_renamed}"));
    let disk = operator.cluster.write_files(host, &backup.files);
    if is_renamed {
        engine::set_cluster_id(&disk, "drill").expect("the backup is intact");
    }
    if is_recovered {
        operator.cluster.recover(backup.node, host);
    }
    operator.cluster.bed.exits.insert(host, None);
    operator.load.apply(&mut operator.cluster);
    run_supervised(operator, host, LONG);
    // A copy that was recovered under the same cluster ID is a candidate to replace its shard.
    if is_renamed || !is_recovered {
        let response = operator
            .cluster
            .bed
            .request(host, 12, &metadata(calls::GUARDED));
        for broker in response.iter().flat_map(|response| &response.brokers) {
            let named = operator.cluster.shard_of(broker.node_id.0);
            assert_eq!(named, shard, "a copy sends clients to the original cluster");
        }
    }
    let topics = backup.contents.topics.iter();
    for (name, topic) in topics.filter(|(_, topic)| is_renamed && topic.shard == shard) {
        let (values, _) = calls::read_from(&mut operator.cluster, name, 0, false, |_| host);
        assert!(
            values.is_superset(&topic.values),
            "the copy lacks records of {name}"
        );
    }
    operator.note(format!("shard {shard} is down"));
    operator.stop_shard(shard);
    run_supervised(operator, host, LONG);
    operator.start_shard(shard);
    run_supervised(operator, host, LONG / 2);
    operator.cluster.bed.kill(host);
    Some(())
}

/// A supervisor restarts a backup that was put back without `cluster recover`.
pub(super) fn restore_without_recovery(operator: &mut Operator) -> Option<()> {
    let shard = operator.cluster.variant_shard();
    // One backup of several voters has no majority.
    let &[host] = &operator.cluster.hosts(shard)[..] else {
        return None;
    };
    operator.topic_on(shard)?;
    // No other shard reaches a member that listens elsewhere than its peer address.
    operator.keep_backups_of(shard, host);
    let backup = match operator.cluster.either(25) {
        true => forgotten_backup(operator, shard),
        false => operator.outdated_backup(shard),
    };
    if let Some(topic) = operator.topic_on(shard) {
        operator
            .clients
            .write(&mut operator.cluster, &topic, &[host]);
    }
    operator.load.check(&mut operator.cluster);
    operator.load.stop(&mut operator.cluster);
    let restarts_all = operator.cluster.either(50);
    let others = (0..operator.cluster.shards.len()).filter(|other| *other != shard);
    operator.cluster.bed.run_for(2);
    let runs_alone = restarts_all && operator.cluster.either(50);
    if runs_alone {
        others.clone().for_each(|other| operator.stop_shard(other));
    } else if restarts_all {
        operator.restart_shards_except(&[shard]);
    }
    operator.note(format!(
        "start the backup of shard {shard} without a recovery"
    ));
    operator.cluster.write_files(host, &backup.files);
    operator.cluster.bed.exits.insert(host, None);
    let topics = backup
        .contents
        .topics
        .iter()
        .filter(|(_, topic)| topic.shard == shard);
    if runs_alone {
        operator.note("it accepts writes and restarts, before the other shards return".to_owned());
        run_supervised(operator, host, LONG / 2);
        for (name, _) in topics.clone().cycle().take(100) {
            operator
                .clients
                .try_write(&mut operator.cluster, name, host);
        }
        operator.stop_shard(shard);
        others.for_each(|other| operator.start_shard(other));
        operator.cluster.bed.run_for(4);
    }
    for _ in 0..LONG {
        supervise(operator, host);
        for (name, _) in topics.clone() {
            let is_acknowledged = operator
                .clients
                .try_write(&mut operator.cluster, name, host);
            assert!(
                !is_acknowledged,
                "a backup that was not recovered acknowledges a write"
            );
        }
        operator.cluster.bed.run_for(1);
    }
    let exit = operator.cluster.bed.exits.remove(&host).flatten();
    assert!(
        exit.is_some(),
        "a backup that was not recovered keeps running"
    );
    operator.recover(&[(shard, backup)]);
    Some(())
}

/// A backup from between two recoveries of a shard, which an older backup of the controller does not know of.
fn forgotten_backup(operator: &mut Operator, shard: usize) -> Backup {
    let controller = operator.back_up_shard(CONTROLLER);
    let older = operator.back_up_shard(shard);
    operator.restore_in_place(shard, older.clone());
    let forgotten = operator.back_up_shard(shard);
    if shard != CONTROLLER {
        operator.restore_in_place(shard, older);
    }
    operator.restore_in_place(CONTROLLER, controller);
    forgotten
}

fn supervise(operator: &mut Operator, host: i32) {
    if !operator.cluster.bed.processes.contains_key(&host) {
        operator.cluster.bed.start(host);
    }
}

fn run_supervised(operator: &mut Operator, host: i32, timeouts: u32) {
    for _ in 0..timeouts {
        supervise(operator, host);
        operator.cluster.bed.run_for(1);
    }
}
