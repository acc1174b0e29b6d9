//! Mutual TLS between shards, and the copying of credentials, ACLs and configs.

use std::fs;
use std::thread;

use fencepost_conformance::suite::wire::{Connection, ErrorCode};
use fencepost_tests::cluster::{Cluster, eventually};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialDeletion;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::{
    AlterUserScramCredentialsRequest, CreateAclsRequest, DeleteAclsRequest, RemoveRaftVoterRequest,
};

use super::support::{SIX_BROKERS, assert_fails};
use crate::cluster::security::{
    PASSWORD, allow_bob, assert_bobs_view, connect, create_bobs_view, properties,
    set_bobs_password, try_bobs_password, with_mutual_tls,
};
use crate::cluster::support::{TOPIC_RESOURCE, call, expect};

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

fn delete_user(admin: &mut Connection, user: &'static str) -> i16 {
    let deletion = ScramCredentialDeletion::default()
        .with_name(user.into())
        .with_mechanism(1);
    let request = AlterUserScramCredentialsRequest::default().with_deletions(vec![deletion]);
    call(admin, 0, &request).unwrap().results[0].error_code
}

fn deny_bob(admin: &mut Connection) -> i16 {
    const LITERAL: i8 = 3;
    const ALL: i8 = 2;
    const DENY: i8 = 2;
    let acl = AclCreation::default()
        .with_resource_type(TOPIC_RESOURCE)
        .with_resource_name("allowed".into())
        .with_resource_pattern_type(LITERAL)
        .with_principal("User:bob".into())
        .with_host("*".into())
        .with_operation(ALL)
        .with_permission_type(DENY);
    let request = CreateAclsRequest::default().with_creations(vec![acl]);
    call(admin, 3, &request).unwrap().results[0].error_code
}

fn delete_acls(admin: &mut Connection, resource: &'static str) -> i16 {
    const ANY: i8 = 1;
    let filter = DeleteAclsFilter::default()
        .with_resource_type_filter(ANY)
        .with_resource_name_filter(Some(resource.into()))
        .with_pattern_type_filter(ANY)
        .with_principal_filter(None)
        .with_host_filter(None)
        .with_operation(ANY)
        .with_permission_type(ANY);
    let request = DeleteAclsRequest::default().with_filters(vec![filter]);
    call(admin, 3, &request).unwrap().filter_results[0].error_code
}

/// A cluster with the user `bob`, and an administrator's connection to the controller.
fn start_with_bob(shards: &[&[i32]]) -> (Cluster, Connection) {
    let (mut cluster, _file) = with_mutual_tls(shards.concat().len() as i32);
    cluster.found_shards(shards);
    let mut admin = eventually(|| connect(&cluster, 1, "admin"));
    eventually(|| set_bobs_password(&mut admin, PASSWORD));
    (cluster, admin)
}

#[test]
fn a_revocation_succeeds_only_once_every_shard_has_it() {
    let (mut cluster, mut admin) = start_with_bob(&[&[1], &[2]]);
    eventually(|| connect(&cluster, 2, "bob"));
    cluster.process(2).kill().unwrap();
    allow_bob(&mut admin, TOPIC_RESOURCE, "granted").unwrap();
    let revocations: [fn(&mut Connection) -> i16; 5] = [
        deny_bob,
        |admin| try_bobs_password(admin, "new").unwrap(),
        |admin| delete_acls(admin, "granted"),
        // These two look like the retry of a request that has timed out.
        |admin| delete_acls(admin, "absent"),
        |admin| delete_user(admin, "absent"),
    ];
    thread::scope(|scope| {
        for (index, revoke) in revocations.into_iter().enumerate() {
            let mut admin = eventually(|| connect(&cluster, 1, "admin"));
            scope.spawn(move || {
                let error = ErrorCode(revoke(&mut admin));
                assert_eq!(error.name(), "REQUEST_TIMED_OUT", "{index}");
            });
        }
    });

    cluster.process(2).restart().unwrap();
    eventually(|| set_bobs_password(&mut admin, "new"));
    cluster.process(1).kill().unwrap();
    cluster.process(2).kill().unwrap();
    cluster.process(2).restart().unwrap();
    eventually(|| {
        let error = connect(&cluster, 2, "bob").expect_err("the password was replaced");
        expect(
            error.to_string().contains("SASL_AUTHENTICATION_FAILED"),
            true,
        )
    });
}

#[test]
fn a_revoked_credential_closes_its_connections_on_every_node() {
    let (cluster, _) = start_with_bob(&[&[1], &[2, 3]]);
    let revocations: [fn(&mut Connection) -> i16; 2] = [
        |admin| delete_user(admin, "bob"),
        |admin| try_bobs_password(admin, "new").unwrap(),
    ];
    let connect_all = |user| [1, 2, 3].map(|node| eventually(|| connect(&cluster, node, user)));
    for revoke in revocations {
        let mut admins = connect_all("admin");
        eventually(|| set_bobs_password(&mut admins[0], PASSWORD));
        let bobs = connect_all("bob");
        revoke(&mut admins[0]);
        for mut bob in bobs {
            eventually(|| expect(bob.list_topics().is_err(), true));
        }
        // Other users keep their connections.
        admins[0].list_topics().unwrap();
    }
}

#[test]
fn a_user_who_deletes_their_own_credential_gets_the_response() {
    let (cluster, mut admin) = start_with_bob(&[&[1], &[2]]);
    let mut other = eventually(|| connect(&cluster, 1, "admin"));
    let error = ErrorCode(delete_user(&mut admin, "admin"));
    assert!(
        ["NONE", "REQUEST_TIMED_OUT"].contains(&error.name().as_str()),
        "{error:?}"
    );
    assert!(admin.list_topics().is_err() && other.list_topics().is_err());
}
