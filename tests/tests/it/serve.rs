//! `fencepost serve` and `fencepost txn`, as an operator uses them.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use fencepost_conformance::suite::wire::{
    Batch, Connection, CoordinatorKey, ErrorCode, InitProducerId, TopicPartition, TopicSpec,
    TransactionResult,
};
use fencepost_harness::process::{LogForwarder, read_ready};
use fencepost_tests::serve::{Serve, restartable};
use kafka_protocol::messages::DescribeLogDirsRequest;
use serde_json::Value;

use crate::support::{code, command, fencepost, program, root};
use crate::txn::fixture::Fixture;

fn json(arguments: &[&str]) -> Value {
    let output = fencepost(arguments);
    let printed = String::from_utf8_lossy(&output.stderr).into_owned();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{arguments:?}: {printed}"))
}

/// The operator lists an open transaction and aborts it, and the abort survives `kill -9`.
#[test]
fn txn_abort_aborts_an_open_transaction_durably() {
    let mut serve = restartable(&[]);
    let bootstrap = serve.address().to_string();
    let mut client = Connection::open(serve.address(), Duration::from_secs(10)).expect("a port");
    let topic = TopicSpec {
        name: "orders".to_owned(),
        replicas: vec![1, 1],
        configs: Vec::new(),
    };
    let created = client.create_topic(&topic).expect("a response");
    assert_eq!(created, ErrorCode::NONE);
    let given = client
        .init_producer_id(5, InitProducerId::plain("shop"))
        .expect("a response");
    let at = TopicPartition::new("orders", 1);
    let added = client
        .add_partitions_to_txn(3, "shop", given.producer, std::slice::from_ref(&at))
        .expect("a response");
    assert_eq!(added, [(at, ErrorCode::NONE)]);

    let listed = json(&["txn", "list", "--bootstrap", &bootstrap, "--json"]);
    assert_eq!(listed["transactions"][0]["state"], "Ongoing");
    let described = json(&[
        "txn",
        "describe",
        "shop",
        "--bootstrap",
        &bootstrap,
        "--json",
    ]);
    assert_eq!(described["partitions"], serde_json::json!(["orders-1"]));
    let aborted = json(&["txn", "abort", "shop", "--bootstrap", &bootstrap, "--json"]);
    let epoch = aborted["producer_epoch"].as_i64().expect("a number");
    assert!(epoch > i64::from(given.producer.epoch));

    serve.kill().expect("the broker is running");
    serve.restart().expect("the broker restarts");
    let described = json(&[
        "txn",
        "describe",
        "shop",
        "--bootstrap",
        &bootstrap,
        "--json",
    ]);
    assert_eq!(described["producer_epoch"], epoch);
    assert_eq!(described["state"], "Empty");
    let unknown = fencepost(&["txn", "abort", "nobody", "--bootstrap", &bootstrap]);
    assert_eq!(code(&unknown), 2);
}

/// A broker with a single-partition topic and partition verification disabled.
fn lenient() -> (Serve, Connection, TopicPartition) {
    let lenient = [
        "--transaction-version=1",
        "--set=transaction.partition.verification.enable=false",
    ];
    let serve = Serve::start(program(), &lenient).expect("the broker starts");
    let mut client = Connection::open(serve.address(), Duration::from_secs(10)).expect("a port");
    let created = client.create_topic(&TopicSpec::one_partition("orders"));
    assert_eq!(created.expect("a response"), ErrorCode::NONE);
    (serve, client, TopicPartition::new("orders", 0))
}

/// Two producers write to one partition, one of them without AddPartitionsToTxn, as older brokers allow. Only that transaction
/// hangs, and only it is aborted.
#[test]
fn txn_hanging_finds_and_aborts_only_the_hanging_transaction() {
    let (serve, mut client, at) = lenient();
    let bootstrap = serve.address().to_string();
    let mut write = |id: &str, is_registered: bool| {
        let given = client.init_producer_id(4, InitProducerId::plain(id));
        let producer = given.expect("a response").producer;
        if is_registered {
            let added = client.add_partitions_to_txn(3, id, producer, std::slice::from_ref(&at));
            assert_eq!(added.expect("a response"), [(at.clone(), ErrorCode::NONE)]);
        }
        let batch = Batch::transactional(producer, 0, id);
        let written = client.produce(9, Some(id), &at, &batch);
        assert_eq!(written.expect("a response").error, ErrorCode::NONE);
    };
    write("ghost", false);
    write("shop", true);

    let hanging = ["txn", "hanging", "--bootstrap", &bootstrap];
    let found = fencepost(&hanging);
    let description = String::from_utf8_lossy(&found.stdout).into_owned();
    assert!(
        description.starts_with("orders-0 from offset 0: "),
        "{description}"
    );
    assert!(description.contains("ghost is Empty"), "{description}");
    assert_eq!(
        (description.lines().count(), code(&found)),
        (2, 1),
        "{description}"
    );

    let aborted = json(&[&hanging[..], &["--abort", "--json"]].concat());
    assert_eq!(aborted["hanging"][0]["transactional_id"], "ghost");
    assert_eq!(code(&fencepost(&hanging)), 0);
    let listed = json(&["txn", "list", "--bootstrap", &bootstrap, "--json"]);
    let first = &listed["transactions"][0];
    assert_eq!(
        first["transactional_id"], "shop",
        "the open one comes first"
    );
    assert_eq!(first["partitions"], serde_json::json!(["orders-0"]));
    assert!(first["open_for_ms"].is_i64());
}

/// A producer wrote without AddPartitionsToTxn, so only the marker of its next transaction ends that one.
#[test]
fn txn_audit_finds_a_transaction_without_a_marker() {
    let (serve, mut client, at) = lenient();
    let bootstrap = serve.address().to_string();
    let mut write = |is_registered: bool| {
        let given = client.init_producer_id(4, InitProducerId::plain("shop"));
        let producer = given.expect("a response").producer;
        if is_registered {
            let added =
                client.add_partitions_to_txn(3, "shop", producer, std::slice::from_ref(&at));
            assert_eq!(added.expect("a response"), [(at.clone(), ErrorCode::NONE)]);
        }
        let batch = Batch::transactional(producer, 0, "v");
        let written = client.produce(9, Some("shop"), &at, &batch);
        assert_eq!(written.expect("a response").error, ErrorCode::NONE);
        producer
    };
    let audit = ["txn", "audit", "orders", "--bootstrap", &bootstrap];
    write(false);
    assert_eq!(code(&fencepost(&audit)), 0, "it may still get its marker");
    let producer = write(true);
    let ended = client.end_txn(3, "shop", producer, TransactionResult::Commit);
    assert_eq!(ended.expect("a response").error, ErrorCode::NONE);

    let found = fencepost(&audit);
    let description = String::from_utf8_lossy(&found.stdout).into_owned();
    let first = "orders-0, offset 0: a transaction without a marker; the next marker, at offset 2, is COMMIT";
    assert!(description.starts_with(first), "{description}");
    assert_eq!(
        (description.lines().count(), code(&found)),
        (3, 1),
        "{description}"
    );
    // These records have timestamp 0, and only their marker is recent.
    for last in ["1h", "1000000h"] {
        let since = fencepost(&[&audit[..], &["--last", last]].concat());
        assert_eq!(code(&since), 1, "{last}");
    }

    // The same log as a file.
    let folder = tempfile::tempdir().expect("a folder");
    let partition = folder.path().join("orders-0");
    let (_, log) = client.fetch_log(&at, 0, 1_000_000).expect("a response");
    fs::create_dir(&partition).expect("the directory is writable");
    fs::write(partition.join("00000000000000000000.log"), log).expect("the directory is writable");
    let files = partition.to_str().expect("text");
    let from_files = json(&["txn", "audit", "--files", files, "--json"]);
    assert_eq!(from_files, json(&[&audit[..], &["--json"]].concat()));
    assert_eq!(from_files["findings"][0]["decided_by"]["commits"], true);
}

#[test]
fn an_unusable_data_directory_or_setting_is_rejected() {
    let serve = Serve::start(program(), &[]).expect("the broker starts");
    let data = serve.data().to_string_lossy().into_owned();
    let settings = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(settings.path(), "num.partitions=2\nnum.partitons=3\n").expect("a file");
    let file = settings.path().to_string_lossy().into_owned();
    let not_a_directory = format!("{file}: not a directory");
    let any = ["--listen", "127.0.0.1:0"];
    for (arguments, expected) in [
        (vec!["--data-dir", &data], "is locked"),
        (vec!["--data-dir", &file], &not_a_directory),
        (
            vec!["--config", &file],
            "line 2: no setting `num.partitons`; did you mean `num.partitions` or",
        ),
        (
            vec!["--set", "fsync=often"],
            "`fsync` cannot be `often`: expected group or never",
        ),
    ] {
        let output = fencepost(&[&["serve"], &any[..], &arguments].concat());
        let printed = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(code(&output), 2, "{printed}");
        assert!(printed.contains(expected), "{printed}");
    }
}

#[test]
fn the_systemd_unit_retries_a_start_that_fails_on_a_port_in_use() {
    let occupant = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = occupant.local_addr().expect("an address").to_string();
    let exit = code(&fencepost(&["serve", "--temporary", "--listen", &address]));
    let unit = fs::read_to_string(root().join("packaging/fencepost.service")).expect("the unit");
    let values = |key| unit.lines().filter_map(move |line| line.strip_prefix(key));
    assert!(exit != 0 && values("Restart=").eq(["on-failure"]));
    let mut prevented = values("RestartPreventExitStatus=").flat_map(str::split_whitespace);
    assert!(prevented.all(|status| status != exit.to_string()));
}

#[test]
fn describe_log_dirs_reports_a_relative_data_directory_as_absolute() {
    let parent = tempfile::tempdir().expect("a directory");
    let arguments = [
        "serve",
        "--listen=127.0.0.1:0",
        "--data-dir=data",
        "--orders",
    ];
    let mut serve = command(&arguments);
    serve.current_dir(&parent).stdin(Stdio::piped());
    let mut broker = serve
        .stdout(Stdio::piped())
        .spawn()
        .expect("the broker starts");
    let mut stdout = BufReader::new(broker.stdout.take().expect("a pipe"));
    let address = read_ready(&mut stdout).expect("the broker is ready");
    let client = Fixture(address.parse().expect("an address"));
    let results = client.send(4, &DescribeLogDirsRequest::default()).results;
    let expected = parent.path().canonicalize().expect("a path").join("data");
    assert_eq!(Some(results[0].log_dir.as_str()), expected.to_str());
    // This closes stdin, which stops the broker.
    broker.wait().expect("the broker stops");
}

/// The listener accepts connections, and never responds.
#[test]
fn cluster_and_txn_commands_honour_their_timeout() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");
    let commands = "cluster status,cluster status --wait 1s,cluster add 2@127.0.0.1:1,cluster remove 2,cluster transfer-leader,\
        cluster balance,txn list,txn describe a,txn abort a,txn hanging,txn audit a";
    std::thread::scope(|scope| {
        for command in commands.split(',') {
            scope.spawn(move || {
                let line = format!("{command} --timeout 1s --bootstrap {address}");
                let began = Instant::now();
                let output = fencepost(&Vec::from_iter(line.split(' ')));
                assert!(matches!(code(&output), 1 | 3), "{command}: {output:?}");
                // Below the default timeout of one request, with a margin for a loaded machine.
                assert!(began.elapsed() < Duration::from_secs(8), "{command}");
            });
        }
    });
}

/// A client test in any language can move the coordinator in the middle of a transaction.
#[test]
fn an_order_on_stdin_moves_the_coordinator() {
    let mut serve = Serve::start(program(), &["--orders"]).expect("the broker starts");
    let mut client = Connection::open(serve.address(), Duration::from_secs(10)).expect("a port");
    let shop = InitProducerId::plain("shop");
    let given = client.init_producer_id(4, shop).expect("a response");
    let found = |client: &mut Connection| {
        let key = CoordinatorKey::Transaction("shop");
        client.find_coordinator(key).expect("a response").error.0
    };
    assert_eq!(found(&mut client), 0);
    serve.order("coordinator away").expect("an order");
    assert_eq!(found(&mut client), 15);
    let refused = client.init_producer_id(4, shop).expect("a response");
    assert_eq!(refused.error.0, 16);
    let unknown = serve.order("coordinator aside").expect_err("no such order");
    assert!(
        unknown.to_string().contains("coordinator away|back"),
        "{unknown}"
    );
    serve.order("coordinator back").expect("an order");
    assert_eq!(found(&mut client), 0);
    let again = client.init_producer_id(4, shop).expect("a response");
    assert_eq!(again.producer.id, given.producer.id);
    assert_eq!(again.producer.epoch, given.producer.epoch + 1);
}

#[test]
fn serve_with_orders_exits_when_stdin_closes() {
    let data = tempfile::tempdir().expect("a directory");
    let mut broker = Command::new(program())
        .args(["serve", "--orders", "--listen", "127.0.0.1:0", "--data-dir"])
        .arg(data.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the broker starts");
    let _log = LogForwarder::start(broker.stderr.take().expect("a pipe"));
    let mut line = String::new();
    let output = broker.stdout.take().expect("a pipe");
    let mut output = BufReader::new(output);
    output.read_line(&mut line).expect("a line");
    assert!(line.starts_with("ready "), "{line}");
    assert!(broker.try_wait().expect("the child's status").is_none());
    drop(broker.stdin.take());
    let began = Instant::now();
    while broker.try_wait().expect("the child's status").is_none() {
        if began.elapsed() > Duration::from_secs(60) {
            broker.kill().expect("the broker is running");
            panic!("the broker did not exit");
        }
        sleep(Duration::from_millis(10));
    }
    assert!(broker.wait().expect("the child's status").success());
}

#[test]
fn retention_follows_the_clock_offset() {
    // The broker's clock reads an hour after 1970, and the records have timestamp 0.
    let now = std::time::UNIX_EPOCH.elapsed().expect("a clock after 1970");
    let offset = format!("--set=clock.offset.ms=-{}", now.as_millis() - 3_600_000);
    let arguments = [
        offset.as_str(),
        "--set=log.retention.check.interval.ms=1",
        "--set=log.cleaner.backoff.ms=1",
    ];
    let serve = Serve::start(program(), &arguments).expect("the broker starts");
    let mut client = Connection::open(serve.address(), Duration::from_secs(60)).expect("a port");
    let [fresh, expired] = [("fresh", "86400000"), ("expired", "1000")].map(|(name, retention)| {
        let mut topic = TopicSpec::one_partition(name);
        topic.configs = vec![("retention.ms".into(), retention.into())];
        assert_eq!(
            client.create_topic(&topic).expect("a response"),
            ErrorCode::NONE
        );
        let mut batch =
            Batch::transactional(fencepost_conformance::suite::wire::Producer::NONE, -1, "a");
        batch.transactional = false;
        let at = TopicPartition::new(name, 0);
        assert_eq!(
            client
                .produce(12, None, &at, &batch)
                .expect("a response")
                .error,
            ErrorCode::NONE
        );
        at
    });
    let mut log_start = |at| client.offset_of_time(at, -2).expect("a response").1;
    let deadline = Instant::now() + Duration::from_secs(120);
    while log_start(&expired) == 0 {
        assert!(Instant::now() < deadline, "retention deleted nothing");
        sleep(Duration::from_millis(50));
    }
    assert_eq!([log_start(&fresh), log_start(&expired)], [0, 1]);
}
