//! A pass needs faults that could have exposed a bug, and an accusation needs proof.

use std::fs;
use std::process::Command;

use fencepost_tests::cpu;
use fencepost_tests::port::free_address;
use fencepost_tests::program::program;

use super::fixture::{Fixture, assert_mentions, for_each, python, runs, script};

/// The processor's blocks and bugs, the options, the exit code, and what the report or the error mentions.
type Case = (&'static str, &'static str, i32, &'static [&'static str]);

fn processor(blocks: &str) -> Option<Vec<String>> {
    python(
        "python",
        &format!("generated/application.py processor {blocks}"),
    )
}

/// A command with more words, quoted as the value of an option.
fn hook(command: &[String], words: &str) -> String {
    let line = shlex::try_join(command.iter().map(String::as_str)).unwrap() + " " + words;
    shlex::try_quote(&line).unwrap().into_owned()
}

/// The command of a sink, and the options that check its database.
fn sink(blocks: &str) -> Option<(Vec<String>, String)> {
    let sink = python("python", &format!("generated/application.py copy {blocks}"))?;
    let options = format!("--input input --verify {}", hook(&sink, "dump"));
    Some((sink, options))
}

fn check(&(blocks, options, code, expected): &Case) {
    if let Some(command) = processor(blocks) {
        let (report, error) =
            Fixture::copier().run(&format!("--stall-timeout 20s {options}"), &command, code);
        assert_mentions(&format!("{report}{error}"), expected);
    }
}

#[test]
fn correct_applications_are_not_accused() {
    let _cores = cpu::reserve(1);
    #[rustfmt::skip]
    let cases: [Case; 5] = [
        ("copy per-partition", "--fault error@EndTxn:NOT_COORDINATOR:applied --require-complete", 0, &["producer=1", "producer=2"]),
        ("metadata", "--fault aborted-input", 0, &[]),
        ("copy latest", "--group app --fault kill@Produce:first", 0, &["offset 0 was committed"]),
        ("copy latest", "", 2, &["--group"]),
        ("copy writes-input", "", 2, &["writes to its own input"]),
    ];
    for_each(&cases, check);
}

#[test]
fn a_partition_that_is_fetched_late_does_not_count_as_ignored() {
    let _cores = cpu::reserve(1);
    if let Some(command) = processor("copy assign slow-partition") {
        Fixture::copier().run(
            "--stall-timeout 60s --fault kill@EndTxn:default",
            &command,
            0,
        );
    }
}

#[test]
#[ignore = "nightly"]
fn finds_bugs_that_need_a_particular_fault() {
    #[rustfmt::skip]
    let cases: [Case; 15] = [
        ("copy static", "--fault schedule:input=8+wait+join+input=8+wait+kill-newer", 0, &["had fenced this one"]),
        ("copy timed keeps-revoked-records", "--fault rebalance@EndTxn --repeat 3", 1, &["is assigned input-", "On revocation"]),
        ("copy timed commits-on-sigterm", "--fault sigterm", 1, &["lost-output", "after SIGTERM"]),
        ("copy unstable-offsets", "--fault pending-offsets", 1, &["duplicate-output", "require_stable (KIP-447)"]),
        ("copy batch-job no-generation", "--partitions 1 --fault takeover@AddOffsetsToTxn", 1, &["no group generation"]),
        ("copy rare-audit plain-audit", "--output audit --fault to", 1, &["kill@Produce:to=audit", "(no transaction)", "transactional producer"]),
        ("copy uncommitted-payments", "--input payments --fault kill@EndTxn:default", 1, &["duplicate-output", "every topic"]),
        ("copy uncommitted-payments", "--fault kill@EndTxn:default", 0, &["payments"]),
        ("copy", "--fault held-response@Produce --require-complete", 0, &[r#""complete":true"#]),
        ("numbered rewind", "--fault abortable-error@Produce:default --partitions 1", 1, &["Roll back"]),
        ("copy drops-last", "--partitions 1", 2, &["batch boundaries"]),
        ("copy commits-only-kept", "--fault kill@EndTxn:default,kill@Produce:default,takeover@Produce", 0, &["leaves records uncommitted"]),
        ("numbered", "--fault kill@EndTxn:default", 2, &["--partitions 1"]),
        ("numbered", "--fault kill@EndTxn:default --partitions 1", 1, &["unexpected-output"]),
        ("copy", "--fault kill@EndTxn:default,held-response@Produce --hold 1s --require-complete", 2, &[r#""complete":false"#]),
    ];
    cases.chunks(3).for_each(|it| for_each(it, check));
}

#[test]
fn a_delayed_marker_fails_only_an_application_that_relies_on_that_marker() {
    let _cores = cpu::reserve(1);
    #[rustfmt::skip]
    let cases: [Case; 3] = [
        ("copy", "--fault delayed-marker --require-complete", 0, &["delayed-marker@Produce", "delayed-marker@TxnOffsetCommit"]),
        ("copy rereads-offsets", "--fault delayed-marker@Produce --require-complete", 0, &[]),
        ("copy rereads-offsets", "--fault delayed-marker@TxnOffsetCommit", 1, &["duplicate-output", "before its offsets are visible"]),
    ];
    for_each(&cases, check);
}

#[test]
fn a_held_request_appears_where_the_broker_received_it() {
    let _cores = cpu::reserve(1);
    let Some(command) = processor("copy unstable-offsets") else {
        return;
    };
    let (report, _) = Fixture::copier().run("--fault pending-offsets --repeat 3", &command, 1);
    let events = report["runs"][0]["events"].as_array().unwrap().iter();
    let later = events.skip_while(|it| it["instance"] == 1);
    let mut requests = later.filter(|it| it["instance"] == 1 && it["response"] == "ok");
    assert_eq!(requests.next().unwrap()["text"], "EndTxn commit");
}

#[test]
#[ignore = "long"]
fn advice_follows_from_the_requests() {
    let _cores = cpu::reserve(1);
    #[rustfmt::skip]
    let cases: [Case; 5] = [
        ("count no-changelog", "--partitions 1 --fault kill@EndTxn:default", 1, &["predecessor's state"]),
        ("join assign no-restore", "--input payments --partitions 1 --fault sigterm@EndTxn", 1, &["its changelog"]),
        ("count sentinel discards-restored", "--partitions 1 --fault kill@EndTxn:default", 1, &[r#""fix":null"#]),
        ("copy assign changing-id", "--fault takeover@AddOffsetsToTxn", 1, &["same transactional.id"]),
        ("copy skips-one", "--partitions 1 --fault kill@EndTxn:default", 1, &["had not fetched"]),
    ];
    for_each(&cases, check);
}

#[test]
#[ignore = "nightly"]
fn a_commit_that_only_the_second_run_sees_is_late() {
    let Some((sink, options)) = sink("") else {
        return;
    };
    let options = options + " --stall-timeout 20s --fault aborted-input";
    let command = script(
        r#"mkdir started && exec "$@" stored-offsets; exec "$@" upsert"#,
        &sink,
    );
    let warnings = Fixture::new().run(&options, &command, 0).0["warnings"].to_string();
    assert!(
        warnings.contains(" late, ") && !warnings.contains("no offset commit"),
        "{warnings}"
    );
}

#[test]
#[ignore = "nightly"]
fn the_default_timeout_convicts_no_relay_that_retries_after_a_lease() {
    let Some(relay) = python("python", "generated/application.py lease long-lease") else {
        return;
    };
    let fill = hook(&relay, "fill");
    let options = format!(
        "--output output --setup {fill} --compare distinct --fault abortable-error@Produce:default"
    );
    let (report, _) = Fixture::new().run(&options, &relay, 2);
    assert_mentions(&report, &["lease expires"]);
}

#[test]
#[ignore = "nightly"]
fn the_default_timeout_convicts_only_a_sink_without_a_queue_of_its_own() {
    #[rustfmt::skip]
    let cases = [
        ("upsert inbox long-lease", "kill@Fetch", 2, "from its own storage"),
        ("upsert offsets-first", "kill@OffsetCommit:default", 1, "missing line"),
    ];
    for_each(&cases, |&(blocks, fault, code, expected)| {
        if let Some((sink, options)) = sink(blocks) {
            let (report, _) =
                Fixture::new().run(&format!("{options} --fault {fault}"), &sink, code);
            assert_mentions(&report, &[expected, "--stall-timeout"]);
        }
    });
}

#[test]
#[ignore = "nightly"]
fn a_budget_that_ends_while_results_are_missing_is_no_pass() {
    if let Some((sink, options)) = sink("upsert offsets-first") {
        let options = options + " --budget 50s --fault aborted-input,kill@OffsetCommit:default";
        assert_mentions(
            &Fixture::new().run(&options, &sink, 2).0,
            &["raise --budget"],
        );
    }
}

#[test]
#[ignore = "nightly"]
fn the_report_quotes_the_log_of_an_application_that_cannot_restart() {
    let Some(command) = processor("copy") else {
        return;
    };
    let start =
        r#"mkdir "$FENCEPOST_DIR/lock" && exec "$@"; echo locked by $((6 * 7)) >&2; exit 1"#;
    let options = "--input input --output output --stall-timeout 20s --fault kill@EndTxn:default";
    let fixture = Fixture::new();
    let output = Command::new(program())
        .current_dir(&fixture.0)
        .env("TMPDIR", fixture.0.path())
        .args(format!("chaos {options} --").split(' '))
        .args(script(start, &command))
        .output();
    let report = String::from_utf8(output.unwrap().stdout).unwrap();
    assert_mentions(&report, &["no progress", "| locked by 42"]);
}

#[test]
fn a_pass_names_what_it_has_not_tested() {
    let _cores = cpu::reserve(1);
    let Some(command) = processor("copy") else {
        return;
    };
    let fixture = Fixture::copier();
    let options = "--fault kill@EndTxn:default,OffsetCommit --keep-going --require-complete \
        --compare-with 'sed s/.*/null/' --html report.html";
    let (report, _) = fixture.run(options, &command, 2);
    assert_mentions(runs(&report, "untested")[0], &["sends no OffsetCommit"]);
    assert_mentions(&report["warnings"], &["wrong values cannot show"]);
    let page = fs::read_to_string(fixture.0.path().join("report.html")).unwrap();
    assert_mentions(&page, &["--fault OffsetCommit --keep-going"]);
}

#[test]
#[ignore = "nightly"]
fn a_replay_names_the_topic_that_the_fault_hit() {
    let Some(command) = processor("copy skips-one rare-audit plain-audit") else {
        return;
    };
    #[rustfmt::skip]
    let cases = [
        // The first Produce after a quarter of the input is for `output`.
        ("--fault kill@Produce:default", ":default:on=output"),
        ("--fault kill@Produce:default:on=audit", "Produce 1 to audit-"),
    ];
    for_each(&cases, |(fault, expected)| {
        let options = format!("--output audit --partitions 1 --stall-timeout 20s {fault}");
        let (report, _) = Fixture::copier().run(&options, &command, 1);
        let failed = runs(&report, "failed")[0];
        let events = failed["events"].as_array().unwrap().iter();
        let hit = events
            .skip_while(|it| it["is_fault"] == false)
            .find(|it| it["text"].to_string().contains("Produce "));
        assert_mentions(
            &format!("{}{}", failed["replay"], hit.unwrap()),
            &[expected],
        );
    });
}

#[test]
#[ignore = "nightly"]
fn runs_are_concurrent_unless_copies_of_the_application_interfere() {
    let Some(command) = processor("copy") else {
        return;
    };
    let exclusive = script(r#"exec flock -n lock-{instance} "$@""#, &command);
    for (command, jobs) in [(&command, 3), (&exclusive, 1)] {
        let options = "--fault retriable-error,lost-response";
        assert_eq!(Fixture::copier().run(options, command, 0).0["jobs"], jobs);
    }
}

#[test]
fn binary_records_from_a_file_or_a_command_reach_an_application_at_a_fixed_address() {
    let _cores = cpu::reserve(1);
    let Some(command) = processor("metadata") else {
        return;
    };
    let interpreter = shlex::try_quote(&command[0]).unwrap().into_owned();
    let seed = "import sys\nfrom confluent_kafka import Producer\n\
        producer = Producer({'bootstrap.servers': sys.argv[1], 'compression.type': 'gzip'})\n\
        producer.produce('input', b'\\x00\\xff', b'\\xfe', timestamp=5000, headers={'h': b'\\x01'})\nproducer.flush()";
    let record = r#"{"key_base64": "/g==", "value_base64": "AP8=", "timestamp": 5000, "headers_base64": {"h": "AQ=="}}"#;
    for_each(&[true, false], |is_file| {
        let fixture = Fixture::copier();
        let address = free_address();
        fs::write(
            fixture.0.path().join("source"),
            if *is_file { record } else { seed },
        )
        .unwrap();
        let source = match is_file {
            true => "--records-from source --records-format json".to_owned(),
            false => format!("--records-command \"{interpreter} source {address}\""),
        };
        let command = script(
            &format!(r#"KAFKA_BOOTSTRAP_SERVERS={address} exec "$@""#),
            &command,
        );
        let options = format!(
            "{source} --listen {address} --compare-with 'tee seen' --fault kill@EndTxn:default"
        );
        fixture.run(&options, &command, 0);
        let seen = fs::read_to_string(fixture.0.path().join("seen")).unwrap();
        assert_eq!(seen, "(0, 5000, [('h', b'\\x01')], b'\\x00\\xff')\n");
    });
}

#[test]
fn the_application_is_offered_the_request_versions_of_the_broker() {
    let _cores = cpu::reserve(1);
    let Some(command) = processor("api-versions") else {
        return;
    };
    let fixture = Fixture::copier();
    // `--setup` reaches the broker without a proxy.
    let options = format!("--setup {}", hook(&command, ">direct"));
    fixture.run(&options, &script(r#""$@" >>proxied; false"#, &command), 2);
    let read = |name| fs::read_to_string(fixture.0.path().join(name)).unwrap();
    assert_eq!(read("proxied").lines().next(), Some(read("direct").trim()));
}

#[test]
fn a_test_that_could_not_fail_is_rejected() {
    let _cores = cpu::reserve(1);
    let Some(command) = processor("copy") else {
        return;
    };
    let address = free_address();
    let direct = script(
        &format!(r#"KAFKA_BOOTSTRAP_SERVERS={address} exec "$@""#),
        &command,
    );
    let old_client = "import os, socket, struct\n\
        host, port = os.environ['KAFKA_BOOTSTRAP_SERVERS'].split(':')\n\
        broker = socket.create_connection((host, int(port)))\n\
        broker.sendall(struct.pack('>ihhihii', 18, 2, 0, 1, -1, -1, 0))\n\
        exit(1 + len(broker.recv(1)))";
    let old_client = [command[0].as_str(), "-c", old_client]
        .map(String::from)
        .to_vec();
    let cases = [
        (
            format!("--output output --set listeners={address}"),
            &direct,
            "bypassed the proxy",
        ),
        ("--verify true".to_owned(), &command, "cannot detect loss"),
        (
            "--verify 'echo no table; false'".to_owned(),
            &command,
            "| no table",
        ),
        ("--output output".to_owned(), &old_client, "ListOffsets v0"),
    ];
    for_each(&cases, |(options, command, expected)| {
        let options = format!("--input input --stall-timeout 20s {options}");
        assert_mentions(&Fixture::new().run(&options, command, 2).1, &[expected]);
    });
}

#[test]
fn the_html_report_has_the_evidence_as_text() {
    let _cores = cpu::reserve(1);
    let Some(command) = processor("copy timed commits-on-sigterm") else {
        return;
    };
    let fixture = Fixture::copier();
    let records: String = (0..8).map(|it| format!("<img src={it}>\n")).collect();
    fs::write(fixture.0.path().join("records"), records).unwrap();
    let command = script(r#"echo '<script>alert(1)</script>'; exec "$@""#, &command);
    let (report, _) = fixture.run(
        "--records-from records --fault sigterm --html report.html",
        &command,
        1,
    );
    assert_mentions(&report["warnings"], &["no key repeats"]);
    let page = fs::read_to_string(fixture.0.path().join("report.html")).unwrap();
    let fault = format!(
        "--fault {}",
        runs(&report, "failed")[0]["fault"].as_str().unwrap()
    );
    assert_mentions(
        &page.replace('\'', ""),
        &[
            "<table",
            "&lt;img src=",
            "<svg",
            "after SIGTERM",
            &fault,
            "<pre>&lt;script&gt;alert(1)",
        ],
    );
    assert!(
        !page.contains("<script") && !page.contains("<img"),
        "{page}"
    );
}
