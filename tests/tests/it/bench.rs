//! `fencepost bench broker` on our broker alone. These test that it measures, not the performance.
//!
//! Without java or mvn it is reported as `SKIPPED`; with `FENCEPOST_REQUIRE_ALL=1` that fails.

use fencepost_tests::cpu;
use fencepost_tests::program::program;
use fencepost_tests::setup::skip;
use serde_json::Value;

use crate::support::{code, command, fencepost, json, stderr};

fn assert_rejected(arguments: &[&str], expected: &str) {
    let output = fencepost(&[&["bench"], arguments].concat());
    let message = stderr(&output);
    assert_eq!(code(&output), 2, "{arguments:?}: {message}");
    assert!(message.contains(expected), "{arguments:?}: {message}");
}

/// The report for this load; `None` if the benchmark cannot run here.
fn measured(load: &[&str]) -> Option<Value> {
    let _cores = cpu::reserve(1);
    let output = command(&[&["bench", "broker", "--json"], load].concat())
        // Such short runs would spend most of their CPU time in the optimizing compiler.
        .env("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")
        .output()
        .expect("the program runs");
    let message = stderr(&output);
    if code(&output) == 3 && message.contains("cannot run here") {
        skip("the broker benchmark", message.trim());
        return None;
    }
    assert_eq!(code(&output), 0, "{message}");
    Some(json(&output))
}

#[test]
#[ignore = "long"]
fn record_throughput_and_restart_time_are_measured() {
    let load = [
        "--load",
        "records,restart",
        "--gigabytes",
        "1",
        "--samples",
        "1",
        "--warm-up",
        "1s",
    ];
    let load = [&load[..], &["--fsync", "never", "--seconds", "1"]].concat();
    let Some(report) = measured(&load) else {
        return;
    };
    let figures = report["figures"].as_array().expect("a list");
    let value = |name: &str| {
        let figure = figures.iter().find(|it| it["name"] == name);
        let value = figure.and_then(|it| it["value"].as_f64());
        value.unwrap_or_else(|| panic!("{name}: {report}"))
    };
    for kind in ["100b_none", "100b_lz4", "10000b_none", "10000b_lz4"] {
        assert!(value(&format!("produce_{kind}")) > 0.0, "{report}");
        assert!(value(&format!("consume_{kind}")) > 0.0, "{report}");
    }
    assert!(value("restart_after_1gb") > 0.0, "{report}");
}

#[test]
fn shards_are_measured_through_each_leader() {
    assert_rejected(
        &["broker", "--shards", "2", "--load", "idle"],
        "supports only",
    );
    assert_rejected(
        &[
            "broker", "--shards", "2", "--nodes", "1", "--load", "cluster",
        ],
        "--nodes 3",
    );
    assert_rejected(
        &["broker", "--shards", "2", "--cpu-limit", "10"],
        "--load records",
    );
    let load = "--shards 2 --nodes 1 --load records,commits --producers 2 --partitions 2 --seconds 1 --samples 1 --warm-up 1s";
    let report = measured(&Vec::from_iter(load.split(' '))).expect("it needs no Java");
    for (index, load) in ["local", "cross-shard"].into_iter().enumerate() {
        let row = &report["results"][index];
        assert!(
            row["load"] == load && row["shards"] == 2 && row["failed"] == 0,
            "{report}"
        );
        assert!(row["commits_per_second"].as_f64() > Some(0.0), "{report}");
    }
    let figures = report["figures"].as_array().expect("a list");
    for (name, samples) in [
        ("shards_2x1_produce", 1),
        ("shards_2x1_stored_per_broker", 2),
    ] {
        let figure = figures.iter().find(|it| it["name"] == name).expect(name);
        assert!(
            figure["samples"][samples - 1].as_f64() > Some(0.0),
            "{report}"
        );
    }
}

#[test]
fn throughput_latency_and_fsync_counts_are_consistent() {
    let load = ["--producers", "1,4", "--partitions", "3", "--seconds", "1"];
    let load = [&load[..], &["--samples", "1", "--warm-up", "3s"]].concat();
    let Some(report) = measured(&load) else {
        return;
    };
    assert_eq!(
        (&report["ok"], &report["schema_version"]),
        (&true.into(), &1.into())
    );
    assert_eq!(
        report["ratios"],
        serde_json::json!({}),
        "no other broker was measured"
    );
    let rows = report["results"].as_array().expect("a list");
    let loads = rows
        .iter()
        .map(|row| (row["fsync"].as_str(), row["producers"].as_u64()));
    let expected = [("never", 1), ("never", 4), ("group", 1), ("group", 4)];
    let expected = expected.map(|(fsync, producers)| (Some(fsync), Some(producers)));
    assert_eq!(loads.collect::<Vec<_>>(), expected);
    for row in rows {
        let number = |name: &str| {
            row[name]
                .as_f64()
                .unwrap_or_else(|| panic!("{name}: {row}"))
        };
        assert_eq!(
            (&row["broker"], &row["partitions"]),
            (&"fencepost".into(), &3.into())
        );
        // The producer of kafka-clients 4.4.0 occasionally fails on its own (docs/results/kafka-violations.md).
        assert!(number("failed") <= 1.0, "{row}");
        let (commits, p50) = (number("commits_per_second"), number("p50_ms"));
        assert!(
            commits > 0.0 && p50 > 0.0 && p50 <= number("p99_ms"),
            "{row}"
        );
        // A producer's transactions are sequential, and half of them take at least the median latency. The one that began
        // before the measurement also counts.
        let busy = (commits - 2.0 * number("producers")) * p50 / 2_000.0;
        assert!(busy <= number("producers"), "{row}");
        if cfg!(target_os = "linux") {
            assert!(number("cpu_ms_per_1000") > 0.0, "{row}");
        }
        // A single producer waits for one fsync of its records and one of the commit; several producers share them.
        let flushes = number("flushes_per_transaction");
        match (row["fsync"].as_str(), row["producers"].as_u64()) {
            (Some("never"), _) => assert!(flushes < 0.1, "{row}"),
            (_, Some(1)) => assert!(flushes > 1.5, "{row}"),
            _ => assert!(flushes > 0.1, "{row}"),
        }
    }
}

/// A short run with one producer, in which every row must have committed something.
fn brief(flags: &str) -> Option<Value> {
    let flags =
        format!("--producers 1 --partitions 2 --seconds 2 --warm-up 1s --fsync group {flags}");
    let report = measured(&flags.split(' ').collect::<Vec<_>>())?;
    for row in report["results"].as_array().expect("a list") {
        assert!(row["commits_per_second"].as_f64() > Some(0.0), "{row}");
        assert!(row["p50_ms"].as_f64() > Some(0.0), "{row}");
    }
    Some(report)
}

fn column<'a>(rows: &'a Value, field: &str) -> Vec<&'a Value> {
    rows.as_array()
        .expect("a list")
        .iter()
        .map(|row| &row[field])
        .collect()
}

#[test]
#[ignore = "nightly"]
fn application_workloads_commit_and_the_offered_rate_is_kept() {
    let Some(report) = brief("--load bulk,transform,visible,floor --rate 5 --samples 1") else {
        return;
    };
    assert_eq!(
        column(&report["results"], "load"),
        ["bulk", "transform", "visible"]
    );
    // A backlog from the ramp-up may add a few.
    assert!(
        report["results"][2]["commits_per_second"].as_f64() < Some(10.0),
        "{report}"
    );
    assert_eq!(column(&report["figures"], "name"), ["floor"]);
    assert!(report["figures"][0]["value"].as_f64() > Some(0.0));
}

#[test]
#[ignore = "long"]
fn a_backlog_and_the_floor_of_several_producers_are_measured() {
    let flags =
        "--load floor,backlog --producers 4 --fsync never --seconds 2 --samples 1 --warm-up 1s";
    let report = measured(&Vec::from_iter(flags.split(' '))).expect("it needs no Java");
    let figures = report["figures"].as_array().expect("a list");
    for name in ["floor", "floor_4", "consume_backlog", "consume_backlog_tls"] {
        let is_measured = |it: &Value| it["name"] == name && it["value"].as_f64() > Some(0.0);
        assert!(figures.iter().any(is_measured), "{name}: {report}");
    }
}

#[test]
fn the_light_client_commits_over_tls_and_under_acls() {
    let report = brief("--load security --client light").expect("it needs no Java");
    let rows = &report["results"];
    assert_eq!(
        column(rows, "broker"),
        [
            "fencepost",
            "fencepost-tls",
            "fencepost-acls",
            "fencepost-tls-acls"
        ]
    );
    assert_eq!(column(rows, "failed"), [0; 4]);
    for row in rows.as_array().expect("a list") {
        assert_eq!(column(&row["samples"], "failed").len(), 3);
        // The broker's own count confirms the client's: one fsync for the records and one for the commit.
        assert!(row["flushes_per_transaction"].as_f64() > Some(1.5), "{row}");
    }
}

#[test]
#[ignore = "nightly"]
fn a_baseline_is_measured_in_turn_with_light_record_clients_and_neighbours() {
    let baseline = program().to_str().expect("a UTF-8 path");
    let flags = "--load commits,records,neighbours --client light --producers 1 --partitions 1 --fsync never --seconds 1 \
                 --samples 1 --warm-up 1s --baseline";
    let flags: Vec<_> = flags.split(' ').chain([baseline]).collect();
    let report = measured(&flags).expect("it needs no Java");
    assert_eq!(
        column(&report["results"], "broker"),
        ["fencepost", "baseline"]
    );
    for counter in [
        "node_cpu_ms_per_1000",
        "context_switches_per_transaction",
        "write_calls_per_transaction",
    ] {
        let values = column(&report["results"], counter);
        assert!(!cfg!(target_os = "linux") || values.iter().all(|it| it.is_number()));
    }
    let figures = report["figures"].as_array().expect("a list");
    for name in [
        "produce_100b_lz4",
        "consume_10000b_none",
        "commit_p99_beside_stalled_consumer",
        "commit_p99_beside_large_fetches",
        "commit_p99_beside_large_fetches_from_another_broker",
    ] {
        let of_brokers = figures.iter().filter(|it| it["name"] == name);
        let measured = of_brokers.filter(|it| it["value"].as_f64() > Some(0.0));
        assert_eq!(measured.count(), 2, "{name}: {report}");
    }
}

#[test]
fn an_inapplicable_or_invalid_flag_is_rejected() {
    assert_rejected(
        &["broker", "--repeats", "2"],
        "--repeats cannot be used with `broker`",
    );
    assert_rejected(&["broker", "--large"], "--large");
    assert_rejected(
        &["core", "--seconds", "2"],
        "--seconds can only be used with `broker`",
    );
    assert_rejected(&["search", "--against", "kafka"], "--against");
    assert_rejected(&["broker", "--producers", "1,0"], "0");
    assert_rejected(&["broker", "--baseline", "/no/such/file"], "--baseline");
    assert_rejected(&["broker", "--fsync", "always"], "group");
    assert_rejected(&["broker", "--against", "nobody"], "kafka");
}

#[test]
#[ignore = "nightly"]
fn a_cluster_fails_over_and_restarts() {
    let load = "--load cluster --client light --producers 1 --partitions 1 --seconds 1 --samples 1 --warm-up 1s";
    let report = measured(&load.split(' ').collect::<Vec<_>>()).expect("Java is installed");
    let figures = report["figures"].as_array().expect("a list");
    let value = |name: &str| figures.iter().find(|it| it["name"] == name)?["value"].as_f64();
    // No election starts sooner, so a smaller value means that the leader was not killed.
    for name in ["failover", "failover_among_100000_ids"] {
        assert!(value(name) > Some(500.0), "{report}");
    }
    assert_eq!(value("rolling_restart_failed"), Some(0.0), "{report}");
}
