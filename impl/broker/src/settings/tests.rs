use super::*;

#[test]
fn an_unknown_key_is_named_with_its_line_and_the_nearest_one() {
    let file = b"# mine\nnum.partitions=3\n\nnum.partition=4\n";
    let mut settings = Settings::default();
    let error = settings.read_properties(file, "server.properties");
    let error = error.expect_err("there is no such key").to_string();
    assert_eq!(
        error,
        "server.properties, line 4: no setting `num.partition`; did you mean `num.partitions` or `max.partitions` or `num.io.threads`?"
    );
    assert_eq!(settings.default_partitions, 3);
    let upper_case = settings.set_pair("NUM.PARTITIONS=4", "--set");
    let error = upper_case.expect_err("keys are case-sensitive").to_string();
    assert!(
        error.contains("did you mean `num.partitions` or"),
        "{error}"
    );
}

#[test]
fn an_invalid_value_is_reported_with_the_valid_range() {
    let error = Settings::default().set_pair("num.partitions=many", "--set");
    let error = error.expect_err("no number").to_string();
    assert_eq!(
        error,
        "--set: `num.partitions` cannot be `many`: expected a number from 1 to 10000"
    );
}

#[test]
fn only_prefixed_environment_variables_are_settings() {
    let mut settings = Settings::default();
    let own = ("FENCEPOST_BROKER_NUM_PARTITIONS".into(), "7".into());
    let other = ("FENCEPOST_REQUIRE_ALL".into(), "1".into());
    let taken = settings.read_environment([own, other].into_iter());
    assert_eq!((taken, settings.default_partitions), (Ok(()), 7));
}

#[test]
fn metrics_bind_to_loopback_by_default() {
    let mut settings = Settings::default();
    for (text, expected) in [
        ("9464", "127.0.0.1:9464"),
        (":9464", "127.0.0.1:9464"),
        ("0.0.0.0:9464", "0.0.0.0:9464"),
        ("[::1]:0", "[::1]:0"),
    ] {
        assert_eq!(settings.set("metrics.listener", text, "--metrics"), Ok(()));
        assert_eq!(settings.metrics, expected.parse().ok());
    }
    assert_eq!(settings.set("metrics.listener", "", "a file"), Ok(()));
    assert_eq!(settings.metrics, None);
    assert!(
        settings
            .set("metrics.listener", "host", "--metrics")
            .is_err()
    );
}

#[test]
fn every_key_reads_what_it_prints() {
    let settings = Settings::default();
    for key in KEYS {
        let mut read = Settings::default();
        let value = (key.get)(&settings);
        if !value.is_empty() {
            assert!(
                (key.set)(&mut read, &value).is_some(),
                "{}={value}",
                key.name
            );
            assert_eq!((key.get)(&read), value, "{}", key.name);
        }
    }
}

fn errors(file: &str) -> Vec<String> {
    let found = Settings::default().take_properties(file.as_bytes(), "f");
    found.iter().map(ToString::to_string).collect()
}

/// The `server.properties` that comes with Apache Kafka 4, without its comments.
const KAFKA_SAMPLE: &str = "\
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kraft-combined-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
";

#[test]
fn the_file_that_starts_kafka_starts_this_broker() {
    let mut settings = Settings::default();
    assert_eq!(settings.take_properties(KAFKA_SAMPLE.as_bytes(), "f"), []);
    assert_eq!(settings.listen, "0.0.0.0:9092".parse().unwrap());
    assert_eq!(settings.advertised, Some(("localhost".to_owned(), 9092)));
    assert_eq!(settings.threads, 3);
    let directory = settings.data_dir.as_deref();
    assert_eq!(directory, Some("/tmp/kraft-combined-logs".as_ref()));
    let expected = [
        "controller.quorum.bootstrap.servers",
        "inter.broker.listener.name",
        "node.id",
        "num.io.threads",
        "num.recovery.threads.per.data.dir",
        "offsets.topic.replication.factor",
        "process.roles",
        "share.coordinator.state.topic.min.isr",
        "share.coordinator.state.topic.replication.factor",
        "transaction.state.log.min.isr",
        "transaction.state.log.replication.factor",
    ];
    assert!(settings.passed_over().eq(expected));
}

#[test]
fn all_errors_are_reported_with_their_lines() {
    let file = "num.partitions=x\nlog.dirs=/a\nnum.io.thread=8\nlisteners=SSL://a\ndefault.replication.factor=3\n";
    let expected = [
        "f, line 1: `num.partitions` cannot be `x`: expected a number from 1 to 10000",
        "f, line 3: no setting `num.io.thread`; did you mean `num.io.threads` or `num.network.threads` or `num.partitions`?",
        "f, line 4: `listeners` cannot be `SSL://a`: a has no port",
        "f, line 5: `default.replication.factor` cannot be `3`: there is one broker, so a partition has one replica. A test can set accept.any.replication.factor=true",
    ];
    assert_eq!(errors(file), expected);
}

#[test]
fn unsupported_guarantees_are_rejected() {
    for pair in [
        "authorizer.class.name=com.example.Authorizer",
        "config.providers=env",
        "process.roles=controller",
        "remote.log.storage.system.enable=true",
        "transaction.state.log.replication.factor=3",
    ] {
        let error = Settings::default().set_pair(pair, "f");
        let error = error.expect_err(pair).to_string();
        let (key, value) = pair.split_once('=').unwrap();
        let begins = format!("f: `{key}` cannot be `{value}`: ");
        assert!(error.starts_with(&begins), "{error}");
    }
}

#[test]
fn a_test_may_keep_the_replication_factors_of_an_old_cluster() {
    let file = "port=9092\nquota.producer.default=1\ndefault.replication.factor=2\naccept.any.replication.factor=true\n";
    assert_eq!(errors(file), [""; 0]);
    assert_eq!(errors(&file.replace("=2", "=0")).len(), 1);
    assert_eq!(errors(&file.replace("true", "false")).len(), 1);
}

#[test]
fn each_setting_is_defined_once() {
    for key in KEYS {
        assert!(
            unsupported::names().all(|it| it != key.name),
            "{}",
            key.name
        );
        let before = KEYS.iter().filter(|it| it.name == key.name).count();
        assert_eq!(before, 1, "{}", key.name);
    }
}

#[test]
fn the_order_of_lines_does_not_matter() {
    let file = "advertised.listeners=OUT://a:1,RAFT://b:2\nlisteners=RAFT://:2,OUT://127.0.0.1:1\n\
        controller.listener.names=RAFT\nlistener.security.protocol.map=RAFT:SSL,OUT:PLAINTEXT\n\
        log.dirs=/first\nlog.dir=/second\n";
    let mut settings = Settings::default();
    assert_eq!(settings.take_properties(file.as_bytes(), "f"), []);
    assert_eq!(settings.listen, "127.0.0.1:1".parse().unwrap());
    assert_eq!(settings.advertised, Some(("a".to_owned(), 1)));
    assert_eq!(settings.data_dir.as_deref(), Some("/first".as_ref()));
}

#[test]
fn only_the_last_value_of_a_key_is_validated() {
    let file = b"# comment\rnum.partitions=x\rnum.partitions=4\rqueued.max.request.bytes=-1";
    let mut settings = Settings::default();
    assert_eq!(settings.take_properties(file, "f"), []);
    assert_eq!(settings.default_partitions, 4);
    assert_eq!(settings.max_queued_bytes, 256 << 20);
}

#[test]
fn a_malformed_escape_is_an_error_unless_the_setting_is_ignored() {
    assert_eq!(
        errors("ssl.keystore.location=C:\\users\nlog.dirs=C:\\users"),
        [r"f, line 2: `log.dirs` has a malformed \uXXXX escape; write a backslash as \\"]
    );
}

#[test]
fn every_invalid_value_is_an_error() {
    let error = Settings::default()
        .set_pair("log.cleaner.backoff.ms=1s", "f")
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "f: `log.cleaner.backoff.ms` cannot be `1s`: expected a number of at least 0"
    );
}

#[test]
fn the_links_of_a_kubernetes_service_are_not_settings() {
    for (name, errors) in [
        ("SERVICE_HOST", 0),
        ("PORT", 0),
        ("PORT_9092_TCP_ADDR", 0),
        ("SERVICE_PORT", 0),
        ("NUM_PARTITION", 1),
    ] {
        let variables = [(format!("FENCEPOST_BROKER_{name}"), "1".to_owned())];
        assert_eq!(
            Settings::default()
                .take_environment(variables.into_iter())
                .len(),
            errors,
            "{name}"
        );
    }
}
