use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::mpsc::{self, SyncSender};
use std::time::UNIX_EPOCH;
use std::{fs, thread};

use fencepost_tls::ClientAuth;
use rustls::{ServerConnection, StreamOwned};
use tempfile::NamedTempFile;

use super::client::{Client, assert_start_fails, await_count, ssl, start, wait_until};
use super::support::{STORES, SigningKey, authenticate, claims};
use crate::Broker;

fn file(url: &str) -> String {
    format!(
        "listeners=A://127.0.0.1:0
        listener.security.protocol.map=A:SASL_PLAINTEXT
        sasl.enabled.mechanisms=OAUTHBEARER
        sasl.oauthbearer.jwks.endpoint.url={url}
        sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms=10
        sasl.oauthbearer.expected.issuer=idp
        sasl.oauthbearer.expected.audience=kafka
        listener.name.a.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule \
            required ssl.truststore.location=\"{STORES}/ca.pem\";
        "
    )
}

/// A JWKS file with key 1, and settings that use it.
fn with_jwks_file() -> (NamedTempFile, String) {
    let jwks = NamedTempFile::with_prefix("a b").unwrap();
    fs::write(&jwks, format!("\u{feff}{}", SigningKey(1).jwks())).unwrap();
    let url = format!("file://{}", jwks.path().display()).replace(' ', "%20");
    (jwks, file(&url))
}

/// An HTTPS server that sends each status and body once, and settings that use it.
fn with_provider() -> (SyncSender<(u16, String)>, String) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}/keys", listener.local_addr().unwrap());
    let tls = ssl("ca.pem", Some("server.jks"))
        .server_config(ClientAuth::None)
        .unwrap();
    let (sender, responses) = mpsc::sync_channel::<(u16, String)>(0);
    thread::spawn(move || {
        for (status, body) in responses {
            let mut stream = StreamOwned::new(
                ServerConnection::new(tls.clone()).unwrap(),
                listener.accept().unwrap().0,
            );
            if BufReader::new(&mut stream)
                .lines()
                .map_while(Result::ok)
                .any(|it| it.is_empty())
            {
                let response = format!(
                    "HTTP/1.1 {status} X\r\nLocation: /moved\r\nContent-Length: {}\r\n\r\n{body}",
                    body.len()
                );
                let _ = stream.write_all(response.as_bytes());
            }
        }
    });
    (sender, file(&url))
}

/// A first message with a token that is valid for an hour.
fn bearer(key: u8) -> String {
    let token = SigningKey(key).sign(&claims(UNIX_EPOCH.elapsed().unwrap().as_secs() + 3600));
    format!("n,,\x01auth=Bearer {token}\x01extension=1\x01\x01")
}

fn admits(broker: &Broker, message: &str) -> bool {
    let mut client = Client::connect(broker, "A");
    client.login("OAUTHBEARER", message);
    client.is_super_user() == Some(true)
}

#[test]
fn a_session_ends_with_its_token_or_at_the_configured_maximum() {
    let (_jwks, file) = with_jwks_file();
    for (max_ms, expected_ms) in [(0, 3_600_000), (7_200_000, 3_600_000), (600_000, 600_000)] {
        let broker = start(&format!("{file}connections.max.reauth.ms={max_ms}"));
        let response = Client::connect(&broker, "A")
            .login("OAUTHBEARER", &bearer(1))
            .unwrap();
        assert!(
            (expected_ms - 200_000..=expected_ms).contains(&response.session_lifetime_ms),
            "{response:?}"
        );
    }
}

#[test]
fn an_invalid_token_fails_in_two_steps_and_allows_no_second_attempt() {
    let (_jwks, file) = with_jwks_file();
    let broker = start(&file);
    for next in [Some("\x01"), Some(&bearer(1)), None] {
        let mut client = Client::connect(&broker, "A");
        let challenge = client.login("OAUTHBEARER", &bearer(2)).unwrap();
        assert_eq!(challenge.auth_bytes, r#"{"status":"invalid_token"}"#);
        if let Some(next) = next {
            assert_eq!(client.call(2, &authenticate(next)).unwrap().error_code, 58);
            assert_eq!(client.receive(), None);
        }
    }
    await_count(&broker, "failed", 3);
}

#[test]
fn cve_2017_12610_a_token_cannot_act_as_another_user() {
    let (_jwks, file) = with_jwks_file();
    let broker = start(&file);
    assert!(admits(&broker, &bearer(1).replace("n,,", "n,a=alice,")));
    assert!(!admits(&broker, &bearer(1).replace("n,,", "n,a=bob,")));
}

#[test]
fn cve_2026_110985_and_110952_no_check_is_off_by_default() {
    let (_jwks, file) = with_jwks_file();
    for key in ["jwks.endpoint.url", "expected.issuer", "expected.audience"] {
        let key = format!("sasl.oauthbearer.{key}");
        assert_start_fails(&file.replace(&key, "#"), &format!("requires {key}"));
    }
    for claim in ["issuer", "audience"] {
        let waived = format!(
            "{file}sasl.oauthbearer.allow.unverified.{claim}=true\nsasl.oauthbearer.expected.{claim}="
        );
        assert!(admits(&start(&waived), &bearer(1)));
        assert!(!admits(&start(&format!("{waived}other")), &bearer(1)));
    }
}

#[test]
fn cve_2025_27817_errors_do_not_quote_the_content_of_a_url() {
    let (jwks, settings) = with_jwks_file();
    for (content, cause) in [
        ("hunter2", "not JSON"),
        (r#"{"keys":"hunter2"}"#, "no `keys` array"),
        (
            r#"{"keys":[{"kty":"oct","k":"hunter2"}]}"#,
            "no supported signing key",
        ),
        (&"hunter2".repeat(150_000), "exceeds 1 MiB"),
    ] {
        fs::write(&jwks, content).unwrap();
        assert_start_fails(&settings, cause);
    }
}

#[test]
fn the_provider_must_be_trusted_and_cannot_redirect() {
    let (provider, file) = with_provider();
    assert_start_fails(
        &file.replace("https://", "https://a:hunter2@"),
        "without a user name or password",
    );
    assert_start_fails(
        &file.replace("ssl.truststore.location", "ssl.keystore.location"),
        "`ssl.keystore.location` is not supported",
    );
    provider
        .send((200, SigningKey(1).jwks().to_string()))
        .unwrap();
    assert_start_fails(&file.replace("/ca.pem", "/other-ca.pem"), "certificate");
    provider.send((302, String::new())).unwrap();
    assert_start_fails(&file, "302");
}

#[test]
fn the_provider_may_be_trusted_by_its_own_certificate() {
    let (provider, file) = with_provider();
    provider
        .send((200, SigningKey(1).jwks().to_string()))
        .unwrap();
    assert!(admits(
        &start(&file.replace("/ca.pem", "/server.pem")),
        &bearer(1)
    ));
}

#[test]
fn an_unknown_key_causes_a_reload_that_survives_an_outage() {
    let (provider, file) = with_provider();
    provider
        .send((200, SigningKey(1).jwks().to_string()))
        .unwrap();
    let broker = start(&file);
    assert!(!admits(&broker, &bearer(2)));
    for _ in 0..3 {
        wait_until(|| provider.try_send((503, String::new())).is_ok());
        assert!(admits(&broker, &bearer(1)));
    }
    provider
        .send((200, SigningKey(2).jwks().to_string()))
        .unwrap();
    wait_until(|| admits(&broker, &bearer(2)));
    assert!(!admits(&broker, &bearer(1)));
}

#[test]
fn a_periodic_reload_revokes_removed_keys() {
    let (jwks, file) = with_jwks_file();
    let broker = start(&format!(
        "{file}sasl.oauthbearer.jwks.endpoint.refresh.ms=50"
    ));
    assert!(admits(&broker, &bearer(1)));
    fs::write(&jwks, r#"{"keys":[]}"#).unwrap();
    wait_until(|| !admits(&broker, &bearer(1)));
}
