//! Kafka's own `kafka-acls.sh` and `kafka-configs.sh` manage a broker, as in docs/guides/secure-a-cluster.md.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Stdio};

use fencepost_tests::cpu;
use fencepost_tests::setup::{install, java, skip};

use crate::support::{command, stderr};

const ACLS: &str = "org.apache.kafka.tools.AclCommand";
const CONFIGS: &str = "org.apache.kafka.tools.ConfigCommand";
const PRODUCER: &str = "org.apache.kafka.tools.ProducerPerformance";
const SETTINGS: &str = "\
    log.dirs=data
    listeners=SASL_PLAINTEXT://127.0.0.1:0
    sasl.enabled.mechanisms=SCRAM-SHA-256
    sasl.scram.initial.credentials=SCRAM-SHA-256=[name=admin,password=admin-secret]
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users=User:admin";

/// Killed when it is dropped.
struct Broker<'a> {
    directory: &'a Path,
    process: Child,
    address: String,
}

impl<'a> Broker<'a> {
    fn start(directory: &'a Path) -> Self {
        fs::write(directory.join("server.properties"), SETTINGS).unwrap();
        let log = File::options()
            .create(true)
            .append(true)
            .open(directory.join("log"))
            .unwrap();
        let mut serve = command(&["serve", "--config", "server.properties"]);
        let mut process = serve
            .current_dir(directory)
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .unwrap();
        let mut line = String::new();
        BufReader::new(process.stdout.as_mut().unwrap())
            .read_line(&mut line)
            .unwrap();
        let broker = Self {
            directory,
            process,
            address: line.trim().replace("ready ", ""),
        };
        assert!(line.starts_with("ready "), "{}", broker.log());
        broker
    }

    fn log(&self) -> String {
        fs::read_to_string(self.directory.join("log")).unwrap()
    }

    /// Runs a tool, which must succeed or fail as `expected` does, and print its text.
    #[track_caller]
    fn run(&self, user: &str, tool: &str, arguments: &str, expected: Result<&str, &str>) {
        let config = self.directory.join("client.properties");
        let properties = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=\
             org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{user}\" password=\"{user}-secret\";"
        );
        fs::write(&config, properties).unwrap();
        let mut tool = java("kafka-tools", tool);
        tool.args(["--bootstrap-server", &self.address, "--command-config"])
            .arg(config);
        let output = tool.args(arguments.split(' ')).output().unwrap();
        let printed = stderr(&output) + &String::from_utf8_lossy(&output.stdout);
        let (Ok(text) | Err(text)) = expected;
        assert!(
            output.status.success() == expected.is_ok() && printed.contains(text),
            "{arguments}: {}\n{printed}",
            output.status
        );
    }
}

impl Drop for Broker<'_> {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
#[rustfmt::skip]
#[ignore = "long"]
fn kafkas_tools_manage_users_acls_and_configs_across_a_crash() {
    let _cores = cpu::reserve(1);
    if let Err(missing) = install("kafka-tools") {
        return skip("Kafka's tools", &missing.0);
    }
    let commit = "--topic orders --transactional-id orders-1 --num-records 3 --record-size 1 --throughput -1";
    let directory = tempfile::tempdir().unwrap();
    let it = Broker::start(directory.path());
    it.run("admin", CONFIGS, "--alter --user alice --add-config SCRAM-SHA-256=[password=alice-secret]", Ok("Completed"));
    it.run("admin", ACLS, "--add --allow-principal User:alice --producer --resource-pattern-type prefixed --topic orders --transactional-id orders-", Ok("Adding"));
    it.run("admin", CONFIGS, "--alter --broker-defaults --add-config log.retention.ms=86400000", Ok("Completed"));
    it.run("admin", CONFIGS, "--alter --group billing --add-config consumer.session.timeout.ms=60000", Ok("Completed"));
    drop(it);

    let it = Broker::start(directory.path());
    it.run("admin", CONFIGS, "--describe --entity-type users", Ok("'alice' are SCRAM-SHA-256=iterations=4096"));
    it.run("admin", CONFIGS, "--describe --broker-defaults", Ok("log.retention.ms=86400000"));
    it.run("admin", CONFIGS, "--describe --group billing", Ok("consumer.session.timeout.ms=60000"));
    it.run("admin", ACLS, "--list --topic orders-eu --resource-pattern-type match", Ok("principal=User:alice, host=*, operation=WRITE"));
    it.run("alice", PRODUCER, commit, Ok("3 records sent"));
    it.run("admin", ACLS, "--remove --force --transactional-id orders- --resource-pattern-type prefixed", Ok(""));
    it.run("alice", PRODUCER, commit, Err("TransactionalIdAuthorizationException"));
    it.run("admin", CONFIGS, "--alter --user alice --delete-config SCRAM-SHA-256", Ok("Completed"));
    it.run("alice", ACLS, "--list", Err("SaslAuthenticationException"));

    let log = it.log();
    let denial = r#"operation denied principal="User:alice" host=127.0.0.1 request=FindCoordinator operation=Describe resource=TransactionalId name="orders-1""#;
    assert!(log.contains(denial) && log.contains(r#"ACL deleted by="User:admin""#) && !log.contains("-secret"), "{log}");
}
