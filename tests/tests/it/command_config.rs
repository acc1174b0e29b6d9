//! `--command-config`: the tools against secured listeners.

mod kafka;

use std::fs;
use std::process::Output;

use fencepost_conformance::suite::wire::ClientConfig;
use tempfile::NamedTempFile;

use crate::support::{code, command, root, stderr};

/// Every password of these tests contains it.
const SECRET: &str = "hunter2";

/// Replaces `STORES` with the directory of the test certificates.
fn expand(properties: &str) -> String {
    properties.replace(
        "STORES",
        &root().join("impl/tls/tests/stores").to_string_lossy(),
    )
}

fn file(content: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, expand(content)).unwrap();
    file
}

/// Runs a command with these client properties. It must exit with `exit`, print `expected`, and print no secret.
#[track_caller]
fn expect(line: &str, properties: &str, exit: i32, expected: &str) -> Output {
    let config = file(properties);
    let arguments: Vec<_> = line.split(' ').collect();
    let output = command(&arguments)
        .arg("--command-config")
        .arg(config.path())
        .output()
        .unwrap();
    let printed = stderr(&output) + &String::from_utf8_lossy(&output.stdout);
    assert!(
        code(&output) == exit && printed.contains(expected) && !printed.contains(SECRET),
        "{line}\n{properties}\n{}\n{printed}",
        output.status
    );
    output
}

#[test]
fn an_invalid_file_is_rejected_before_connecting() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let list = format!("txn list --bootstrap {}", listener.local_addr().unwrap());
    for (properties, cause) in [
        ("security.protocol=TLS", "security.protocol must be"),
        ("sasl.password=hunter2", "Kerberos"),
        (
            "sasl.mechanism=PLAIN\nsasl.password=hunter2",
            "sasl.username",
        ),
        (
            "sasl.jaas.config=M required password=\"hunter2\"",
            "semicolon",
        ),
        ("sasl.mechanism=OAUTHBEARER", "token.endpoint.url"),
        (
            "security.protocol=SSL\nssl.ca.location=absent.pem",
            "absent.pem",
        ),
        ("ssl.key.password=hunter2\\u", "line 2"),
        (&"#".repeat(5 << 20), "4 MiB"),
    ] {
        expect(
            &list,
            &format!("\u{feff}security.protocol=sasl_ssl\r\n{properties}"),
            2,
            cause,
        );
    }
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err());
    expect("conform smoke", "", 2, "--bootstrap");
    expect("replay any.trace", "", 2, "--bootstrap");
}

#[test]
fn unused_security_properties_are_reported() {
    let file = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=a\nsasl.password=hunter2\n\
                sasl.pasword=hunter2\nssl.ca.location=ca.pem\nlinger.ms=5";
    let config = ClientConfig::parse(file.as_bytes()).unwrap();
    assert_eq!(config.unused(), ["sasl.pasword", "ssl.ca.location"]);
    assert!(!format!("{config:?}").contains(SECRET));
}

#[test]
fn every_command_with_bootstrap_has_the_option() {
    let completions = command(&["completions", "bash"]).output().unwrap().stdout;
    let completions = String::from_utf8(completions).unwrap();
    let commands: Vec<_> = completions
        .lines()
        .filter(|it| it.contains("opts=") && it.contains("--bootstrap"))
        .collect();
    assert!(commands.len() >= 4, "{commands:?}");
    for options in commands {
        assert!(options.contains("--command-config"), "{options}");
    }
}
