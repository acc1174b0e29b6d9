//! Recoveries of several shards, or several in a row.

use super::operator::Operator;

pub(super) fn restore_several(operator: &mut Operator) -> Option<()> {
    let shards = [operator.cluster.any_shard(), operator.cluster.any_shard()];
    (shards[0] != shards[1]).then_some(())?;
    let backups = shards.map(|shard| (shard, operator.outdated_backup(shard)));
    operator.lose_and_recover(&backups, false);
    Some(())
}

/// The second backup is newer than the first, and older than the first recovery.
pub(super) fn restore_twice(operator: &mut Operator) -> Option<()> {
    let backups = [(); 2].map(|()| {
        let shard = operator.cluster.any_shard();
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
