//! What a recovery of a particular directory gives up.

use std::time::{SystemTime, UNIX_EPOCH};

use fencepost_cluster::{CONTROLLER, ShardId, is_clock_usable};
use fencepost_storage::replica::Contents;

pub(super) fn of(shard: ShardId, contents: &Contents) -> Vec<String> {
    let seconds = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default()
        .as_secs();
    let metadata = &contents.metadata;
    let is_sharded = shard != CONTROLLER
        || !fencepost_broker::cluster::placements(&contents.metadata_log).is_empty();
    let is_controller = is_sharded && shard == CONTROLLER;
    let clock = format!(
        "New terms and producer IDs come from the clock, which shows Unix time {seconds}. Leave a minute between two recoveries."
    );
    #[rustfmt::skip]
    let caveats = [
        (true, "Acknowledged writes that this directory lacks are lost. Reset any offsets that applications store elsewhere."),
        (true, "Every open transaction in the transaction log is aborted, two-phase ones included, and every producer in it is fenced."),
        (true, "Retention and the expiry of offsets count the time since this directory last served. If it is an old copy, start it with \
             long log.retention.check.interval.ms and offsets.retention.check.interval.ms, until you have raised the retention times."),
        (true, &clock),
        (!is_clock_usable(shard, metadata.next_producer_id, seconds),
            "That clock is wrong, or was ahead at an earlier recovery. Producer IDs therefore skip a gap instead; discard all older copies of this shard."),
        (is_sharded,
            "Transactions are not atomic across the loss: other shards keep their parts, and abort a commit whose decision is lost. Rewind the groups whose output is lost."),
        (is_sharded,
            "Groups lose their members, and go back to where the logs now differ. From a cluster's second recovery on, they go back to the first open transaction, \
             and may read records twice. A consumer that keeps running may skip records."),
        (is_sharded,
            "The marker of a client that uses transaction version 1 does not identify its transaction, so one that was in flight can commit the wrong transaction."),
        (is_sharded, "Finish any rolling upgrade first. To recover several shards, stop them all before you start any."),
        (is_controller,
            "All shards go back to this directory's topics, configs, ACLs and credentials. They delete the topics that it lacks, and apply its retention times. \
             A topic that was deleted since returns, and is empty on the other shards."),
        (is_controller,
            "Start every shard before you add partitions, or one may be added again, empty, on another shard; then discard the copies that have its former placement."),
        (is_controller,
            "If this shard gets a new address, restart any shard that has moved or was added since with cluster.controllers=ID@HOST:PORT."),
    ];
    caveats
        .into_iter()
        .filter(|(applies, _)| *applies)
        .map(|(_, text)| text.to_owned())
        .collect()
}
