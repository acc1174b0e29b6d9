//! The cost of a quorum round.

use std::time::Duration;

use super::cluster::Cluster;
use crate::commit_notice::HOLD;

fn fast_cluster() -> Cluster {
    let mut cluster = Cluster::start(1);
    cluster.run_for(Duration::from_secs(1));
    cluster.step = Duration::from_micros(50);
    cluster
}

#[test]
fn a_round_under_load_takes_one_request_and_one_response_per_follower() {
    let mut cluster = fast_cluster();
    let before = cluster.messages;
    cluster.write(100);
    let messages = cluster.messages - before;
    // Heartbeats add a few.
    assert!((400..420).contains(&messages), "{messages}");
}

#[test]
fn followers_learn_of_the_last_commit_without_waiting_for_a_heartbeat() {
    let mut cluster = fast_cluster();
    for _ in 0..3 {
        cluster.write(1);
        cluster.run_for(HOLD + cluster.step * 4);
        assert!((0..3).all(|node| cluster.has_applied_everything(node)));
    }
}
