//! `fencepost backup` and `fencepost restore`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::thread::sleep;
use std::time::{Duration, Instant};

use fencepost_broker::test_support::requests;
use fencepost_conformance::suite::wire::{
    CoordinatorKey, ErrorCode, InitProducerId, IsolationLevel, TopicPartition, TransactionResult,
};
use fencepost_tests::cluster::Cluster;
use fencepost_tests::port::free_address;
use fencepost_tests::serve::{Serve, restartable};
use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::support::http_get;
use crate::support::{code, command, json, program, root, stderr};
use crate::txn::fixture::{Fixture, eventually};

const TWO_PHASE: [&str; 2] = ["--set", "transaction.two.phase.commit.enable=true"];
const DAY_MS: i64 = 86_400_000;

#[track_caller]
fn run(exit: i32, words: &str, paths: &[(&str, &Path)]) -> Value {
    let mut command = command(&Vec::from_iter(words.split_whitespace().chain(["--json"])));
    for (flag, path) in paths {
        command.arg(flag).arg(path);
    }
    let output = command.output().unwrap();
    assert_eq!(
        code(&output),
        exit,
        "{words}: {}{}",
        stderr(&output),
        String::from_utf8_lossy(&output.stdout)
    );
    if exit < 2 {
        json(&output)
    } else {
        stderr(&output).into()
    }
}

pub(crate) fn back_up(broker: SocketAddr, to: &Path) -> Value {
    run(0, &format!("backup --bootstrap {broker}"), &[("--to", to)])
}

/// Returns one broker for each shard.
pub(crate) fn start_restored(backup: &Path, arguments: &[&str]) -> Vec<Serve> {
    let shards = run(0, "restore --dry-run", &[("--from", backup)])["shards"].take();
    let members = shards
        .as_array()
        .unwrap()
        .iter()
        .filter(|shard| shard["voters"][0].is_number());
    let peers = Vec::from_iter(members.map(|_| format!("--peers {}", free_address()))).join(" ");
    let to = TempDir::new().unwrap();
    let report = run(
        0,
        &format!("restore {peers}"),
        &[("--from", backup), ("--to", to.path())],
    );
    let brokers = report["nodes"].as_array().unwrap().iter().map(|node| {
        let data = TempDir::new().unwrap();
        fs::rename(node["data_dir"].as_str().unwrap(), data.path()).unwrap();
        let printed = shlex::split(node["command"].as_str().unwrap()).unwrap();
        let settings = printed
            .iter()
            .map(String::as_str)
            .skip_while(|word| *word != "--set");
        let arguments = Vec::from_iter(
            settings
                .chain(["--orders"])
                .chain(arguments.iter().copied()),
        );
        Serve::start_at(program(), &arguments, data, free_address()).unwrap()
    });
    brokers.collect()
}

/// What a `read_committed` consumer receives once no transaction is open. The partition has one producer at a time.
pub(crate) fn committed(cluster: Fixture, at: &TopicPartition) -> Vec<String> {
    let (mut values, mut open, mut next) = (Vec::new(), Vec::new(), 0);
    eventually(|| {
        let log = cluster
            .broker(cluster.leader_id(at)?)?
            .fetch(at, next, IsolationLevel::ReadCommitted)
            .ok()?;
        for batch in &log.batches {
            match batch.control {
                Some(marker) => values.extend(open.drain(..).filter(|_| marker.committed)),
                None => open.extend(batch.records.iter().map(|record| {
                    String::from_utf8(record.value.clone().unwrap().to_vec()).unwrap()
                })),
            }
            next = batch.last_offset + 1;
        }
        (log.error == ErrorCode::NONE && next == log.high_watermark).then_some(())
    });
    // These are not transactional.
    values.extend(open);
    values
}

pub(crate) fn group_offset(
    cluster: Fixture,
    group: &str,
    at: &TopicPartition,
    is_stable: bool,
) -> i64 {
    let mut request = requests::fetch_offset(group, &at.topic).with_require_stable(is_stable);
    request.topics.as_mut().unwrap()[0].partition_indexes = vec![at.partition];
    eventually(|| {
        let coordinator = cluster
            .connect()
            .find_coordinator(CoordinatorKey::Group(group))
            .ok()?;
        let response = cluster
            .broker(coordinator.node_id)?
            .call_unvalidated(7, &request)
            .ok()?;
        let partition = response.topics.first()?.partitions.first()?;
        (response.error_code == 0 && partition.error_code == 0)
            .then_some(partition.committed_offset)
    })
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

#[test]
fn a_restore_fences_producers_and_leaves_only_two_phase_transactions_open() {
    let (broker, backup) = (restartable(&TWO_PHASE), TempDir::new().unwrap());
    let original = Fixture(broker.address());
    let [plain, prepared] = ["plain", "prepared"].map(|name| original.topic(name, 1));
    original.commit("done", original.begin("done", &plain));
    let open = original.begin("open", &plain);
    let init = InitProducerId {
        enable_2pc: true,
        ..InitProducerId::plain("2pc")
    };
    let two_phase = original
        .connect()
        .init_producer_id(6, init)
        .unwrap()
        .producer;
    original
        .connect()
        .add_partitions_to_txn(3, "2pc", two_phase, std::slice::from_ref(&prepared))
        .unwrap();
    original.write("2pc", two_phase, &prepared);
    assert_eq!(
        back_up(original.0, backup.path())["shards"][0]["two_phase"],
        serde_json::json!(["2pc"])
    );
    let later = original.init("later");

    let brokers = start_restored(backup.path(), &[]);
    let restored = Fixture(brokers[0].address());
    assert_eq!(committed(restored, &plain), ["done"]);
    let response = restored
        .connect()
        .end_txn(3, "open", open, TransactionResult::Commit)
        .unwrap();
    assert_eq!(response.error.name(), "INVALID_PRODUCER_ID_MAPPING");
    assert!(restored.init("new").id > later.id + 1_000_000);
    let kept = restored
        .connect()
        .init_producer_id(
            6,
            InitProducerId {
                keep_prepared: true,
                ..init
            },
        )
        .unwrap();
    assert_eq!(kept.ongoing, two_phase);
    restored
        .connect()
        .end_txn(5, "2pc", kept.producer, TransactionResult::Commit)
        .unwrap();
    assert_eq!(committed(restored, &prepared), ["2pc"]);
}

#[test]
fn records_and_offsets_do_not_age_in_a_backup() {
    let clock = |days: i64| format!("clock.offset.ms={}", days * DAY_MS);
    let checks = [
        "--set",
        "log.retention.check.interval.ms=50",
        "--set",
        "offsets.retention.check.interval.ms=50",
    ];
    let (broker, backup) = (
        restartable(&[&checks[..], &["--set", &clock(-30)]].concat()),
        TempDir::new().unwrap(),
    );
    let original = Fixture(broker.address());
    let [old, short] = ["old", "short"].map(|name| original.topic(name, 1));
    original.commit("id", original.begin_on("id", &[old.clone(), short.clone()]));
    original.send(8, &requests::commit_offset("group", "old", 0));
    original.send(
        1,
        &requests::set_config(
            (requests::TOPIC_CONFIG, "short"),
            "retention.ms",
            &DAY_MS.to_string(),
        ),
    );
    back_up(original.0, backup.path());

    // Retention is seven days by default.
    for (days, expired) in [(6, "short"), (8, "old")] {
        let brokers = start_restored(backup.path(), &["--set", &clock(days)]);
        let restored = Fixture(brokers[0].address());
        let start = |topic| {
            restored.send(7, &requests::list_offsets(topic, -2)).topics[0].partitions[0].offset
        };
        eventually(|| (start(expired) > 0).then_some(()));
        assert_eq!(start("old") == 0, days < 7);
        eventually(|| {
            ((group_offset(restored, "group", &old, true) >= 0) == (days < 7)).then_some(())
        });
    }
}

#[test]
fn a_second_backup_copies_only_what_is_new_or_missing() {
    let (broker, backup) = (restartable(&[]), TempDir::new().unwrap());
    let (original, backup) = (Fixture(broker.address()), backup.path());
    let (at, large) = (original.topic("t", 1), "x".repeat(500_000));
    let copied = || {
        back_up(original.0, backup)["copied_bytes"]
            .as_u64()
            .unwrap()
    };
    original.send(9, &requests::produce_value("t", 0, &large));
    assert!(copied() > 500_000);
    original.send(9, &requests::produce_value("t", 0, "small"));
    assert!(copied() < 5000);
    assert!(
        files(backup)
            .iter()
            .all(|path| path.metadata().unwrap().permissions().mode() & 0o077 == 0)
    );

    let segment = files(backup)
        .into_iter()
        .max_by_key(|path| path.metadata().unwrap().len())
        .unwrap();
    let mut bytes = fs::read(&segment).unwrap();
    bytes[1000] ^= 1;
    fs::write(&segment, bytes).unwrap();
    let report = run(1, "restore --dry-run", &[("--from", backup)]);
    assert!(
        report["corruption"]
            .as_str()
            .unwrap()
            .contains(segment.to_str().unwrap()),
        "{report}"
    );
    let contents = || Vec::from_iter(files(backup).iter().map(|path| fs::read(path).unwrap()));
    let (before, salvaged) = (contents(), tempfile::tempdir().unwrap());
    let report = run(
        0,
        "restore --drop-corrupt-records",
        &[("--from", backup), ("--to", salvaged.path())],
    );
    assert_eq!(
        report["dropped_segments"][0]["path"].as_str(),
        segment.to_str()
    );
    assert!(contents() == before, "the backup has changed");
    let manifest = backup.join("generations/00000002.json");
    let text = fs::read_to_string(&manifest).unwrap();
    fs::write(&manifest, text.replace("\"unix_ms\": ", "\"unix_ms\": 1")).unwrap();
    assert!(
        run(1, "restore --dry-run", &[("--from", backup)])
            .to_string()
            .contains("checksum")
    );
    fs::write(&manifest, text).unwrap();
    fs::remove_file(&segment).unwrap();
    assert!(copied() > 500_000);
    assert!(committed(Fixture(start_restored(backup, &[])[0].address()), &at) == [&large, "small"]);
}

#[test]
fn the_loss_of_any_segment_leaves_the_other_logs_of_a_single_broker() {
    for lost in ["a", "__consumer_offsets", "__transaction_state"] {
        let mut broker = restartable(&[]);
        let cluster = Fixture(broker.address());
        let [a, b] = ["a", "b"].map(|name| cluster.topic(name, 1));
        cluster.commit("id", cluster.begin("id", &b));
        cluster.send(9, &requests::produce_value("a", 0, "plain"));
        cluster.send(8, &requests::commit_offset("group", "b", 0));
        broker.stop().unwrap();
        let data = broker.data().to_owned();
        let recover = |exit, option| {
            let words = format!("cluster recover --drop-corrupt-records {option}");
            run(exit, &words, &[("--data-dir", &data)])["dropped_segments"].take()
        };
        let mut segments = files(&data.join("topics"));
        segments.retain(|path| path.extension().is_some_and(|it| it == "log"));
        // Directories are named by topic ID, so a dry run identifies the segment.
        let is_removed = segments.iter().any(|path| {
            let bytes = fs::read(path).unwrap();
            fs::remove_file(path).unwrap();
            let mut dry_run =
                command(&["cluster", "recover", "--drop-corrupt-records", "--dry-run"]);
            let output = dry_run.arg("--data-dir").arg(&data).output().unwrap();
            let is_it = output.stdout.starts_with(format!("{lost}-").as_bytes());
            is_it || fs::write(path, bytes).map(|()| false).unwrap()
        });
        assert!(is_removed, "{lost}");
        assert_eq!(recover(1, "--dry-run"), recover(0, "--accept-data-loss"));
        assert_eq!(recover(0, "--dry-run"), serde_json::json!([]));
        broker.restart().unwrap();
        cluster.commit("id", cluster.begin("id", &b));
        assert_eq!(committed(cluster, &b), ["id", "id"]);
        cluster.send(9, &requests::produce_value("a", 0, "new"));
        assert_eq!(
            committed(cluster, &a),
            ["plain", "new"][usize::from(lost == "a")..]
        );
        let offset = group_offset(cluster, "group", &b, true);
        assert_eq!(offset < 0, lost == "__consumer_offsets");
    }
}

#[test]
fn a_batch_of_70_mib_is_backed_up() {
    let broker = restartable(&["--set", "message.max.bytes=100000000"]);
    let (original, backup) = (Fixture(broker.address()), TempDir::new().unwrap());
    original.topic("t", 1);
    original.send(9, &requests::produce_value("t", 0, &"x".repeat(70 << 20)));
    assert!(back_up(original.0, backup.path())["total_bytes"].as_u64() > Some(70 << 20));
    run(0, "restore --dry-run", &[("--from", backup.path())]);
}

#[test]
fn neither_command_overwrites_other_data() {
    let (first, second, backup) = (restartable(&[]), restartable(&[]), TempDir::new().unwrap());
    back_up(first.address(), backup.path());
    let words = format!("backup --bootstrap {}", second.address());
    for (error, expected) in [
        (
            run(2, &words, &[("--to", backup.path())]),
            "Choose another directory",
        ),
        (
            run(2, &words, &[("--to", Path::new("s3://bucket/x"))]),
            "not a URL",
        ),
        (run(2, &format!("{words} --to host:backup"), &[]), "a URL"),
        (run(2, &format!("{words} --keep 7"), &[]), "expected days"),
        (run(2, &words, &[("--to", first.data())]), "is not a backup"),
        (
            run(
                2,
                "restore",
                &[("--from", backup.path()), ("--to", first.data())],
            ),
            "is not empty",
        ),
    ] {
        assert!(error.as_str().unwrap().contains(expected), "{error}");
    }
}

#[test]
fn a_deleted_topic_stays_in_its_generation_until_that_expires() {
    let (mut broker, backup) = (restartable(&[]), TempDir::new().unwrap());
    let (original, backup) = (Fixture(broker.address()), backup.path());
    assert_eq!(
        broker.data().metadata().unwrap().permissions().mode() & 0o077,
        0
    );
    original.topic("t", 1);
    original.send(9, &requests::produce_value("t", 0, "1"));
    back_up(original.0, backup);
    original.send(5, &requests::delete_topic("t"));
    back_up(original.0, backup);
    let restore = |exit, options| run(exit, &format!("restore {options}"), &[("--from", backup)]);
    assert_eq!(restore(0, "--list")["generations"][1]["generation"], 2);
    assert!(restore(0, "--dry-run")["end_offsets"]["t"].is_null());
    assert_eq!(
        restore(0, "--dry-run --generation 1")["end_offsets"]["t"][0],
        1
    );

    // A jump of the clock ages nothing.
    for (day, is_pruned) in [(365, false), (366, false), (367, false), (368, true)] {
        restore(0, "--dry-run --generation 1");
        broker.stop().unwrap();
        let clock = format!("clock.offset.ms={}", day * DAY_MS);
        broker.restart_with(&["--set", &clock]).unwrap();
        let words = format!("backup --bootstrap {} --keep 60h", original.0);
        let report = run(0, &words, &[("--to", backup)]);
        let mut numbers = report["pruned"].as_array().unwrap().iter();
        assert_eq!(numbers.any(|number| *number == 1), is_pruned, "{report}");
    }
    assert!(
        restore(2, "--dry-run --generation 1")
            .to_string()
            .contains("no generation 1")
    );
}

#[test]
fn both_commands_wait_for_the_lock_and_a_lost_broker_does_not_block_its_restore() {
    let (mut broker, backup) = (restartable(&[]), TempDir::new().unwrap());
    let (address, backup) = (broker.address().to_string(), backup.path());
    back_up(broker.address(), backup);
    let path = backup.to_str().unwrap();
    let take = [
        "backup",
        "--bootstrap",
        &address,
        "--to",
        path,
        "--timeout",
        "10m",
    ];
    let lock = fs::File::open(backup.join("lock")).unwrap();
    let start_waiting = |arguments: &[&str]| {
        lock.lock().unwrap();
        let mut command = command(arguments);
        let mut process = command
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut notice = String::new();
        BufReader::new(process.stderr.as_mut().unwrap())
            .read_line(&mut notice)
            .unwrap();
        assert!(notice.contains("waiting for"), "{notice}");
        process
    };
    for arguments in [&take[..], &["restore", "--dry-run", "--from", path]] {
        let mut process = start_waiting(arguments);
        lock.unlock().unwrap();
        assert!(process.wait().unwrap().success());
    }

    // The backup gets the lock when its broker is already lost.
    let mut scheduled = start_waiting(&take);
    broker.kill().unwrap();
    lock.unlock().unwrap();
    let began = Instant::now();
    while began.elapsed() < Duration::from_secs(3) {
        assert_eq!(
            run(0, "restore --dry-run", &[("--from", backup)])["generation"],
            2
        );
        assert!(scheduled.try_wait().unwrap().is_none());
        sleep(Duration::from_millis(500));
    }
    broker.restart().unwrap();
    assert!(scheduled.wait().unwrap().success());
    run(0, "restore --dry-run --generation 3", &[("--from", backup)]);
}

#[test]
fn a_cluster_remembers_its_backup_and_one_that_was_founded_again_is_rejected() {
    let (mut cluster, backup) = (Cluster::start(1, &[]), TempDir::new().unwrap());
    let address = cluster.leader_address();
    let unix_ms = back_up(address, backup.path())["shards"][0]["unix_ms"]
        .as_f64()
        .unwrap();
    cluster.process(1).kill().unwrap();
    cluster.process(1).restart().unwrap();
    let sample = format!(
        "fencepost_last_backup_timestamp_seconds {}",
        (unix_ms / 1000.0).floor()
    );
    eventually(|| http_get(&cluster, 1, "/metrics").ok()?.find(&sample));

    cluster.found(&[1]);
    cluster.await_replicas();
    let error = run(
        2,
        &format!("backup --bootstrap {address}"),
        &[("--to", backup.path())],
    );
    assert!(error.to_string().contains("founded separately"), "{error}");
}

fn sample(format: u32) -> PathBuf {
    root().join(format!("tests/backups/format-{format}"))
}

#[test]
fn the_sample_of_format_1_is_restored_whole() {
    check_sample(1);
}

#[test]
fn the_sample_of_format_2_is_restored_whole() {
    check_sample(2);
}

fn check_sample(format: u32) {
    let brokers = start_restored(&sample(format), &[]);
    let restored = Fixture(brokers[1].address());
    let partitions = [0, 1].map(|index| TopicPartition::new("orders", index));
    partitions
        .iter()
        .for_each(|at| assert_eq!(committed(restored, at), ["done"]));
    restored.commit("next", restored.begin_on("next", &partitions));
    partitions
        .iter()
        .for_each(|at| assert_eq!(committed(restored, at), ["done", "next"]));
}

#[test]
#[ignore = "writes the sample of a format that no release has written yet"]
fn write_sample() {
    assert!(!sample(2).exists());
    let mut cluster = Cluster::new(
        2,
        &[
            "offsets.topic.num.partitions=2",
            "transaction.state.log.num.partitions=2",
        ],
    );
    cluster.found_shards(&[&[1], &[2]]);
    let original = Fixture(cluster.addresses(1).client);
    let partitions = original.topic_on("orders", &[1, 2]);
    original.commit("done", original.begin_on("done", &partitions));
    partitions.iter().for_each(|at| drop(original.markers(at)));
    back_up(original.0, &sample(2));
    original.begin_on("open", &partitions);
    back_up(original.0, &sample(2));
}
