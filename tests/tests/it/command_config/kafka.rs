//! One Apache Kafka with a listener for each protocol, StandardAuthorizer, and SASL sessions that expire.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::Stdio;
use std::time::Duration;
use std::{fs, thread};

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine};
use fencepost_conformance::suite::kafka_server::{KafkaConfig, KafkaServer, StartError};
use fencepost_conformance::suite::wire::{
    Batch, ClientConfig, Connection, Endpoint, IsolationLevel, Producer,
};
use fencepost_tests::cpu;
use fencepost_tests::setup::skip;
use fencepost_tls::{ClientAuth, SslConfig, rustls};
use kafka_protocol::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::{AlterUserScramCredentialsRequest, CreateAclsRequest};
use ring::pbkdf2;

use super::{SECRET, expand, expect, file};
use crate::recordings::Recorder;
use crate::support::{code, fencepost, json};
use crate::txn::fixture::{Fixture, eventually};

const TIMEOUT: Duration = Duration::from_secs(120);
/// Of SCRAM-SHA-512 sessions.
const SESSION: Duration = Duration::from_secs(5);
const SERVER: &str = r#"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:alice;User:a,b=c;User:CN=alice,O=Fencepost,C=DE
ssl.keystore.location=STORES/server.jks
ssl.keystore.password=changeit
ssl.truststore.location=STORES/truststore.jks
ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_ssl.sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER
listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="hunter2" user_Nora="hunter2" user_bob="hunter2";
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.scram-sha-512.connections.max.reauth.ms=5000
listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"#;

const JAVA_TLS: &str = "security.protocol=SSL\nssl.truststore.location=STORES/truststore.jks\n";
const JAVA_SCRAM: &str = r#"security.protocol=SASL_SSL
ssl.truststore.location=STORES/truststore.jks
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
    username="alice" password="hunter2\\\\u";
"#;
const RDKAFKA_SCRAM: &str = r"security.protocol=sasl_ssl
ssl.ca.location=STORES/ca.pem
sasl.mechanisms=SCRAM-SHA-512
sasl.username=a,b=c
sasl.password=hunter2\u
";
const PLAIN: &str = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password=hunter2\n";

struct Listeners {
    plaintext: Fixture,
    ssl: SocketAddr,
    sasl_plaintext: SocketAddr,
    sasl_ssl: SocketAddr,
}

#[test]
#[ignore = "nightly"]
fn the_tools_work_against_a_secured_kafka() {
    let _cores = cpu::reserve(1);
    let server = expand(SERVER);
    let properties = server.lines().filter_map(|it| it.split_once('='));
    let config = KafkaConfig {
        properties: properties.map(|it| (it.0.into(), it.1.into())).collect(),
        ..KafkaConfig::one_node(2)
    };
    let (kafka, [ssl, sasl_plaintext, sasl_ssl]) =
        match KafkaServer::start_with_listeners(&config, ["SSL", "SASL_PLAINTEXT", "SASL_SSL"]) {
            Err(StartError::Missing(what)) => return skip("a secured Apache Kafka", &what),
            started => started.unwrap(),
        };
    let listeners = Listeners {
        plaintext: Fixture(kafka.bootstrap()),
        ssl,
        sasl_plaintext,
        sasl_ssl,
    };
    create_users(&listeners);
    let checks = [
        every_mechanism_authenticates,
        tokens_come_from_a_file_or_an_endpoint,
        failures_name_their_cause,
        a_hidden_transaction_does_not_look_hanging,
        conform_and_replay_pass,
        record_authenticates_for_its_clients,
        record_forwards_a_clients_own_sasl,
    ];
    // Starting Kafka dominates, so a failed check does not stop the others.
    let failed = checks
        .iter()
        .filter(|check| std::panic::catch_unwind(|| check(&listeners)).is_err());
    assert_eq!(failed.count(), 0);
}

fn connect(address: SocketAddr, properties: &str) -> Option<Connection> {
    let config = ClientConfig::parse(expand(properties).as_bytes()).unwrap();
    Connection::connect(
        &Endpoint::new("localhost", address.port(), &config),
        TIMEOUT,
    )
    .ok()
}

/// Every user may use the topics and the cluster. Nora may also describe transactional IDs; Bob may not.
fn create_users(kafka: &Listeners) {
    kafka.plaintext.init("shop");
    let (topic, cluster, transactional_id) = (2, 4, 5);
    let (all, describe, allow) = (2, 8, 3);
    let acls = [
        ("User:*", all, topic, "*"),
        ("User:*", all, cluster, "kafka-cluster"),
        ("User:Nora", describe, transactional_id, "*"),
    ];
    let acls = acls.map(|(principal, operation, kind, name)| {
        AclCreation::default()
            .with_resource_type(kind)
            .with_resource_name(name.into())
            .with_principal(principal.into())
            .with_host("*".into())
            .with_operation(operation)
            .with_permission_type(allow)
    });
    kafka
        .plaintext
        .send(1, &CreateAclsRequest::default().with_creations(acls.into()));
    let users = [
        ("alice", 1, pbkdf2::PBKDF2_HMAC_SHA256, 32),
        ("a,b=c", 2, pbkdf2::PBKDF2_HMAC_SHA512, 64),
    ];
    let users = users.map(|(name, mechanism, algorithm, length)| {
        let mut salted = vec![0; length];
        pbkdf2::derive(
            algorithm,
            4096.try_into().unwrap(),
            b"salt",
            br"hunter2\u",
            &mut salted,
        );
        ScramCredentialUpsertion::default()
            .with_name(name.into())
            .with_mechanism(mechanism)
            .with_iterations(4096)
            .with_salt("salt".into())
            .with_salted_password(salted.into())
    });
    kafka.plaintext.send(
        0,
        &AlterUserScramCredentialsRequest::default().with_upsertions(users.into()),
    );
    eventually(|| connect(kafka.sasl_ssl, JAVA_SCRAM));
}

#[track_caller]
fn list(listener: SocketAddr, properties: &str, exit: i32, expected: &str) {
    expect(
        &format!("txn list --bootstrap localhost:{}", listener.port()),
        properties,
        exit,
        expected,
    );
}

fn every_mechanism_authenticates(kafka: &Listeners) {
    for key in [
        "ssl.keystore.location=STORES/client.p12\nssl.keystore.password=changeit",
        "ssl.key.location=STORES/client.key\nssl.certificate.location=STORES/client.pem\nssl.enabled.protocols=TLSv1.2",
    ] {
        list(kafka.ssl, &format!("{JAVA_TLS}{key}"), 0, "shop");
    }
    list(kafka.sasl_plaintext, PLAIN, 0, "shop");
    list(kafka.sasl_ssl, JAVA_SCRAM, 0, "shop");
    list(kafka.sasl_ssl, RDKAFKA_SCRAM, 0, "shop");
}

fn tokens_come_from_a_file_or_an_endpoint(kafka: &Listeners) {
    // Kafka's default validator accepts unsigned tokens.
    let token = |expiry: u64| {
        let claims = format!(r#"{{"sub":"alice","exp":{expiry}}}"#);
        [r#"{"alg":"none"}"#, &claims, ""]
            .map(|it| BASE64_URL_SAFE_NO_PAD.encode(it))
            .join(".")
    };
    let valid = token(4_000_000_000);
    let url = format!(
        "{JAVA_TLS}security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url"
    );
    for (content, exit, expected) in [
        (&*valid, 0, "shop"),
        (&token(1), 2, "invalid_token"),
        ("root:hunter2", 2, "no bearer token"),
    ] {
        let saved = file(&format!("{content}\r\n"));
        list(
            kafka.sasl_ssl,
            &format!("{url}=file://{}", saved.path().display()),
            exit,
            expected,
        );
    }
    for client in [
        r#"sasl.jaas.config=M required clientId="id" clientSecret="hunter2" scope="s" extension_a="b" ssl.truststore.location="STORES/ca.pem";"#,
        "sasl.oauthbearer.client.id=id\nsasl.oauthbearer.client.secret=hunter2\nsasl.oauthbearer.scope=s\nhttps.ca.location=STORES/ca.pem",
    ] {
        let (address, request) = token_endpoint(&valid);
        list(
            kafka.sasl_ssl,
            &format!("{url}=https://{address}/token\n{client}"),
            0,
            "shop",
        );
        let request = request.join().unwrap();
        assert!(
            request.contains(&BASE64_STANDARD.encode("id:hunter2")) && request.contains("scope=s"),
            "{request}"
        );
    }
}

/// Serves one request only, so a client with several connections has to cache the token.
fn token_endpoint(token: &str) -> (SocketAddr, thread::JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let mut ssl = SslConfig::default();
    ssl.set(
        "ssl.keystore.location",
        &expand("STORES/server-keystore.pem"),
    )
    .unwrap();
    let tls = rustls::ServerConnection::new(ssl.server_config(ClientAuth::None).unwrap()).unwrap();
    let body = format!(r#"{{"access_token":"{token}","expires_in":3600}}"#);
    let server = thread::spawn(move || {
        let mut stream =
            BufReader::new(rustls::StreamOwned::new(tls, listener.accept().unwrap().0));
        let mut request = Vec::new();
        while !request.ends_with(b"grant_type=client_credentials") {
            assert_ne!(stream.read_until(b's', &mut request).unwrap(), 0);
        }
        write!(
            stream.get_mut(),
            "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .unwrap();
        String::from_utf8(request).unwrap()
    });
    (address, server)
}

fn failures_name_their_cause(kafka: &Listeners) {
    let wrong = |properties: &str| properties.replace(SECRET, "hunter22");
    for (listener, properties, exit, cause) in [
        (
            kafka.sasl_plaintext,
            &*wrong(PLAIN),
            2,
            "authentication failed",
        ),
        (
            kafka.sasl_ssl,
            &wrong(JAVA_SCRAM),
            2,
            "authentication failed",
        ),
        (
            kafka.sasl_ssl,
            &JAVA_SCRAM.replace("SCRAM-SHA-256", "PLAIN"),
            2,
            "OAUTHBEARER",
        ),
        (
            kafka.sasl_ssl,
            &RDKAFKA_SCRAM.replace("ca.pem", "other-ca.pem"),
            2,
            "certificate",
        ),
        (kafka.sasl_ssl, JAVA_TLS, 2, "requires SASL"),
        (kafka.sasl_plaintext, "", 2, "requires SASL"),
        (kafka.ssl, "", 3, "uses TLS"),
        (kafka.plaintext.0, JAVA_TLS, 3, "no TLS handshake"),
    ] {
        list(listener, properties, exit, cause);
        expect(
            &format!("conform --bootstrap {listener}"),
            properties,
            exit,
            cause,
        );
    }
}

fn a_hidden_transaction_does_not_look_hanging(kafka: &Listeners) {
    let orders = kafka.plaintext.topic("orders", 1);
    let producer = kafka.plaintext.begin("shop", &orders);
    let txn = |line: &str| format!("txn {line} --bootstrap {}", kafka.sasl_plaintext);
    let report = json(&expect(
        &txn("hanging --abort --min-age 0 --json"),
        &PLAIN.replace("alice", "bob"),
        2,
        "ACLs",
    ));
    assert_eq!(report["hanging"], serde_json::json!([]));
    assert_eq!(report["inconclusive"][0]["producer_id"], producer.id);
    expect(
        &txn("hanging --abort --min-age 0"),
        PLAIN,
        0,
        "only the topics that ACLs",
    );
    expect(&txn("describe shop"), PLAIN, 0, "Ongoing");
    kafka.plaintext.commit("shop", producer);
    assert_eq!(kafka.plaintext.markers(&orders), [true]);
    kafka.plaintext.begin("stuck", &orders);
    expect(&txn("abort stuck"), PLAIN, 0, "was aborted");
    assert_eq!(kafka.plaintext.markers(&orders), [true, false]);
    expect(&txn("audit orders --json"), PLAIN, 0, "orders");
}

fn conform_and_replay_pass(kafka: &Listeners) {
    let broker = format!("SASL_SSL://{}", kafka.sasl_ssl);
    let report = expect(
        &format!("conform --json --parallel 4 --bootstrap {broker}"),
        JAVA_SCRAM,
        0,
        "--command-config",
    );
    assert!(json(&report)["passed"].as_u64() > Some(20));
    expect(
        &format!("conform --probe {broker}"),
        JAVA_SCRAM,
        0,
        "transaction.version 2",
    );
    expect(
        &format!("replay S9_m10_smoke_tv2.trace --bootstrap {broker}"),
        JAVA_SCRAM,
        0,
        "all of which the model allows",
    );

    let line = format!("conform end/01 --json --bootstrap {}", kafka.sasl_plaintext);
    // Bob is denied FindCoordinator, and Nora the request under test.
    for user in ["bob", "Nora"] {
        let denied = expect(
            &line,
            &PLAIN.replace("alice", user),
            2,
            "AUTHORIZATION_FAILED",
        );
        assert_eq!(json(&denied)["inconclusive"], 1, "{user}");
    }
}

#[track_caller]
fn assert_valid_and_free_of_secrets(recorder: Recorder) {
    let (_folder, path) = recorder.finish();
    assert!(!fs::read_to_string(&path).unwrap().contains(SECRET));
    let validated = fencepost(&["validate", path.to_str().unwrap()]);
    assert_eq!(code(&validated), 0, "{validated:?}");
}

fn record_authenticates_for_its_clients(kafka: &Listeners) {
    let config = file(RDKAFKA_SCRAM);
    let recorder = Recorder::start_with(
        kafka.sasl_ssl,
        Stdio::piped(),
        &["--command-config", config.path().to_str().unwrap()],
    );
    let proxied = Fixture(recorder.address.parse().unwrap());
    let mut connections = [
        proxied.connect(),
        connect(kafka.sasl_ssl, RDKAFKA_SCRAM).unwrap(),
    ];
    expect(
        &format!("conform end/0? --bootstrap {}", recorder.address),
        "",
        0,
        "passed",
    );
    // Kafka closes a connection that has not re-authenticated by now.
    thread::sleep(SESSION);
    for connection in &mut connections {
        assert_eq!(connection.brokers().unwrap().len(), 1);
    }
    assert_valid_and_free_of_secrets(recorder);

    // Frames larger than the TLS buffers.
    let large = kafka.plaintext.topic("large", 1);
    let batch = Batch {
        transactional: false,
        ..Batch::transactional(Producer::NONE, -1, &"x".repeat(500_000))
    };
    eventually(|| {
        connections[1]
            .produce(9, None, &large, &batch)
            .ok()
            .filter(|it| it.error.0 == 0)
    });
    assert_eq!(
        connections[1]
            .fetch(&large, 0, IsolationLevel::ReadUncommitted)
            .unwrap()
            .batches
            .len(),
        1
    );

    // The output cannot be created, so the command ends even if the guard is broken.
    let line = format!(
        "record --bootstrap {} --listen 0.0.0.0:0 --out {}/out",
        kafka.sasl_ssl,
        config.path().display()
    );
    expect(&line, JAVA_SCRAM, 2, "loopback");
}

fn record_forwards_a_clients_own_sasl(kafka: &Listeners) {
    let recorder = Recorder::start(kafka.sasl_plaintext, Stdio::piped());
    expect(
        &format!("conform end/0? --bootstrap {}", recorder.address),
        PLAIN,
        0,
        " 0 failed",
    );

    let mut socket = TcpStream::connect(&recorder.address).unwrap();
    let mut exchange = |frame: &[u8]| {
        socket
            .write_all(&[&(frame.len() as u32).to_be_bytes(), frame].concat())
            .unwrap();
        let mut length = [0; 4];
        socket.read_exact(&mut length).unwrap();
        let mut response = vec![0; u32::from_be_bytes(length) as usize];
        socket.read_exact(&mut response).unwrap();
        response
    };
    // SaslHandshake v0; a bare token whose first bytes are the API key of ShareFetch; Metadata v1.
    exchange(b"\0\x11\0\0\0\0\0\x01\0\x01c\0\x05PLAIN");
    assert!(exchange(b"\0Nora\0hunter2").is_empty());
    let metadata = exchange(b"\0\x03\0\x01\0\0\0\x02\0\x01c\0\0\0\0");
    let port = recorder.address.parse::<SocketAddr>().unwrap().port();
    assert!(
        metadata
            .windows(4)
            .any(|it| it == u32::from(port).to_be_bytes())
    );
    assert_valid_and_free_of_secrets(recorder);
}
