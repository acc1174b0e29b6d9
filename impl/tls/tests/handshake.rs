//! Handshakes in memory, with stores written by OpenSSL and keytool (`stores/generate`).

use fencepost_tls::rustls::{ClientConnection, Connection, ProtocolVersion, ServerConnection};
use fencepost_tls::{ClientAuth, SslConfig, subject_name};

const SERVER: &str = "keystore.location=server-keystore.pem|truststore.location=ca.pem";
const CLIENT: &str = "truststore.location=ca.pem";

fn path(name: &str) -> std::path::PathBuf {
    std::path::Path::new("tests/stores").join(name)
}

/// From `KEY=VALUE|...` without `ssl.`. `@NAME` is a file's text on one line.
fn config(properties: &str) -> SslConfig {
    let mut config = SslConfig::default();
    for (key, value) in properties.split('|').filter_map(|it| it.split_once('=')) {
        let value = match value.strip_prefix('@') {
            Some(name) => std::fs::read_to_string(path(name))
                .unwrap()
                .replace('\n', " "),
            None if key.ends_with("location") => path(value).display().to_string(),
            None => value.to_owned(),
        };
        assert!(config.set_client(&format!("ssl.{key}"), &value).unwrap());
    }
    config
}

/// The server's side of the established connection.
fn handshake(
    server: &str,
    auth: ClientAuth,
    client: &str,
    host: &'static str,
) -> Result<Connection, String> {
    let server = ServerConnection::new(config(server).server_config(auth).unwrap());
    let client = ClientConnection::new(
        config(client).client_config().unwrap(),
        host.try_into().unwrap(),
    );
    let (mut from, mut to) = (
        Connection::from(client.unwrap()),
        Connection::from(server.unwrap()),
    );
    for _ in 0..6 {
        let mut bytes = Vec::new();
        from.write_tls(&mut bytes).unwrap();
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            to.read_tls(&mut rest).unwrap();
            to.process_new_packets().map_err(|it| format!("{it:?}"))?;
        }
        std::mem::swap(&mut from, &mut to);
    }
    assert!(!from.is_handshaking() && !to.is_handshaking());
    Ok(to)
}

#[test]
fn every_store_format_completes_a_handshake() {
    for server in [
        "keystore.key=@server.key|keystore.certificate.chain=@server.pem",
        "keystore.key=@server-aes.key|keystore.certificate.chain=@server.pem|key.password=changeit",
        "key.location=server-3des.key|certificate.location=server.pem|key.password=changeit",
        "keystore.location=server.p12|keystore.password=changeit|keystore.type=JKS",
        "keystore.location=server-legacy.p12|keystore.password=changeit",
        "keystore.location=server.jks|keystore.password=changeit|keystore.key=",
        "keystore.location=server-keypass.jks|keystore.password=changeit|key.password=schlüssel€",
    ] {
        handshake(server, ClientAuth::None, CLIENT, "localhost").expect(server);
    }
    for client in [
        "truststore.certificates=@ca.pem",
        "truststore.location=truststore.p12|truststore.password=changeit",
        "truststore.location=truststore.jks|truststore.password=changeit",
        "truststore.location=truststore.jks",
    ] {
        handshake(SERVER, ClientAuth::None, client, "127.0.0.1").expect(client);
    }
}

#[test]
fn the_client_checks_the_issuer_and_the_host_name() {
    let self_signed = "key.location=self-signed.key|certificate.location=self-signed.pem";
    for (server, client, host, error) in [
        (
            SERVER,
            "ca.location=other-ca.pem",
            "localhost",
            Some("UnknownIssuer"),
        ),
        (
            SERVER,
            "ca.location=other-ca.pem|endpoint.identification.algorithm=",
            "localhost",
            Some("UnknownIssuer"),
        ),
        // The common name does not count beside a subjectAltName.
        (SERVER, CLIENT, "broker", Some("HostName")),
        (
            SERVER,
            "ca.location=ca.pem|endpoint.identification.algorithm=",
            "other",
            None,
        ),
        (
            self_signed,
            "ca.location=self-signed.pem",
            "localhost",
            None,
        ),
        (
            self_signed,
            "ca.location=self-signed.pem",
            "other",
            Some("HostName"),
        ),
        (self_signed, CLIENT, "localhost", Some("InvalidCertificate")),
    ] {
        match (handshake(server, ClientAuth::None, client, host), error) {
            (Ok(_), None) => {}
            (Err(actual), Some(expected)) if actual.contains(expected) => {}
            other => panic!("{client} {host}: {other:?}"),
        }
    }
}

#[test]
fn an_expired_certificate_is_rejected_even_if_it_is_trusted() {
    let key = rcgen::KeyPair::generate().unwrap();
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let pem = params.self_signed(&key).unwrap().pem();
    let both = format!(
        "key.pem={}|certificate.pem={pem}|ca.pem={pem}",
        key.serialize_pem()
    );
    assert!(
        handshake(&both, ClientAuth::None, &both, "localhost")
            .unwrap_err()
            .contains("Expired")
    );
}

#[test]
fn the_server_checks_client_certificates() {
    let alice = "ca.location=ca.pem|keystore.location=client.jks|keystore.password=changeit";
    let distrustful = format!("{SERVER}|truststore.location=other-ca.pem");
    for auth in [ClientAuth::Requested, ClientAuth::Required] {
        let server = handshake(SERVER, auth, alice, "localhost").unwrap();
        assert_eq!(
            subject_name(&server.peer_certificates().unwrap()[0]).unwrap(),
            "CN=alice,O=Fencepost,C=DE"
        );
        assert!(handshake(&distrustful, auth, alice, "localhost").is_err());
        assert_eq!(
            handshake(SERVER, auth, CLIENT, "localhost").is_ok(),
            auth == ClientAuth::Requested
        );
    }
}

#[test]
fn versions_and_suites_can_be_restricted() {
    let old = format!("{SERVER}|enabled.protocols=TLSv1.2, TLSv1.1");
    let server = handshake(&old, ClientAuth::None, CLIENT, "localhost").unwrap();
    assert_eq!(server.protocol_version(), Some(ProtocolVersion::TLSv1_2));
    let new = format!("{CLIENT}|cipher.suites=TLS_AES_128_GCM_SHA256");
    assert!(handshake(&old, ClientAuth::None, &new, "localhost").is_err());
    assert!(
        SslConfig::default()
            .set("ssl.enabled.protocols", "TLSv1")
            .is_err()
    );
}

#[test]
fn errors_name_the_cause_and_no_secret() {
    for (properties, cause) in [
        ("", "ssl.keystore.location"),
        ("keystore.location=absent", "absent"),
        ("keystore.location=generate", "not PEM"),
        ("keystore.location=server.pem", "no private key"),
        ("keystore.location=server.key", "no certificate"),
        (
            "keystore.location=server-keystore.pem",
            "ssl.truststore.location",
        ),
        (
            "keystore.location=server.jks|keystore.password=hunter2",
            "password is wrong",
        ),
        (
            "keystore.location=server.p12|keystore.password=hunter2",
            "password is wrong",
        ),
        (
            "keystore.key=@server-aes.key|key.password=hunter2",
            "password is wrong",
        ),
        (
            "keystore.key=@server-3des.key|key.password=hunter2",
            "password is wrong",
        ),
        (
            "keystore.key=@client.key|certificate.pem=@server.pem",
            "does not match",
        ),
    ] {
        let config = config(properties);
        let error = config
            .server_config(ClientAuth::Required)
            .unwrap_err()
            .to_string();
        assert!(error.contains(cause), "{error}");
        let printed = format!("{error} {config:?}");
        assert!(
            !printed.contains("hunter2") && !printed.contains("BEGIN"),
            "{printed}"
        );
    }
}

#[test]
fn a_corrupt_store_is_rejected() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let config = config(&format!(
        "keystore.location={}|keystore.password=changeit",
        file.path().display()
    ));
    for name in ["server.jks", "server-keystore.pem"] {
        let intact = std::fs::read(path(name)).unwrap();
        for index in 0..intact.len() {
            let mut bytes = intact.clone();
            bytes[index] ^= 0x40;
            std::os::unix::fs::FileExt::write_all_at(file.as_file(), &bytes, 0).unwrap();
            let loaded = config.server_config(ClientAuth::None);
            // PEM has no checksum; it must only not panic.
            assert!(loaded.is_err() || name.ends_with(".pem"), "byte {index}");
        }
    }
}

/// The expected text is the output of Java 17.
#[test]
fn subjects_print_as_in_java() {
    let certificates = config("ca.location=names.pem")
        .trusted_certificates()
        .unwrap();
    assert_eq!(
        subject_name(&certificates[0]).unwrap(),
        r"1.2.840.113549.1.9.1=#16056140622e63,CN=a+UID=b,OU=\#1 \=a\ ,O=Müller\, Inc.,DC=org"
    );
}
