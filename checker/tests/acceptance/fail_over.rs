//! Transactions across the loss of a cluster's leader.

use fencepost_tests::cluster::transactions::{TOPIC, begin, commit, committed, log};
use fencepost_tests::cluster::{Cluster, eventually};

#[test]
fn a_new_leader_keeps_the_committed_transaction_and_aborts_the_open_one() {
    // A stall of a busy machine must not cause an election between a write and its commit.
    let mut cluster = Cluster::start(3, &["cluster.election.timeout.ms=1500"]);
    commit(&cluster, "before");
    let _open = eventually(|| begin(cluster.leader_address(), "open"));

    cluster.destroy(cluster.leader());

    // The same transactional ID, so this producer fences the one with the open transaction.
    commit(&cluster, "after");
    assert_eq!(committed(&cluster), ["before", "after"]);
    let log = log(&cluster, TOPIC, 0);
    let mut records = log.iter().flat_map(|batch| &batch.records);
    let is_replicated = records.any(|record| record.value.as_deref() == Some(b"open"));
    assert!(is_replicated, "an acknowledged record is missing: {log:?}");
}
