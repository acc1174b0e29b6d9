//! `fencepost serve` as a process: its startup messages and signal handling.

#![cfg(unix)]

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use fencepost_conformance::suite::wire::{Connection, TopicSpec};
use fencepost_tests::port::free_address;

const PROGRAM: &str = env!("CARGO_BIN_EXE_fencepost");

fn send(signal: &str, process: &Child) {
    let id = process.id().to_string();
    let sent = Command::new("kill").args([signal, &id]).status();
    assert!(sent.expect("kill runs").success());
}

/// Starts a broker with these arguments through the shell command `how`, and waits until it is ready.
fn started(how: &str, arguments: &[&str]) -> Child {
    let line = format!("{how} \"$0\" serve --listen 127.0.0.1:0 \"$@\"");
    let mut process = Command::new("sh")
        .env_remove("RUST_LOG")
        .args(["-c", &line, PROGRAM])
        .args(arguments)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("a shell");
    let output = process.stdout.as_mut().expect("a pipe");
    let mut ready = String::new();
    let read = BufReader::new(output).read_line(&mut ready);
    read.expect("a line");
    assert!(ready.starts_with("ready "), "{ready}");
    process
}

/// The exit code, and the log.
fn ended(mut process: Child) -> (Option<i32>, String) {
    let mut log = String::new();
    let mut errors = process.stderr.take().expect("a pipe");
    errors.read_to_string(&mut log).expect("text");
    (process.wait().expect("its state").code(), log)
}

/// Resets SIGHUP to its default, in case the tests run under `nohup`.
#[test]
#[cfg(target_os = "linux")]
fn sighup_shuts_the_broker_down_cleanly() {
    let process = started("exec env --default-signal=HUP", &[]);
    send("-HUP", &process);
    let (code, log) = ended(process);
    assert_eq!(code, Some(0), "{log}");
    assert!(log.contains("SIGHUP: stopping"), "{log}");
    assert!(log.trim_end().ends_with("stopped"), "{log}");
}

/// As `nohup` starts it.
#[test]
#[cfg(target_os = "linux")]
fn sighup_is_ignored_under_nohup() {
    let process = started("trap '' HUP; exec", &[]);
    send("-HUP", &process);
    send("-TERM", &process);
    let (code, log) = ended(process);
    assert_eq!(code, Some(0), "{log}");
    assert!(log.contains("SIGTERM: stopping"), "{log}");
    assert!(!log.contains("SIGHUP"), "{log}");
}

#[test]
fn a_topic_survives_a_restart_unless_the_broker_is_a_throwaway() {
    for (variable, arguments, directory) in [
        ("", "", Some("fencepost-data")),
        ("0", "--set=log.retention.hours=720", Some("fencepost-data")),
        ("1", "--data-dir=flag", Some("flag")),
        ("1", "--set=log.dirs=setting", Some("setting")),
        ("1", "", None),
        ("", "--temporary", None),
        ("", "--temporary --set=log.dirs=setting", None),
        ("", "--orders", None),
        ("", "--orders --in-memory", None),
        ("", "--set=listeners=PLAINTEXT://127.0.0.1:0", None),
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        for is_restart in [false, true] {
            let mut process = Command::new(PROGRAM)
                .arg("serve")
                .args(arguments.split_whitespace())
                .env("FENCEPOST_TEMPORARY", variable)
                .env(
                    "FENCEPOST_BROKER_LISTENERS",
                    format!("PLAINTEXT://{}", free_address()),
                )
                .env("TMPDIR", folder.path())
                .current_dir(&folder)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .expect("the program runs");
            let mut ready = String::new();
            let mut output = BufReader::new(process.stdout.as_mut().expect("a pipe"));
            output.read_line(&mut ready).expect("a line");
            let address = ready.trim_start_matches("ready ").trim().parse();
            let created = Connection::open(address.expect("an address"), Duration::from_secs(60))
                .and_then(|mut broker| broker.create_topic(&TopicSpec::one_partition("kept")));
            send("-TERM", &process);
            assert_eq!(ended(process).0, Some(0));
            let exists = created.expect("a response").name() == "TOPIC_ALREADY_EXISTS";
            assert_eq!(
                exists,
                is_restart && directory.is_some(),
                "{variable} {arguments}"
            );
        }
        let entries = fs::read_dir(&folder).expect("a folder");
        let names = Vec::from_iter(entries.map(|entry| entry.expect("an entry").file_name()));
        assert_eq!(names, directory.as_slice(), "{variable} {arguments}");
    }
    assert_eq!(
        serve(&["--temporary", "--data-dir=flag"]).status.code(),
        Some(2)
    );
}

fn serve(arguments: &[&str]) -> Output {
    let mut command = Command::new(PROGRAM);
    let command = command.arg("serve").args(arguments);
    command.output().expect("the program runs")
}

#[test]
fn all_configuration_errors_are_reported_together() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("server.properties");
    fs::write(&file, "node.id=1\nnum.partitons=3\nlisteners=SSL://a\n").expect("a file");
    let file = file.to_string_lossy();
    let output = serve(&["--config", &file, "--set", "fsync=often"]);
    assert_eq!(output.status.code(), Some(2));
    let stderr = String::from_utf8_lossy(&output.stderr);
    let expected = format!(
        "error: {file}, line 2: no setting `num.partitons`; did you mean `num.partitions` or `max.partitions` or `num.io.threads`?\n\
         {file}, line 3: `listeners` cannot be `SSL://a`: a has no port\n\
         --set: `fsync` cannot be `often`: expected group or never\n"
    );
    assert_eq!(stderr, expected);
}

#[test]
fn the_error_that_stops_a_broker_is_in_the_log_format() {
    let output = serve(&["--log-format", "json", "--set", "fsync=often"]);
    assert_eq!(output.status.code(), Some(2));
    let event: serde_json::Value = serde_json::from_slice(&output.stderr).expect("one JSON event");
    assert!(
        event["level"] == "ERROR" && event["message"].to_string().contains("fsync"),
        "{event}"
    );
}

#[test]
fn ignored_settings_are_logged_as_warnings() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path().to_string_lossy();
    let data = format!("log.dirs={data}");
    let warnings = |arguments: &[&str]| {
        let process = started("exec", &[&["--set", &data], arguments].concat());
        send("-TERM", &process);
        let (code, log) = ended(process);
        assert_eq!(code, Some(0), "{log}");
        let warnings = log.lines().filter_map(|it| it.split_once(" WARN "));
        let warnings: Vec<_> = warnings.map(|(_, it)| it.to_owned()).collect();
        warnings
    };
    let of_kafka = ["--set", "process.roles=broker", "--set", "node.id=1"];
    let named = "fencepost_broker::broker: ignoring Kafka settings that have no effect on this broker: node.id, process.roles";
    assert_eq!(warnings(&of_kafka), [named]);
    let kept = "fencepost_broker::broker: ignoring transaction.version=1, which applies only to a new data directory; this one has 2";
    assert_eq!(warnings(&["--transaction-version", "1"]), [kept]);
    assert!(warnings(&["--transaction-version", "2"]).is_empty());
}

/// The usual configuration of a Kafka container: two client listeners, and a controller in the same process.
const COMPOSED: [(&str, &str); 11] = [
    ("node.id", "1"),
    ("process.roles", "broker,controller"),
    ("controller.listener.names", "RAFT"),
    ("controller.quorum.voters", "1@127.0.0.1:9093"),
    ("inter.broker.listener.name", "PLAINTEXT"),
    (
        "listeners",
        "PLAINTEXT://127.0.0.1:0,HOST://127.0.0.1:0,RAFT://127.0.0.1:0",
    ),
    (
        "advertised.listeners",
        "PLAINTEXT://kafka:9092,HOST://localhost:29092",
    ),
    (
        "listener.security.protocol.map",
        "RAFT:PLAINTEXT,HOST:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    ),
    ("offsets.topic.replication.factor", "1"),
    ("transaction.state.log.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
];

#[test]
fn a_container_configuration_starts_from_a_file_and_with_kafka_env() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let properties = COMPOSED.map(|(key, value)| format!("{key}={value}\n"));
    fs::write(&file, properties.concat()).expect("a file");
    let config = format!("--config={}", file.path().display());
    let variables = COMPOSED
        .map(|(key, value)| format!(" KAFKA_{}={value}", key.replace('.', "_").to_uppercase()));
    let how = format!("exec env KAFKA_HEAP_OPTS=-Xmx1G{}", variables.concat());
    for (arguments, listeners) in [(&[][..], 1), (&["--kafka-env"], 2), (&[&config], 2)] {
        let process = started(&how, arguments);
        send("-TERM", &process);
        let log = ended(process).1;
        assert_eq!(
            log.matches("listening listener=").count(),
            listeners,
            "{log}"
        );
        assert_eq!(
            log.contains("advertised=localhost:29092"),
            listeners == 2,
            "{log}"
        );
    }
}

#[test]
fn a_rejected_topic_creation_is_logged() {
    let mut process = started("exec", &[]);
    let mut log = BufReader::new(process.stderr.take().expect("a pipe"))
        .lines()
        .map_while(Result::ok);
    let address = log.find_map(|line| Some(line.split_once(" advertised=")?.1.to_owned()));
    let mut stream = TcpStream::connect(address.expect("a listener")).expect("a connection");
    // CreateTopics v2 of the topic "wide", with one partition and three replicas.
    let request = b"\0\x13\0\x02\0\0\0\0\xff\xff\0\0\0\x01\0\x04wide\0\0\0\x01\0\x03\0\0\0\0\0\0\0\0\0\0\0\0\0";
    stream
        .write_all(&[&(request.len() as u32).to_be_bytes(), &request[..]].concat())
        .expect("a socket");
    stream.read_exact(&mut [0; 4]).expect("a response");
    send("-TERM", &process);
    let log: Vec<_> = log.collect();
    process.wait().expect("its state");
    assert!(
        log.iter().any(|it| it.contains("WARN")
            && it.contains("wide")
            && it.contains("eplication factor")),
        "{log:#?}"
    );
}

#[test]
fn cve_2026_33558_no_password_reaches_the_log_or_the_settings_list() {
    let arguments = [
        "--log=trace",
        "--set=listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "--set=sasl.enabled.mechanisms=PLAIN",
        "--set=listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_charlie=\"-hunter2-0123456789-0123456789-0123456789-0123456789\";",
        "--add-scram=SCRAM-SHA-256=[name=admin,password=hunter2]",
    ];
    let listed = serve(&[&arguments[..], &["--settings"]].concat()).stdout;
    let mut printed = String::from_utf8(listed).expect("text");
    assert!(
        printed.contains(".plain.sasl.jaas.config=[hidden]"),
        "{printed}"
    );
    let mut process = started("exec", &arguments);
    let mut log = BufReader::new(process.stderr.take().expect("a pipe"))
        .lines()
        .map_while(Result::ok);
    let address = log.find_map(|line| {
        printed.push_str(&line);
        Some(
            line.split_once(" address=")?
                .1
                .split_once(' ')?
                .0
                .to_owned(),
        )
    });
    let address = address.expect("a listener");
    // Read as a request header, this message has the password as its client ID.
    let right = &b"\0charlie\0-hunter2-0123456789-0123456789-0123456789-0123456789"[..];
    let sized = |bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    for message in [right, b"\0charlie\0hunter2", b"\0hunter2\0charlie"] {
        let request = [b"\0\x24\0\0\0\0\0\0\xff\xff", &sized(message)[..]].concat();
        for (version, frame) in [(0, message), (1, message), (1, &request)] {
            let handshake = [&[0, 17, 0, version][..], b"\0\0\0\0\xff\xff\0\x05PLAIN"].concat();
            let mut stream = TcpStream::connect(&address).expect("a connection");
            // The empty frame makes the broker close an authenticated connection too.
            let frames = [&handshake[..], frame, b""].map(sized).concat();
            stream.write_all(&frames).expect("a socket");
            let _ = stream.read_to_end(&mut Vec::new());
        }
    }
    send("-TERM", &process);
    printed.extend(log);
    process.wait().expect("its state");
    assert_eq!(
        printed.matches("principal=\"User:charlie\"").count(),
        2,
        "{printed}"
    );
    assert!(
        printed.contains("PLAIN: wrong password") && !printed.contains("hunter2"),
        "{printed}"
    );
}
