use std::time::{Duration, Instant};

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::{
    DescribeConfigsRequest, GroupId, JoinGroupRequest, SaslAuthenticateRequest,
    SaslHandshakeRequest,
};

use super::client::{Client, assert_start_fails, await_count, start, wait_until};
use super::support::{ALICE, BOB, PLAIN, authenticate, frame, handshake, response};

#[test]
fn the_authorizer_sees_the_authenticated_user() {
    let broker = start(PLAIN);
    for (message, error, is_super_user) in [
        (ALICE, 0, Some(true)),
        (BOB, 0, Some(false)),
        ("\0alice\0wrong", 58, None),
    ] {
        let mut client = Client::connect(&broker, "A");
        assert_eq!(client.login("PLAIN", message).unwrap().error_code, error);
        assert_eq!(client.is_super_user(), is_super_user);
    }
    await_count(&broker, "successful", 2);
    await_count(&broker, "failed", 1);
}

#[test]
fn a_failure_is_delayed_and_counted_even_if_the_client_leaves() {
    let broker = start(&format!(
        "{PLAIN}connection.failed.authentication.delay.ms=200"
    ));
    let began = Instant::now();
    Client::connect(&broker, "A").login("PLAIN", "\0alice\0wrong");
    assert!(began.elapsed() >= Duration::from_millis(200));
    let mut client = Client::connect(&broker, "A");
    client.call(1, &handshake("PLAIN"));
    client.send(&frame(2, &authenticate("\0alice\0wrong")));
    drop(client);
    await_count(&broker, "failed", 2);
}

#[test]
fn cve_2022_34917_a_large_frame_needs_authentication() {
    let broker = start(PLAIN);
    let mut client = Client::connect(&broker, "A");
    client.write(&524_289_u32.to_be_bytes());
    assert_eq!(client.receive(), None);
    await_count(&broker, "failed", 1);
    let mut client = Client::connect(&broker, "A");
    client.login("PLAIN", ALICE);
    let large = authenticate(&"x".repeat(524_289));
    assert_eq!(client.call(2, &large).unwrap().error_code, 34);
}

#[test]
fn unauthenticated_clients_cannot_take_the_memory_of_others() {
    let broker = start(&format!("{PLAIN}queued.max.request.bytes=1024"));
    let large = frame(2, &authenticate(&format!("{ALICE}{}", "x".repeat(100_000))));
    let mut stalled = Client::connect(&broker, "A");
    stalled.call(1, &handshake("PLAIN"));
    stalled.write(&(large.len() as u32).to_be_bytes());
    let mut client = Client::connect(&broker, "A");
    client.login("PLAIN", ALICE);
    assert!(client.call(2, &authenticate(&"x".repeat(10_000))).is_some());
    stalled.write(&large);
    assert!(
        stalled.receive().is_some(),
        "the other client waited until this one timed out"
    );
}

#[test]
fn activity_does_not_extend_the_deadline() {
    let broker = start(&format!("{PLAIN}connection.authentication.timeout.ms=200"));
    let [mut silent, mut busy] = ["A"; 2].map(|it| Client::connect(&broker, it));
    wait_until(|| {
        // ApiVersions 99, which a client may retry.
        busy.send(b"\0\x12\0\x63\0\0\0\0\xff\xff\0");
        busy.receive().is_none()
    });
    assert_eq!(silent.receive(), None);
    await_count(&broker, "failed", 2);
}

#[test]
fn reauthentication_waits_for_a_request_that_outlasts_the_deadline() {
    let broker = start(&format!(
        "{PLAIN}connections.max.reauth.ms=600000
        connection.authentication.timeout.ms=4000
        group.initial.rebalance.delay.ms=4500"
    ));
    let mut client = Client::connect(&broker, "A");
    client.login("PLAIN", ALICE);
    let join = JoinGroupRequest::default()
        .with_group_id(GroupId("g".into()))
        .with_session_timeout_ms(60_000)
        .with_protocol_type("c".into())
        .with_protocols(vec![
            JoinGroupRequestProtocol::default().with_name("r".into()),
        ]);
    for frame in [
        frame(0, &join),
        frame(1, &handshake("PLAIN")),
        frame(2, &authenticate(ALICE)),
    ] {
        client.send(&frame);
    }
    let mut next = || client.receive().unwrap();
    assert_eq!(response::<JoinGroupRequest>(0, next()).error_code, 0);
    assert_eq!(response::<SaslHandshakeRequest>(1, next()).error_code, 0);
    assert_eq!(
        response::<SaslAuthenticateRequest>(2, next()).session_lifetime_ms,
        600_000
    );
    assert_eq!(client.is_super_user(), Some(true));
    await_count(&broker, "successful_reauthentication", 1);
}

#[test]
fn kafka_9241_a_session_from_handshake_version_0_expires() {
    let broker = start(&format!("{PLAIN}connections.max.reauth.ms=100"));
    let mut client = Client::connect(&broker, "A");
    client.call(0, &handshake("PLAIN"));
    client.send(ALICE.as_bytes());
    assert_eq!(client.receive().unwrap(), "");
    wait_until(|| client.is_super_user().is_none());
    await_count(&broker, "expired", 1);
}

#[test]
fn describe_configs_hides_secrets() {
    let broker = start(&format!(
        "{PLAIN}ssl.key.password=hunter2\nsasl.scram.initial.credentials=SCRAM-SHA-256=[name=a,password=hunter2]"
    ));
    let mut client = Client::connect(&broker, "A");
    client.login("PLAIN", ALICE);
    let resource = DescribeConfigsResource::default()
        .with_resource_type(4)
        .with_resource_name("1".into());
    let request = DescribeConfigsRequest::default()
        .with_resources(vec![resource])
        .with_include_synonyms(true);
    let configs = &client.call(4, &request).unwrap().results[0].configs;
    let password = configs
        .iter()
        .find(|it| &*it.name == "ssl.key.password")
        .unwrap();
    assert!(password.is_sensitive && password.value.is_none());
    assert!(!format!("{configs:?}").contains("hunter2"));
}

#[test]
fn unusable_sasl_settings_stop_the_start() {
    assert_start_fails("listeners=SASL_PLAINTEXT://127.0.0.1:0", "Kerberos");
    for (valid, invalid, cause) in [
        ("SCRAM-SHA-256", "GSSAPI", "Kerberos"),
        ("SCRAM-SHA-256", "SCRAM-SHA-1", "unknown SASL mechanism"),
        ("PLAIN,SCRAM-SHA-256", "", "set sasl.enabled.mechanisms"),
        (
            "listener.name.a.plain.",
            "",
            "set listener.name.a.plain.sasl.jaas.config",
        ),
        (
            "PlainLoginModule",
            "LdapLoginModule",
            "the login module must be",
        ),
        ("alice=\"", "alice=", "invalid JAAS configuration"),
    ] {
        assert_start_fails(&PLAIN.replace(valid, invalid), cause);
    }
}
