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

#[test]
#[cfg(target_os = "linux")]
fn record_lends_its_login_only_to_its_own_user() {
    use std::io::{BufRead, BufReader};
    use std::os::unix::process::CommandExt;
    use std::process::{Command, Stdio};

    use fencepost_broker::{Broker, Settings};

    const NOBODY: u32 = 65534;
    /// Sends a Metadata request, and prints the length prefix of the response.
    const CLIENT: &str = r"exec 3<>/dev/tcp/${0/://}; printf '\0\0\0\16\0\3\0\1\0\0\0\1\377\377\377\377\377\377' >&3; head -c4 <&3";

    let mut settings = Settings::default();
    let properties = format!(
        "listeners=SASL_PLAINTEXT://127.0.0.1:0\nsasl.enabled.mechanisms=SCRAM-SHA-256\n\
         sasl.scram.initial.credentials=SCRAM-SHA-256=[name=a,password={SECRET}]"
    );
    assert_eq!(settings.take_properties(properties.as_bytes(), "test"), []);
    let broker = Broker::start(&settings).unwrap();
    let config = file(&format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.username=a\nsasl.password={SECRET}"
    ));
    let out = NamedTempFile::new().unwrap();
    let mut recorder = command(&["record", "--bootstrap", &broker.address().to_string()])
        .arg("--command-config")
        .arg(config.path())
        .arg("--out")
        .arg(out.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut output = BufReader::new(recorder.stdout.take().unwrap());
    let mut line = String::new();
    output.read_line(&mut line).unwrap();
    let client = || {
        let mut client = Command::new("bash");
        let address = line.split(' ').nth(1).unwrap();
        client.args(["-c", CLIENT, address]).current_dir("/");
        client
    };
    let (own, other) = (client().output(), client().uid(NOBODY).output());
    recorder.kill().unwrap();
    recorder.wait().unwrap();
    assert_eq!(own.unwrap().stdout.len(), 4);
    // Only root can start another user's process.
    if let Ok(other) = other {
        assert_eq!(other.stdout, b"");
    }
}
