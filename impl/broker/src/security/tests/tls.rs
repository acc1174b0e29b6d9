use std::fs;
use std::sync::{Arc, mpsc};

use fencepost_tls::ClientAuth;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::{
    CreateTopicsRequest, DescribeClusterRequest, FindCoordinatorRequest, MetadataRequest, TopicName,
};

use super::client::{Client, assert_start_fails, await_count, ssl, start, wait_until};
use super::support::{ALICE, BOB, PLAIN, STORES, settings};
use crate::security::tls::{for_peers, watch};

/// An SSL listener named A.
fn file(more: &str) -> String {
    format!(
        "listeners=A://127.0.0.1:0
        listener.security.protocol.map=A:SSL
        ssl.keystore.location={STORES}/server-keystore.pem
        ssl.keystore.password=changeit
        ssl.truststore.location={STORES}/ca.pem
        ssl.truststore.password=changeit
        ssl.principal.mapping.rules=RULE:^CN=(.*?),.*$/$1/
        {more}"
    )
}

#[test]
fn each_listener_has_its_own_protocol_and_advertised_address() {
    let broker = start(&file(&format!(
        "{PLAIN}{}
        listeners=A://127.0.0.1:0,B://127.0.0.1:0,C://127.0.0.1:0,D://127.0.0.1:0
        advertised.listeners=D://D:4,C://C:3,B://B:2,A://A:1
        listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_SSL,C:SSL,D:PLAINTEXT
        listener.name.b.ssl.keystore.location={STORES}/server.jks
        listener.name.c.ssl.keystore.location={STORES}/server.p12
        allow.everyone.if.no.acl.found=true",
        PLAIN.replace(".a.", ".b.")
    )));
    for (name, port, uses_tls, uses_sasl) in [
        ("A", 1, false, true),
        ("B", 2, true, true),
        ("C", 3, true, false),
        ("D", 4, false, false),
    ] {
        let connect = |uses_tls| match uses_tls {
            true => Client::connect(&broker, name).tls(&ssl("ca.pem", None)),
            false => Client::connect(&broker, name),
        };
        assert_eq!(connect(!uses_tls).is_super_user(), None, "{name}");
        assert_eq!(
            connect(uses_tls).is_super_user().is_none(),
            uses_sasl,
            "{name}"
        );
        let mut client = connect(uses_tls);
        if uses_sasl {
            client.login("PLAIN", ALICE);
        }
        let metadata = &client
            .call(12, &MetadataRequest::default())
            .unwrap()
            .brokers[0];
        let cluster = &client
            .call(0, &DescribeClusterRequest::default())
            .unwrap()
            .brokers[0];
        let coordinator = client
            .call(3, &FindCoordinatorRequest::default().with_key("g".into()))
            .unwrap();
        let addresses = [
            (&*metadata.host, metadata.port),
            (&*cluster.host, cluster.port),
            (&*coordinator.host, coordinator.port),
        ];
        assert_eq!(addresses, [(name, port); 3]);
    }
}

#[test]
fn the_principal_comes_from_a_verified_certificate() {
    let untrusted = format!("required\nssl.truststore.location={STORES}/other-ca.pem");
    let unmapped =
        "required\nssl.principal.mapping.rules=DEFAULT\nsuper.users=User:CN=alice,O=Fencepost,C=DE";
    // The clients have no certificate, alice's, and one that the rule does not match.
    for (client_auth, expected) in [
        ("none", [Some(false); 3]),
        ("requested", [Some(false), Some(true), None]),
        ("required", [None, Some(true), None]),
        (unmapped, [None, Some(true), Some(false)]),
        (&untrusted, [None; 3]),
    ] {
        let broker = start(&file(&format!("ssl.client.auth={client_auth}")));
        let found = [None, Some("client.jks"), Some("server.jks")].map(|it| {
            Client::connect(&broker, "A")
                .tls(&ssl("ca.pem", it))
                .is_super_user()
        });
        assert_eq!(found, expected, "{client_auth}");
        await_count(
            &broker,
            "failed",
            expected.iter().filter(|it| it.is_none()).count(),
        );
    }
}

/// KIP-684.
#[test]
fn sasl_ssl_obeys_only_the_prefixed_client_auth_and_uses_the_sasl_principal() {
    for (prefix, without_certificate) in [("", Some(false)), ("listener.name.a.", None)] {
        let broker = start(&file(&format!(
            "{PLAIN}listener.security.protocol.map=A:SASL_SSL\n{prefix}ssl.client.auth=required"
        )));
        let found = [None, Some("client.jks")].map(|it| {
            let mut client = Client::connect(&broker, "A").tls(&ssl("ca.pem", it));
            client.login("PLAIN", BOB)?;
            client.is_super_user()
        });
        assert_eq!(found, [without_certificate, Some(false)]);
    }
}

#[test]
fn changed_stores_apply_to_new_connections() {
    let directory = tempfile::tempdir().unwrap();
    let install = |name: &str, parts: &[&str]| {
        let content: Vec<_> = parts
            .iter()
            .flat_map(|it| fs::read(format!("{STORES}/{it}")).unwrap())
            .collect();
        fs::write(directory.path().join(name), content).unwrap();
    };
    install("keys", &["server.jks"]);
    install("trust", &["truststore.jks"]);
    let path = directory.path().display();
    let broker = start(&file(&format!(
        "ssl.client.auth=required\nssl.keystore.location={path}/keys\nssl.truststore.location={path}/trust"
    )));
    let connect = |trusted| Client::connect(&broker, "A").tls(&ssl(trusted, Some("client.jks")));
    let mut old = connect("ca.pem");
    assert_eq!(old.is_super_user(), Some(true));
    install("keys", &["self-signed.key", "self-signed.pem"]);
    wait_until(|| connect("ca.pem").is_super_user().is_none());
    let mut pinned = ssl("self-signed.pem", Some("client.jks"));
    pinned
        .set("ssl.endpoint.identification.algorithm", "")
        .unwrap();
    let is_admitted = || {
        Client::connect(&broker, "A")
            .tls(&pinned)
            .is_super_user()
            .is_some()
    };
    assert!(is_admitted());
    install("trust", &["other-ca.pem"]);
    wait_until(|| !is_admitted());
    assert_eq!(old.is_super_user(), Some(true));
}

#[test]
fn the_previous_keys_stay_in_use_while_a_store_is_invalid() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("keys");
    let store = |name| fs::read(format!("{STORES}/{name}")).unwrap();
    fs::write(&path, store("server.jks")).unwrap();
    let file = file(&format!("ssl.keystore.location={}", path.display()));
    let broker = start(&file);
    // A second watcher of the same file reveals when reloads have failed.
    let (sender, failures) = mpsc::channel();
    let watcher = watch(
        "A",
        &settings(&file).security.of_listener("A"),
        move |ssl| {
            ssl.server_config(ClientAuth::Required)
                .inspect_err(|_| _ = sender.send(()))
        },
    )
    .unwrap();
    let initial = watcher.get();
    fs::write(&path, &store("server.jks")[..100]).unwrap();
    // The second attempt shows that the first one has been handled.
    (0..2).for_each(|_| wait_until(|| failures.try_recv().is_ok()));
    assert!(Arc::ptr_eq(&initial, &watcher.get()));
    let has_old_key = || {
        Client::connect(&broker, "A")
            .tls(&ssl("ca.pem", None))
            .is_super_user()
            .is_some()
    };
    assert!(has_old_key());
    fs::write(
        &path,
        ["self-signed.key", "self-signed.pem"].map(store).concat(),
    )
    .unwrap();
    wait_until(|| !has_old_key());
}

/// rustls buffers what the socket does not take.
#[test]
fn frames_larger_than_the_socket_buffer_arrive_completely() {
    let broker = start(&file("socket.send.buffer.bytes=4096"));
    let topics = (0..2000)
        .map(|it| CreatableTopic::default().with_name(TopicName(format!("{it:0200}").into())));
    let request = CreateTopicsRequest::default().with_topics(topics.collect());
    let mut client = Client::connect(&broker, "A").tls(&ssl("ca.pem", None));
    assert_eq!(client.call(7, &request).unwrap().topics.len(), 2000);
}

#[test]
fn a_stalled_handshake_is_closed() {
    let broker = start(&file("connection.authentication.timeout.ms=50"));
    assert_eq!(Client::connect(&broker, "A").receive(), None);
    await_count(&broker, "failed", 1);
}

#[test]
fn unusable_tls_settings_stop_the_start() {
    let locked =
        format!("ssl.keystore.location={STORES}/server.jks\nssl.keystore.password=hunter2");
    for (more, cause) in [
        (
            "ssl.keystore.location=",
            "listener A: ssl.keystore.location",
        ),
        (&locked, "password"),
        (
            "ssl.client.auth=required\nssl.truststore.location=",
            "ssl.truststore.location",
        ),
        ("ssl.enabled.protocols=TLSv1.1", "TLSv1.2"),
        ("ssl.principal.mapping.rules=DEFAULT,RULE:(", "rule 2"),
        ("ssl.clientauth=required", "no setting"),
    ] {
        assert_start_fails(&file(more), cause);
    }
}

#[test]
fn peers_never_inherit_the_trust_store_of_clients() {
    let error = |own: &str| {
        let more = format!("listener.security.protocol.map=A:SSL,CONTROLLER:SSL\n{own}");
        for_peers(&settings(&file(&more)), "localhost:9093").err()
    };
    let key = "listener.name.controller.ssl.truststore";
    for own in [
        String::new(),
        format!("{key}.certificates="),
        format!("{key}.location="),
    ] {
        let error = error(&own).unwrap_or_default();
        assert!(error.contains("a peer has full access"), "{own}: {error}");
    }
    assert_eq!(error(&format!("{key}.location={STORES}/ca.pem")), None);
}

#[test]
fn a_trust_store_that_peers_share_with_clients_is_rejected() {
    for (client_auth, of_peers, is_shared) in [
        ("required", "ca.pem", true),
        ("none", "ca.pem", false),
        ("required", "other-ca.pem", false),
    ] {
        let more = format!(
            "listener.security.protocol.map=A:SSL,CONTROLLER:SSL\nssl.client.auth={client_auth}\n\
             listener.name.controller.ssl.truststore.location={STORES}/{of_peers}"
        );
        let result = crate::security::tls::for_peers(&settings(&file(&more)), "localhost:9093");
        let error = result.err().unwrap_or_default();
        assert_eq!(
            error.contains("could act as cluster members"),
            is_shared,
            "{more}: {error}"
        );
    }
}
