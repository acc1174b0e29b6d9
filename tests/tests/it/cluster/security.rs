//! Mutual TLS between members, and the replication of credentials, ACLs and configs.

use std::fs;
use std::process::Command;

use fencepost_conformance::suite::wire::{ClientConfig, Connection, Endpoint, TopicSpec};
use fencepost_tests::cluster::{Attempt, Cluster, TIMEOUT, eventually};
use fencepost_tests::program::{program, root};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::{
    AlterUserScramCredentialsRequest, CreateAclsRequest, IncrementalAlterConfigsRequest,
};
use ring::pbkdf2;
use tempfile::{NamedTempFile, TempDir};

use crate::cluster::support::{
    SLOW_ELECTIONS, TOPIC_RESOURCE, call, expect, followers, http_get, topic_config,
    transfer_leader,
};

const BROKER_RESOURCE: i8 = 4;
pub(crate) const PASSWORD: &str = "secret";

pub(crate) fn store(name: &str) -> String {
    root()
        .join("impl/tls/tests/stores")
        .join(name)
        .display()
        .to_string()
}

pub(crate) fn properties(user: &str) -> String {
    format!(
        "security.protocol=SASL_SSL\nssl.ca.location={}\nsasl.mechanism=SCRAM-SHA-256\nsasl.username={user}\nsasl.password={PASSWORD}\n",
        store("ca.pem")
    )
}

pub(crate) fn connect(cluster: &Cluster, node: i32, user: &str) -> Attempt<Connection> {
    connect_with(cluster, node, &properties(user))
}

fn connect_with(cluster: &Cluster, node: i32, properties: &str) -> Attempt<Connection> {
    let config = ClientConfig::parse(properties.as_bytes())?;
    let endpoint = Endpoint::new("127.0.0.1", cluster.addresses(node).client.port(), &config);
    Ok(Connection::connect(&endpoint, TIMEOUT)?)
}

pub(crate) fn set_bobs_password(admin: &mut Connection, password: &str) -> Attempt {
    expect(try_bobs_password(admin, password)?, 0)
}

/// Returns the error code.
pub(crate) fn try_bobs_password(admin: &mut Connection, password: &str) -> Attempt<i16> {
    let mut salted = vec![0; 32];
    pbkdf2::derive(
        pbkdf2::PBKDF2_HMAC_SHA256,
        4096.try_into()?,
        b"salt",
        password.as_bytes(),
        &mut salted,
    );
    let user = ScramCredentialUpsertion::default()
        .with_name("bob".into())
        .with_mechanism(1)
        .with_iterations(4096)
        .with_salt("salt".into())
        .with_salted_password(salted.into());
    let request = AlterUserScramCredentialsRequest::default().with_upsertions(vec![user]);
    Ok(call(admin, 0, &request)?.results[0].error_code)
}

fn create_bob(admin: &mut Connection) -> Attempt {
    set_bobs_password(admin, PASSWORD)?;
    allow_bob(admin, TOPIC_RESOURCE, "allowed")
}

pub(crate) fn allow_bob(admin: &mut Connection, kind: i8, name: &'static str) -> Attempt {
    const LITERAL: i8 = 3;
    const ALL: i8 = 2;
    const ALLOW: i8 = 3;
    let acl = AclCreation::default()
        .with_resource_type(kind)
        .with_resource_name(name.into())
        .with_resource_pattern_type(LITERAL)
        .with_principal("User:bob".into())
        .with_host("*".into())
        .with_operation(ALL)
        .with_permission_type(ALLOW);
    let request = CreateAclsRequest::default().with_creations(vec![acl]);
    expect(call(admin, 3, &request)?.results[0].error_code, 0)
}

pub(crate) fn set_config(
    admin: &mut Connection,
    (kind, name): (i8, &'static str),
    key: &'static str,
    value: &'static str,
) -> Attempt {
    let resource = AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(name.into())
        .with_configs(vec![
            AlterableConfig::default()
                .with_name(key.into())
                .with_value(Some(value.into())),
        ]);
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
    expect(call(admin, 1, &request)?.responses[0].error_code, 0)
}

/// A follower authenticates and serves Metadata from its own replica, and forwards the rest with the client's principal.
pub(crate) fn assert_bobs_view(cluster: &Cluster, node: i32) {
    eventually(|| {
        let mut bob = connect(cluster, node, "bob")?;
        expect(bob.list_topics()?, vec!["allowed".to_owned()])?;
        assert_eq!(
            bob.delete_topic("denied")?.name(),
            "TOPIC_AUTHORIZATION_FAILED"
        );
        expect(
            topic_config(&mut bob, "allowed", "retention.ms")?.as_str(),
            "7654321",
        )?;
        expect(
            topic_config(&mut bob, "allowed", "max.message.bytes")?.as_str(),
            "123456",
        )
    });
}

/// SCRAM over TLS, with `admin` as the super user.
pub(crate) fn client_settings() -> Vec<String> {
    vec![
        "listener.security.protocol.map=PLAINTEXT:SASL_SSL".to_owned(),
        format!("ssl.keystore.location={}", store("server-keystore.pem")),
        "sasl.enabled.mechanisms=SCRAM-SHA-256".to_owned(),
        format!("sasl.scram.initial.credentials=SCRAM-SHA-256=[name=admin,password={PASSWORD}]"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned(),
        "super.users=User:admin".to_owned(),
        SLOW_ELECTIONS.to_owned(),
    ]
}

fn peer_settings() -> Vec<String> {
    vec![
        format!(
            "listener.name.controller.ssl.keystore.location={}",
            store("server-keystore.pem")
        ),
        format!(
            "listener.name.controller.ssl.truststore.location={}",
            store("ca.pem")
        ),
    ]
}

/// A cluster that is yet to be founded, and its `--command-config`.
pub(crate) fn with_mutual_tls(nodes: i32) -> (Cluster, NamedTempFile) {
    let mut cluster = Cluster::new(nodes, &[]);
    cluster.settings = client_settings();
    cluster
        .settings
        .push("listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SSL".to_owned());
    cluster.settings.extend(peer_settings());
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, properties("admin")).unwrap();
    cluster.command_config = Some(file.path().to_owned());
    (cluster, file)
}

/// Creates what [`assert_bobs_view`] expects.
pub(crate) fn create_bobs_view(admin: &mut Connection) {
    for topic in ["allowed", "denied"] {
        assert_eq!(
            admin
                .create_topic(&TopicSpec::one_partition(topic))
                .unwrap()
                .0,
            0
        );
    }
    create_bob(admin).unwrap();
    set_config(
        admin,
        (TOPIC_RESOURCE, "allowed"),
        "retention.ms",
        "7654321",
    )
    .unwrap();
    set_config(admin, (BROKER_RESOURCE, ""), "message.max.bytes", "123456").unwrap();
}

#[test]
fn credentials_acls_and_configs_replicate_over_mutual_tls() {
    let (mut cluster, file) = with_mutual_tls(3);
    cluster.found(&[1, 2, 3]);
    cluster.await_replicas();

    let leader = cluster.leader();
    let mut admin = eventually(|| connect(&cluster, followers(&cluster, leader)[0], "admin"));
    create_bobs_view(&mut admin);
    (1..=3).for_each(|it| assert_bobs_view(&cluster, it));

    // A clean shutdown writes a checkpoint, so the state then comes from segments instead of the log.
    for node in followers(&cluster, leader) {
        cluster.process(node).stop().unwrap();
        cluster.process(node).restart().unwrap();
        cluster.await_replicas();
    }
    cluster.join(leader);
    let rejection = |user| connect(&cluster, leader, user).err().unwrap().to_string();
    assert!(
        !rejection("bob").contains("SASL_AUTHENTICATION_FAILED"),
        "an empty node must not fail a valid client"
    );
    cluster.add(leader);
    (1..=3).for_each(|it| assert_bobs_view(&cluster, it));
    transfer_leader(&cluster, leader);
    (1..=3).for_each(|it| assert_bobs_view(&cluster, it));

    eventually(|| {
        expect(
            rejection("nobody").contains("SASL_AUTHENTICATION_FAILED"),
            true,
        )
    });
    fs::write(&file, properties("bob")).unwrap();
    let error = cluster.admin(&["remove", "1"]).unwrap_err();
    assert!(error.to_string().contains("not authorized"), "{error}");
}

/// A member that is cut off, and one that restarts from its checkpoint, cannot know what has changed.
#[test]
fn a_member_that_is_not_in_sync_neither_authenticates_nor_authorizes() {
    let mut cluster = Cluster::new(3, &[]);
    cluster.settings = client_settings();
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, properties("admin")).unwrap();
    cluster.command_config = Some(file.path().to_owned());
    cluster.found(&[1, 2, 3]);
    cluster.await_replicas();
    let leader = cluster.leader();
    let member = followers(&cluster, leader)[0];
    let mut admin = eventually(|| connect(&cluster, leader, "admin"));
    admin
        .create_topic(&TopicSpec::one_partition("allowed"))
        .unwrap();
    create_bob(&mut admin).unwrap();
    let mut bob = eventually(|| {
        let mut bob = connect(&cluster, member, "bob")?;
        expect(bob.list_topics()?, vec!["allowed".to_owned()]).map(|()| bob)
    });

    cluster.network.isolate(&[member]);
    set_bobs_password(&mut admin, "new").unwrap();
    eventually(|| expect(connect(&cluster, member, "bob").is_err(), true));
    assert!(bob.list_topics().is_err(), "the ACL may have been deleted");

    cluster.process(member).stop().unwrap();
    cluster.process(member).restart().unwrap();
    assert!(connect(&cluster, member, "bob").is_err());
    cluster.network.heal();
    eventually(|| {
        let error = connect(&cluster, member, "bob").expect_err("the password was replaced");
        expect(
            error.to_string().contains("SASL_AUTHENTICATION_FAILED"),
            true,
        )
    });
}

/// Java's clients send ApiVersions after their login, and query no other broker once it has succeeded.
#[test]
fn an_isolated_member_responds_to_api_versions_only_for_a_super_user() {
    let mut cluster = Cluster::new(3, &[]);
    cluster.settings = client_settings();
    cluster.settings.extend([
        "sasl.enabled.mechanisms=SCRAM-SHA-256,PLAIN".to_owned(),
        format!(
            "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
             user_admin=\"{PASSWORD}\" user_bob=\"{PASSWORD}\";"
        ),
    ]);
    cluster.found(&[1, 2, 3]);
    let versions = |user| -> Attempt {
        let mut connection = connect_with(
            &cluster,
            1,
            &properties(user).replace("SCRAM-SHA-256", "PLAIN"),
        )?;
        connection.api_versions()?;
        Ok(())
    };
    eventually(|| Ok(connect(&cluster, 1, "admin")?.list_topics()?));
    eventually(|| versions("bob"));
    cluster.network.isolate(&[1]);
    // A leader that loses its quorum closes every connection with a request in progress.
    eventually(|| {
        expect(
            http_get(&cluster, 1, "/readyz")?.contains("no leader"),
            true,
        )
    });
    eventually(|| expect(versions("bob").is_err(), true));
    versions("admin").unwrap();
    cluster.network.heal();
    eventually(|| versions("bob"));
}

#[test]
fn a_peer_certificate_that_no_member_would_accept_stops_the_start() {
    let data = TempDir::new().unwrap();
    let run = |arguments: &[&str]| {
        Command::new(program())
            .args(arguments)
            .arg("--data-dir")
            .arg(data.path())
            .output()
            .unwrap()
    };
    let voters = "--voters=1@127.0.0.2:9191";
    assert!(
        run(&[
            "cluster",
            "init",
            "--cluster-id=test",
            "--node-id=1",
            voters
        ])
        .status
        .success()
    );
    let settings = peer_settings();
    let output = run(&[
        "serve",
        "--orders",
        "--listen=127.0.0.1:0",
        "--set=listener.security.protocol.map=CONTROLLER:SSL",
        "--set",
        &settings[0],
        "--set",
        &settings[1],
    ]);
    assert_eq!(output.status.code(), Some(2));
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(
        error.contains("does not name the host 127.0.0.2"),
        "{error}"
    );
}

#[test]
fn only_a_node_with_a_trusted_certificate_can_join() {
    let mut cluster = Cluster::new(
        2,
        &["listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"],
    );
    cluster.settings.extend(peer_settings());
    cluster.found(&[1]);
    cluster.await_replicas();
    let trusted = cluster.settings.clone();
    let keys = NamedTempFile::new().unwrap();
    fs::write(
        &keys,
        ["self-signed.key", "self-signed.pem"]
            .map(|it| fs::read(store(it)).unwrap())
            .concat(),
    )
    .unwrap();
    let self_signed = format!(
        "listener.name.controller.ssl.keystore.location={}",
        keys.path().display()
    );
    // Otherwise the node would not start, because its certificate lacks its address.
    let unnamed = "listener.name.controller.ssl.endpoint.identification.algorithm=".to_owned();
    for settings in [Vec::new(), [&trusted[..], &[self_signed, unnamed]].concat()] {
        cluster.settings = settings;
        cluster.join(2);
        let error = cluster
            .admin(&["add", &cluster.member(2), "--timeout", "1s"])
            .unwrap_err();
        assert!(error.to_string().contains("no node responds"), "{error}");
    }
    cluster.settings = trusted;
    cluster.join(2);
    cluster.add(2);
}

#[test]
fn peers_outside_loopback_need_tls() {
    let data = TempDir::new().unwrap();
    let run = |arguments: &str| {
        Command::new(program())
            .args(arguments.split(' '))
            .arg("--data-dir")
            .arg(data.path())
            .output()
            .unwrap()
    };
    assert!(
        run("cluster init --cluster-id test --node-id 1 --voters 1@127.0.0.1:9191")
            .status
            .success()
    );
    let output = run("serve --orders --listen 127.0.0.1:0 --set cluster.listen=0.0.0.0:9191");
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("need mutual TLS"));
}

#[test]
#[cfg(target_os = "linux")]
fn without_peer_tls_a_secured_cluster_disconnects_peers_of_other_users() {
    use std::os::unix::process::CommandExt;

    const NOBODY: u32 = 65534;
    const TIMED_OUT: i32 = 124;
    /// Greets a node as a member does, and waits for it to close the connection.
    const PEER: &str =
        r"exec 3<>/dev/tcp/${0/://} || exit 124; printf 'FPRAFT\0\1' >&3; timeout 60 cat <&3";

    let settings = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS",
        SLOW_ELECTIONS,
    ];
    let cluster = Cluster::start(3, &settings);
    let address = cluster.addresses(cluster.leader()).behind_proxy.to_string();
    let mut peer = Command::new("bash");
    peer.args(["-c", PEER, &address])
        .current_dir("/")
        .uid(NOBODY);
    // Only root can start another user's process.
    if let Ok(output) = peer.output() {
        assert_ne!(output.status.code(), Some(TIMED_OUT));
    }
}
