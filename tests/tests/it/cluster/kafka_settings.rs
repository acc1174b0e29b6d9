//! Nodes that are configured as Kafka's are, without `cluster init`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use fencepost_conformance::suite::wire::Connection;
use fencepost_tests::cluster::{TIMEOUT, eventually};
use fencepost_tests::port::free_address;
use fencepost_tests::program::program;
use kafka_protocol::messages::MetadataRequest;
use tempfile::{NamedTempFile, TempDir};

use crate::cluster::support::{SLOW_ELECTIONS, TOPIC, begin, call, expect};

const CLUSTER_ID: &str = "4L6g3nShT-eMCtK--X86sw";

type Settings = Vec<(&'static str, String)>;

/// The settings of three combined nodes, as in Apache Kafka's compose example, and their client addresses.
fn three_nodes() -> ([Settings; 3], [SocketAddr; 3]) {
    let [clients, peers] = [(); 2].map(|()| [(); 3].map(|()| free_address()));
    let voters = format!("1@{},2@{},3@{}", peers[0], peers[1], peers[2]);
    let settings = [0, 1, 2].map(|index| {
        vec![
            ("node.id", (index + 1).to_string()),
            ("process.roles", "broker,controller".to_owned()),
            ("controller.listener.names", "QUORUM".to_owned()),
            (
                "listener.security.protocol.map",
                "QUORUM:PLAINTEXT,PLAINTEXT:PLAINTEXT".to_owned(),
            ),
            ("controller.quorum.voters", voters.clone()),
            (
                "listeners",
                format!("PLAINTEXT://{},QUORUM://{}", clients[index], peers[index]),
            ),
        ]
    });
    (settings, clients)
}

#[derive(Clone, Copy)]
enum Source {
    Environment,
    File,
}

struct Node {
    process: Child,
    log: NamedTempFile,
}

impl Node {
    /// Returns the log if the node exits instead of becoming ready.
    fn start(settings: &Settings, source: Source, directory: &Path) -> Result<Self, String> {
        let (log, file) = (NamedTempFile::new().unwrap(), NamedTempFile::new().unwrap());
        let mut command = Command::new(program());
        command
            .args(["serve", "--orders", "--set", SLOW_ELECTIONS, "--data-dir"])
            .arg(directory);
        match source {
            Source::Environment => {
                let variable =
                    |key: &str| format!("KAFKA_{}", key.to_uppercase().replace('.', "_"));
                command.arg("--kafka-env").env("CLUSTER_ID", CLUSTER_ID);
                command.envs(settings.iter().map(|(key, value)| (variable(key), value)));
            }
            Source::File => {
                let lines: Vec<_> = settings
                    .iter()
                    .map(|(key, value)| format!("{key}={value}"))
                    .collect();
                fs::write(&file, lines.join("\n")).unwrap();
                command.arg("--config").arg(file.path());
            }
        }
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log.reopen().unwrap());
        let mut node = Self {
            process: command.spawn().unwrap(),
            log,
        };
        match BufReader::new(node.process.stdout.as_mut().unwrap())
            .lines()
            .next()
        {
            Some(_) => Ok(node),
            None => Err(node.log()),
        }
    }

    fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn three_voters_on_empty_directories_form_one_cluster() {
    for (source, cluster_id) in [
        (Source::Environment, CLUSTER_ID),
        (Source::File, "fencepost"),
    ] {
        let (mut settings, clients) = three_nodes();
        for settings in &mut settings {
            settings.push(("offsets.topic.replication.factor", "3".to_owned()));
            settings.push(("transaction.state.log.min.isr", "2".to_owned()));
        }
        let directories = [(); 3].map(|()| TempDir::new().unwrap());
        // An interrupted initialisation must not leave a single broker's directory.
        fs::write(directories[0].path().join("member.tmp"), "").unwrap();
        fs::write(
            directories[0].path().join("format"),
            "fencepost data 3\nsalt 0000000000000001\n",
        )
        .unwrap();
        for is_first_start in [true, false] {
            let nodes = [0, 1, 2]
                .map(|it| Node::start(&settings[it], source, directories[it].path()).unwrap());
            if is_first_start {
                let mut addresses = clients.iter().cycle();
                eventually(|| begin(*addresses.next().unwrap(), "value"))
                    .commit()
                    .unwrap();
            }
            for address in clients {
                eventually(|| {
                    let request = MetadataRequest::default().with_topics(None);
                    let metadata = call(&mut Connection::open(address, TIMEOUT)?, 12, &request)?;
                    expect(metadata.cluster_id.as_deref(), Some(cluster_id))?;
                    expect(metadata.brokers.len(), 3)?;
                    let mut names = metadata.topics.iter().flat_map(|it| &it.name);
                    expect(names.any(|it| it.as_str() == TOPIC), true)
                });
            }
            assert!(!nodes[0].log().contains("NOT PART OF A CLUSTER"));
        }
    }
}

#[test]
fn a_single_brokers_directory_opens_with_a_warning() {
    let ([settings, ..], [address, ..]) = three_nodes();
    let directory = TempDir::new().unwrap();
    let mut alone = settings.clone();
    alone.retain(|(key, _)| *key != "controller.quorum.voters");
    let node = Node::start(&alone, Source::File, directory.path()).unwrap();
    eventually(|| begin(address, "value")).commit().unwrap();
    assert!(!node.log().contains("NOT PART OF A CLUSTER"));
    drop(node);

    let node = Node::start(&settings, Source::File, directory.path()).unwrap();
    assert!(
        node.log().contains("NOT PART OF A CLUSTER"),
        "{}",
        node.log()
    );
    let topics = Connection::open(address, TIMEOUT)
        .unwrap()
        .list_topics()
        .unwrap();
    assert!(topics.contains(&TOPIC.to_owned()));
}

#[test]
fn settings_that_cannot_form_a_cluster_start_no_broker() {
    for (changes, cause) in [
        (
            &[("node.id", "4")][..],
            "node 4 is not in controller.quorum.voters",
        ),
        (&[("node.id", "")], "node.id must be"),
        (
            &[("controller.quorum.voters", "1@localhost:1,localhost:2")],
            "is not ID@HOST:PORT",
        ),
        (
            &[
                ("controller.quorum.voters", ""),
                (
                    "controller.quorum.bootstrap.servers",
                    "localhost:1,localhost:2",
                ),
            ],
            "but not their IDs",
        ),
        (
            &[
                ("listeners", "PLAINTEXT://127.0.0.1:0,QUORUM://:0"),
                (
                    "authorizer.class.name",
                    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ),
            ],
            "need mutual TLS",
        ),
    ] {
        let ([mut settings, ..], _) = three_nodes();
        settings.extend(
            changes
                .iter()
                .map(|(key, value)| (*key, (*value).to_owned())),
        );
        let directory = TempDir::new().unwrap();
        let log = Node::start(&settings, Source::File, directory.path())
            .err()
            .expect(cause);
        assert!(log.contains(cause), "{log}");
    }
}

#[test]
fn settings_that_disagree_with_the_directory_are_reported() {
    let ([settings, ..], _) = three_nodes();
    let directory = TempDir::new().unwrap();
    let log = |settings: &Settings, source| {
        Node::start(settings, source, directory.path())
            .unwrap()
            .log()
    };
    let changed = |node: &str| {
        let mut settings = settings.clone();
        let voters = settings
            .iter_mut()
            .find(|it| it.0 == "controller.quorum.voters");
        let voters = &mut voters.unwrap().1;
        *voters = voters.replace(&format!("{node}@127.0.0.1"), &format!("{node}@localhost"));
        settings
    };
    let logs = [
        log(&settings, Source::File),
        log(&settings, Source::File),
        log(&changed("1"), Source::File),
        log(&changed("2"), Source::File),
        log(&settings, Source::Environment),
    ];
    for (warning, only_in) in [
        ("To move it", 2),
        ("has changed since", 3),
        ("CLUSTER_ID is", 4),
    ] {
        for (index, log) in logs.iter().enumerate() {
            assert_eq!(log.contains(warning), index == only_in, "{warning}: {log}");
        }
    }
}
