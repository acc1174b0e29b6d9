//! Mutual TLS between shards, and the copying of credentials, ACLs and configs.

use std::fs;

use fencepost_conformance::suite::wire::ErrorCode;
use fencepost_tests::cluster::eventually;
use kafka_protocol::messages::RemoveRaftVoterRequest;

use super::support::{SIX_BROKERS, assert_fails};
use crate::cluster::security::{
    assert_bobs_view, connect, create_bobs_view, properties, set_bobs_password, with_mutual_tls,
};

#[test]
#[ignore = "nightly"]
fn credentials_acls_and_configs_reach_every_shard_over_mutual_tls() {
    let (mut cluster, file) = with_mutual_tls(6);
    cluster.found_shards(&SIX_BROKERS);
    let leader = cluster.leader_of(1);
    let follower = if leader == 4 { 5 } else { 4 };
    create_bobs_view(&mut eventually(|| connect(&cluster, follower, "admin")));
    (1..=6).for_each(|it| assert_bobs_view(&cluster, it));
    cluster.join(leader);
    cluster.add(leader);
    eventually(|| cluster.admin(&["transfer-leader", &leader.to_string()]));
    assert_bobs_view(&cluster, leader);

    fs::write(&file, properties("bob")).unwrap();
    assert_fails(&cluster, &["remove", "4"], 2, "not authorized");
    // A request that is forwarded to another shard keeps its principal.
    let request = RemoveRaftVoterRequest::default()
        .with_cluster_id(None)
        .with_voter_id(4);
    let response = connect(&cluster, 1, "bob")
        .unwrap()
        .call(0, &request)
        .unwrap();
    assert_eq!(
        ErrorCode(response.error_code).name(),
        "CLUSTER_AUTHORIZATION_FAILED"
    );

    // The controller responds once the other shard has the change.
    let mut admin = eventually(|| connect(&cluster, 1, "admin"));
    set_bobs_password(&mut admin, "new").unwrap();
    let error = connect(&cluster, leader, "bob").expect_err("the password was replaced");
    assert!(
        error.to_string().contains("SASL_AUTHENTICATION_FAILED"),
        "{error}"
    );
}
