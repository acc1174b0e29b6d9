//! Recoveries of several shards, several in a row, and recoveries from a particular state.

use std::time::Duration;

use kafka_protocol::messages::EndTxnRequest;

use super::calls;
use super::operator::{LONG, Operator};
use crate::cluster::testbed::ELECTION_TIMEOUT;
use crate::requests::{abort, add_partition, init_producer};
use crate::topology::CONTROLLER;

pub(super) fn restore_several(operator: &mut Operator) -> Option<()> {
    let shards = [
        operator.cluster.variant_shard(),
        operator.cluster.variant_shard(),
    ];
    (shards[0] != shards[1]).then_some(())?;
    let backups = shards.map(|shard| (shard, operator.outdated_backup(shard)));
    operator.lose_and_recover(&backups, false);
    Some(())
}

/// The only member that survives was catching up, perhaps from a snapshot.
pub(super) fn recover_lagging_member(operator: &mut Operator) -> Option<()> {
    let shard = operator.cluster.variant_shard();
    (operator.cluster.hosts(shard).len() > 1).then_some(())?;
    let topic = operator.topic_on(shard)?;
    // It must keep at least what it has now.
    let mut survivor = operator.stop_and_copy_member(shard);
    let Operator {
        cluster,
        clients,
        load,
        ..
    } = operator;
    for step in 0..2 * LONG {
        if step == LONG {
            load.apply(cluster);
        }
        clients.write(cluster, &topic, &cluster.hosts(shard));
        cluster.bed.run_at_most(ELECTION_TIMEOUT / 4, |_| false);
    }
    cluster.bed.start(survivor.host);
    cluster.bed.lose_power_after(survivor.host, 1);
    survivor.files = cluster.read_files(survivor.host);
    survivor.history = cluster.bed.monitor().history(shard);
    operator.note(format!(
        "node {} crashes while it catches up",
        survivor.node
    ));
    operator.lose_and_recover(&[(shard, survivor)], false);
    Some(())
}

/// A recovered shard crashes while it copies a large update, which has a topic that is newer than its backup.
pub(super) fn crash_during_first_update(operator: &mut Operator) -> Option<()> {
    let shard = Some(operator.cluster.variant_shard()).filter(|shard| *shard != CONTROLLER)?;
    let topic = operator.topic_on(shard)?;
    let backup = operator.back_up_shard(shard);
    operator.note(format!("recreate {topic} on shard {shard}"));
    let Operator {
        cluster, clients, ..
    } = operator;
    clients.delete_topic(cluster, &topic);
    clients.create_topic(cluster, &topic, Some(shard));
    clients.write(cluster, &topic, &cluster.hosts(CONTROLLER));
    clients.consume(cluster, &topic, 100);
    operator.lose_shards(&[shard]);
    // Like a large update, this one takes several Raft entries, and other messages overtake it.
    let bed = &mut operator.cluster.bed;
    let message_bytes = std::mem::replace(&mut bed.plan.engine.message_bytes, 1);
    bed.update_delay = ELECTION_TIMEOUT;
    let host = operator.start_recovered(shard, &backup);
    operator.cluster.bed.plan.engine.message_bytes = message_bytes;
    operator.crash_between_changes(host);
    operator.cluster.bed.run_for(4);
    operator.cluster.bed.update_delay = Duration::ZERO;
    operator.finish_recovery(&[(shard, backup)]);
    Some(())
}

/// The second backup is newer than the first, and older than the first recovery.
pub(super) fn restore_twice(operator: &mut Operator) -> Option<()> {
    let backups = [(); 2].map(|()| {
        let shard = operator.cluster.variant_shard();
        // It is open in this backup, and has ended in the next.
        if let Some(topic) = operator.topic_on(shard) {
            operator
                .clients
                .begin_transaction(&mut operator.cluster, &topic);
        }
        let backup = operator.back_up_shard(shard);
        operator.work();
        operator.clients.end_transactions(&mut operator.cluster);
        (shard, backup)
    });
    for (shard, backup) in backups {
        operator.restore_in_place(shard, backup);
    }
    Some(())
}

/// A coordinator's recovery aborts a transaction. Backups of both shards, with its commit in flight between them, then commit it.
pub(super) fn restore_commit_in_flight(operator: &mut Operator) -> Option<()> {
    let owner = operator.cluster.variant_shard();
    let topic = operator.topic_on(owner)?;
    let (coordinator, commit) = begin_remote_transaction(operator, owner, &topic)?;
    operator.load.check(&mut operator.cluster);
    operator.load.stop(&mut operator.cluster);
    let undecided = operator.back_up_shard(coordinator);
    let open = operator.stop_and_copy_member(owner);
    operator.stop_shard(owner);
    operator.note(format!("commit a transaction while shard {owner} is down"));
    for host in operator.cluster.hosts(coordinator) {
        operator.cluster.succeed(host, 3, &commit);
    }
    let decided = operator.stop_and_copy_member(coordinator);
    operator.stop_shard(coordinator);
    operator.start_shard(owner);
    operator.recover(&[(coordinator, undecided)]);
    operator.clients.consume(&mut operator.cluster, &topic, 100);
    // Its groups have passed the aborted transaction.
    let aborted = operator.back_up_shard(coordinator);
    operator.lose_shards(&[owner, coordinator]);
    operator.recover(&[(owner, open), (coordinator, decided)]);
    if operator.cluster.either(50) {
        operator.lose_shards(&[coordinator]);
        operator.recover(&[(coordinator, aborted)]);
    }
    Some(())
}

/// Returns the shard of its coordinator, which is not `owner`, and the request that would commit it.
fn begin_remote_transaction(
    operator: &mut Operator,
    owner: usize,
    topic: &str,
) -> Option<(usize, EndTxnRequest)> {
    (0..5).find_map(|_| {
        let cluster = &mut operator.cluster;
        let commit = operator.clients.begin_transaction(cluster, topic)?;
        let host = calls::coordinator(cluster, &commit.transactional_id, true);
        let shard = cluster.shard_of_host(host);
        (shard != owner).then_some((shard, commit))
    })
}

/// A backup reopens an aborted TV1 transaction, and the commit marker of the producer's next epoch is waiting for that partition.
pub(super) fn restore_aborted_transaction(operator: &mut Operator) -> Option<()> {
    let owner = operator.cluster.variant_shard();
    let topic = operator.topic_on(owner)?;
    let (_, commit) = begin_remote_transaction(operator, owner, &topic)?;
    let (id, aborted) = (&commit.transactional_id, operator.clients.last_value());
    let backup = operator.back_up_shard(owner);
    let cluster = &mut operator.cluster;
    let host = calls::coordinator(cluster, id, true);
    cluster.succeed(host, 3, &abort(id, commit.producer_id))?;
    let epoch = cluster.succeed(host, 4, &init_producer(id))?.producer_epoch;
    cluster.succeed(
        host,
        3,
        &add_partition(id, commit.producer_id, &topic, 0).with_v3_and_below_producer_epoch(epoch),
    )?;
    operator.lose_shards(&[owner]);
    operator
        .cluster
        .succeed(host, 3, &commit.with_producer_epoch(epoch));
    operator.recover(&[(owner, backup)]);
    let (values, _) = calls::read(&mut operator.cluster, &topic, 0, true);
    assert!(
        !values.contains(&aborted),
        "a recovery commits an aborted record"
    );
    Some(())
}

/// A topic is recreated on the controller, and the old one returns with a backup. Its leader epoch must not go back.
pub(super) fn restore_replaced_topic(operator: &mut Operator) -> Option<()> {
    let shard = Some(operator.cluster.variant_shard()).filter(|shard| *shard != CONTROLLER)?;
    let topic = operator.topic_on(shard)?;
    let backup = operator.back_up_shard(CONTROLLER);
    // A recovery and the restarts give the controller the highest term, as the clients need for the recreation.
    operator.restore_in_place(CONTROLLER, backup.clone());
    operator.load.check(&mut operator.cluster);
    operator.load.stop(&mut operator.cluster);
    operator.stop_shard(shard);
    for _ in 0..3 {
        operator.stop_shard(CONTROLLER);
        operator.start_shard(CONTROLLER);
        operator.cluster.bed.run_for(LONG);
    }
    operator.start_shard(shard);
    operator.note(format!("recreate {topic} on shard 0"));
    let Operator {
        cluster, clients, ..
    } = operator;
    clients.delete_topic(cluster, &topic);
    clients.create_topic(cluster, &topic, Some(CONTROLLER));
    clients.write(cluster, &topic, &cluster.hosts(CONTROLLER));
    operator.stop_shard(CONTROLLER);
    operator.recover(&[(CONTROLLER, backup)]);
    Some(())
}
