//! A running cluster of an earlier release with shards is upgraded under load.
//!
//! `.ci/nightly upgrade` builds each such release, and names its binary in `FENCEPOST_PREVIOUS_SHARDED`.

use std::os::unix::fs::symlink;

use fencepost_tests::cluster::{Cluster, eventually};
use fencepost_tests::crashes::Load;
use fencepost_tests::program::program;
use tempfile::TempDir;

use super::support::SIX_BROKERS;
use crate::cluster::faults::{TRANSACTIONS, assert_exactly_once, with_link};

fn upgrade_in_order(nodes: [i32; 6]) {
    let previous = std::env::var_os("FENCEPOST_PREVIOUS_SHARDED");
    let links = TempDir::new().unwrap();
    let link = links.path().join("fencepost");
    symlink(previous.expect("FENCEPOST_PREVIOUS_SHARDED is set"), &link).unwrap();
    let mut cluster = Cluster::new(6, &[]);
    cluster.program.clone_from(&link);
    cluster.found_shards(&SIX_BROKERS);
    let load = Load::start(&cluster.bootstrap()).unwrap();
    load.await_transactions(TRANSACTIONS);
    for node in nodes {
        cluster.process(node).stop().unwrap();
        load.await_transactions(TRANSACTIONS);
        with_link(&link, program(), || {
            cluster.process(node).restart().unwrap()
        });
        cluster.await_replicas();
        // Leaders of each release work with followers and shards of the other.
        eventually(|| cluster.admin(&["transfer-leader", &node.to_string()]));
        load.await_transactions(TRANSACTIONS);
    }
    assert_eq!(load.failures(), 0);
    assert_exactly_once(&cluster, load, nodes.len());
}

#[test]
#[ignore = "nightly"]
fn no_transaction_fails_in_a_rolling_upgrade_that_begins_with_the_controller() {
    upgrade_in_order([1, 2, 3, 4, 5, 6]);
}

#[test]
#[ignore = "nightly"]
fn no_transaction_fails_in_a_rolling_upgrade_that_ends_with_the_controller() {
    upgrade_in_order([4, 5, 6, 1, 2, 3]);
}
