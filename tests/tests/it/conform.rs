//! `conform --bootstrap` end to end: verdicts, failure reports, and the commands that the reports suggest.

use crate::support::{code, fencepost, json, root, stderr};
use fencepost::coordinator::{Effect, EndTxn, Input, Request, Response};
use fencepost::error_code::ErrorCode;
use fencepost::partition;
use fencepost::types::{
    ProducerEpoch, ProducerId, ProducerIdAndEpoch, TransactionResult, TransactionVersion,
};
use fencepost_conformance::suite::loopback::{FaultCommand, Loopback, LoopbackConfig, Tamper};
use std::process::Output;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The case that fails when the broker turns every abort into a commit.
const FAILS: &str = "visible/02";

fn right() -> Loopback {
    Loopback::start(LoopbackConfig::new(TransactionVersion::V2)).expect("a free port of 127.0.0.1")
}

fn wrong() -> Loopback {
    let tamper = Tamper {
        coordinator_takes: |input| match input {
            Input::Request(to, Request::EndTxn(end)) => {
                let result = TransactionResult::Commit;
                Input::Request(to, Request::EndTxn(EndTxn { result, ..end }))
            }
            other => other,
        },
        ..Tamper::NONE
    };
    tampered(tamper)
}

fn tampered(tamper: Tamper) -> Loopback {
    let config = LoopbackConfig {
        tamper,
        ..LoopbackConfig::new(TransactionVersion::V2)
    };
    Loopback::start(config).expect("a free port of 127.0.0.1")
}

fn conform(broker: &Loopback, arguments: &[&str]) -> Output {
    let bootstrap = broker.address().to_string();
    let mut all = vec!["conform", "--bootstrap", &bootstrap];
    all.extend(arguments);
    fencepost(&all)
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn patterns_select_cases_and_every_report_format_is_written() {
    let broker = right();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = |form: &str| folder.path().join(form).display().to_string();
    let forms = ["text", "json", "junit", "csv", "html"];
    let reports = forms.map(|form| format!("{form}={}", path(form)));
    let plain = path("plain");
    let mut arguments = vec!["init/0?", "lso", "end/16", "--junit", &plain];
    for report in &reports {
        arguments.extend(["--report", report]);
    }
    let output = conform(&broker, &arguments);
    assert_eq!(code(&output), 0, "{}", stderr(&output));
    let printed = stdout(&output);
    let ids: Vec<&str> = printed
        .lines()
        .filter_map(|line| line.strip_prefix("pass"))
        .filter_map(|rest| rest.split_whitespace().next())
        .collect();
    assert_eq!(ids.iter().filter(|id| id.starts_with("init/")).count(), 9);
    assert_eq!(ids.iter().filter(|id| id.starts_with("lso/")).count(), 8);
    assert_eq!(ids.len(), 18, "{printed}");
    assert!(
        printed.contains("left behind until they expire"),
        "{printed}"
    );
    for form in forms.into_iter().chain(["plain"]) {
        let text = std::fs::read_to_string(path(form)).expect("the report was written");
        for id in &ids {
            assert!(text.contains(id), "{form} lacks {id}");
        }
    }
    let text = std::fs::read_to_string(path("json")).expect("the report was written");
    let report: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(report["passed"], 18);
    assert_eq!(report["ok"], true);
}

/// A failure's `reproduce` command fails in the same way.
#[test]
fn the_reproduce_command_of_a_failure_fails_again() {
    let broker = wrong();
    let output = conform(&broker, &["visible"]);
    let printed = stdout(&output);
    assert_eq!(code(&output), 1, "{printed}");
    let lines = printed
        .lines()
        .filter_map(|it| it.trim().strip_prefix("reproduce: fencepost "));
    let line = lines
        .into_iter()
        .find(|line| line.ends_with(FAILS))
        .expect("the failure's line");
    let again = fencepost(&line.split_whitespace().collect::<Vec<_>>());
    let printed_again = stdout(&again);
    assert_eq!(code(&again), 1, "{printed_again}");
    let verdict = |text: &str| {
        let line = text
            .lines()
            .find(|it| it.starts_with("fail") && it.contains(FAILS));
        line.map(str::to_owned).expect("a line of the case")
    };
    assert_eq!(verdict(&printed), verdict(&printed_again));
}

#[test]
fn a_known_failure_fails_the_run_only_when_it_passes() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let list = folder.path().join("known");
    std::fs::write(&list, format!("# ours\n{FAILS}  # commits everything\n")).expect("a file");
    let list = list.display().to_string();
    let arguments = ["--json", "--known-failures", &list, FAILS];
    let known = conform(&wrong(), &arguments);
    assert_eq!(code(&known), 0);
    let report = json(&known);
    assert_eq!(report["known"], 1);
    assert_eq!(report["cases"][0]["verdict"], "known");
    let passes = conform(&right(), &arguments);
    assert_eq!(code(&passes), 1);
    assert_eq!(json(&passes)["cases"][0]["verdict"], "unexpected-pass");
    std::fs::write(&list, "visible/99\n").expect("a file");
    let unknown = conform(&right(), &arguments);
    assert_eq!(code(&unknown), 2);
    assert!(stderr(&unknown).contains("line 1"), "{}", stderr(&unknown));
}

#[test]
fn a_written_baseline_accepts_differences_but_hides_no_broken_guarantee() {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    let list = &file.path().display().to_string();
    let broker = wrong();
    let run = |flags: &[&str]| conform(&broker, &[flags, &["visible"]].concat());
    assert_eq!(code(&run(&["--write-known-failures", list])), 1);
    let accepted = run(&["--known-failures", list]);
    assert_eq!(code(&accepted), 0);
    assert!(stdout(&accepted).starts_with("Guarantees") && stdout(&accepted).contains("BROKEN"));
    let judged = run(&["--known-failures", list, "--guarantees", "--json"]);
    assert_eq!(code(&judged), 1);
    assert_eq!(json(&judged)["guarantees"][1]["verdict"], "broken");
    // The cases now pass unexpectedly, which is only a difference.
    let on_right = |case| conform(&right(), &["--known-failures", list, "--guarantees", case]);
    assert_eq!(code(&on_right("visible")), 0);
    assert_eq!(code(&on_right("init/01")), 2, "no guarantee is reached");
}

#[test]
fn levels_are_probed_and_chosen() {
    let broker = right();
    let bootstrap = broker.address().to_string();
    let probed = fencepost(&["conform", "--probe", &bootstrap, "--json"]);
    assert_eq!(code(&probed), 0, "{}", stderr(&probed));
    let probe = json(&probed);
    let rows = probe["levels"].as_array().expect("levels");
    let core = rows.iter().find(|it| it["level"] == "core").expect("core");
    assert_eq!(core["cases"], core["can_run"]);
    let admin = json(&conform(&broker, &["--json", "--level", "admin"]));
    let row = rows
        .iter()
        .find(|it| it["level"] == "admin")
        .expect("admin");
    assert_eq!(admin["passed"], row["cases"]);
    for (arguments, description) in [
        (&["--level", "corer"][..], "core, full"),
        (&["no-such-area"][..], "no case matches"),
        (&["edn/21"][..], "did you mean `end/21` or"),
    ] {
        let output = conform(&broker, arguments);
        assert_eq!(code(&output), 2);
        assert!(stderr(&output).contains(description), "{}", stderr(&output));
    }
}

#[test]
fn a_run_without_an_executed_case_or_the_required_version_is_inconclusive() {
    let broker = Loopback::start(LoopbackConfig::new(TransactionVersion::V1)).expect("a free port");
    let skipped = conform(&broker, &["--json", "tv2/04"]);
    assert_eq!(json(&skipped)["skipped"], 1);
    assert_eq!((code(&skipped), &json(&skipped)["ok"]), (2, &false.into()));
    let require = |version| conform(&broker, &["init/01", "--transaction-version", version]);
    assert_eq!(code(&require("1")), 0);
    let mismatch = require("2");
    assert_eq!(code(&mismatch), 2);
    assert!(stderr(&mismatch).contains("has transaction.version 1"));
    let secured = format!("SASL_SSL://{}", broker.address());
    assert!(stderr(&fencepost(&["conform", "--bootstrap", &secured])).contains("plaintext"));
}

/// A run of one level names the others, each with its option; a run of some cases does not.
#[test]
fn levels_that_were_not_run_are_named() {
    let broker = right();
    let printed = stdout(&conform(&broker, &["--level", "admin"]));
    let last = printed.lines().last().expect("a line");
    for level in ["core", "full", "fault", "2pc", "slow"] {
        assert!(
            last.contains(&format!("cases of --level {level}")),
            "{printed}"
        );
    }
    assert!(!last.contains("--level admin"), "{printed}");
    let printed = stdout(&conform(&broker, &["admin/01"]));
    assert!(!printed.contains("--level"), "{printed}");
}

/// The README's `replay --bootstrap` example runs as written.
#[test]
fn the_readmes_trace_replays_against_a_broker() {
    let readme = std::fs::read_to_string(root().join("README.md")).expect("the file exists");
    let traces = readme
        .lines()
        .filter(|line| line.contains("--bootstrap"))
        .filter_map(|line| line.strip_prefix("fencepost replay "));
    let traces: Vec<_> = traces.filter_map(|it| it.split(' ').next()).collect();
    assert!(!traces.is_empty());
    let broker = right();
    let address = broker.address().to_string();
    for trace in traces {
        let output = fencepost(&["replay", trace, "--bootstrap", &address]);
        let printed = stdout(&output);
        assert_eq!(code(&output), 0, "{printed}");
        assert!(printed.contains("The violation OCCURRED"), "{printed}");
    }
}

/// The broker agrees with the model in each of these, so the exit code is 0.
#[test]
fn a_replay_says_whether_the_violation_occurred() {
    let broker = right();
    let address = broker.address().to_string();
    let report = json(&fencepost(&[
        "replay",
        "delayed_commit_tv1.trace",
        "--bootstrap",
        &address,
        "--json",
    ]));
    assert_eq!(report["violation"], "occurred", "{report}");
    assert_eq!(report["ok"], true, "{report}");
    for (trace, verdict) in [
        (
            "delayed_commit_tv1.trace",
            "Harm: A read_committed consumer",
        ),
        ("KAFKA-17754", "The violation OCCURRED"),
        ("delayed_commit_tv2.trace", "has no violation"),
        ("S2_m01b_retry_tv2.trace", "did not occur"),
        ("S7_m17-tv2_retry_once_tv2.trace", "did not occur"),
        ("S2_m36d_reader_tv2.trace", "was not observed"),
    ] {
        let output = fencepost(&["replay", trace, "--bootstrap", &address]);
        let printed = stdout(&output);
        assert_eq!(code(&output), 0, "{trace}: {printed}");
        assert!(
            printed.contains(verdict) && !printed.contains("pass"),
            "{trace}: {printed}"
        );
    }
}

/// The field `violation` of a replay, whose exit code must be 2 exactly if that is inconclusive.
fn violation(trace: &str, broker: &Loopback) -> String {
    let address = broker.address().to_string();
    let output = fencepost(&["replay", trace, "--bootstrap", &address, "--json"]);
    let report = json(&output);
    let violation = report["violation"].as_str().expect(trace);
    assert_eq!(
        code(&output) == 2,
        violation == "inconclusive",
        "{trace}: {report}"
    );
    assert_eq!(code(&output) == 2, report["inconclusive"] != 0, "{report}");
    assert_eq!(
        code(&output) == 0,
        report["ok"] == true,
        "{trace}: {report}"
    );
    violation.to_owned()
}

/// Kafka writes its markers after EndTxn has returned.
#[test]
fn a_replay_waits_for_late_markers() {
    let broker = right();
    broker
        .operate(FaultCommand::HoldMarkers)
        .expect("the broker is running");
    std::thread::scope(|scope| {
        let replay = scope.spawn(|| violation("delayed_commit_tv1.trace", &broker));
        let release = Instant::now() + Duration::from_secs(3);
        while !replay.is_finished() && Instant::now() < release {
            std::thread::sleep(Duration::from_millis(20));
        }
        broker
            .operate(FaultCommand::LetGo)
            .expect("the broker is running");
        assert_eq!(replay.join().expect("a verdict"), "occurred");
    });
}

/// The shortest counterexamples need an order inside the broker that no client can force.
#[test]
fn no_counterexample_clears_a_broker_that_has_its_defect() {
    let broker = right();
    assert_eq!(violation("delayed_commit_tv1.trace", &broker), "occurred");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().to_str().expect("a UTF-8 path");
    fencepost(&["check", "retry", "--rules", "tv1", "--traces", path]);
    let traces = crate::support::saved_traces(&folder).into_iter();
    let traces = traces.map(|path| path.display().to_string());
    let verdicts = Vec::from_iter(traces.map(|trace| violation(&trace, &broker)));
    assert!(
        verdicts.iter().any(|it| it == "inconclusive"),
        "{verdicts:?}"
    );
    assert!(
        verdicts.iter().all(|it| it != "did_not_occur"),
        "{verdicts:?}"
    );
}

/// Answers with the old producer ID at epoch 32767 instead of a rotated one. `BROKER` selects one broker's memory.
fn never_rotates<const BROKER: usize>() -> Tamper {
    Tamper {
        coordinator_asks: |mut effect| {
            match &mut effect {
                Effect::Reply(_, Response::InitProducerId(Ok(init))) => {
                    undo_rotation(BROKER, &mut init.producer)
                }
                Effect::Reply(_, Response::EndTxn(Ok(Some(next)))) => undo_rotation(BROKER, next),
                _ => {}
            }
            effect
        },
        ..Tamper::NONE
    }
}

fn undo_rotation(broker: usize, producer: &mut ProducerIdAndEpoch) {
    static PREVIOUS: Mutex<[Option<ProducerIdAndEpoch>; 2]> = Mutex::new([None; 2]);
    let mut previous = PREVIOUS.lock().expect("no panic");
    // The abort that fences a producer takes the last usable epoch, 32766, and no response shows that epoch.
    if let Some(old) = previous[broker]
        && old.producer_epoch.get() >= 32765
        && old.producer_id != producer.producer_id
    {
        producer.producer_id = old.producer_id;
        producer.producer_epoch = ProducerEpoch::MAX;
    }
    previous[broker] = Some(*producer);
}

/// Each broker has the defect that its trace needs, as far as a client can tell.
#[test]
fn no_overflow_counterexample_clears_a_broker_that_has_its_defect() {
    let _cores = fencepost_tests::cpu::reserve(1);
    let rejects_retry = Tamper {
        coordinator_asks: |mut effect| {
            static HAS_ENDED: AtomicBool = AtomicBool::new(false);
            if let Effect::Reply(_, Response::EndTxn(result @ Ok(_))) = &mut effect
                && HAS_ENDED.swap(true, Ordering::Relaxed)
            {
                *result = Err(ErrorCode::InvalidProducerIdMapping);
            }
            effect
        },
        ..Tamper::NONE
    };
    let marks_next_id = Tamper {
        partition_takes: |mut input| {
            if let partition::Event::WriteTxnMarker(marker) = &mut input
                && marker.producer_epoch == ProducerEpoch::MAX
            {
                marker.producer_id = ProducerId::new(marker.producer_id.get() + 1);
                marker.producer_epoch = ProducerEpoch::ZERO;
            }
            input
        },
        ..Tamper::NONE
    };
    let replay = |trace: &str, tamper: Tamper| {
        let broker = tampered(tamper);
        let address = broker.address().to_string();
        let output = fencepost(&["replay", trace, "--bootstrap", &address, "--json"]);
        let report = json(&output);
        assert_eq!(code(&output), 1, "{trace}: {report}");
        assert_eq!(report["violation"], "inconclusive", "{trace}: {report}");
    };
    // Each replay first waits for 32,765 round trips, so they run side by side.
    std::thread::scope(|scope| {
        scope.spawn(|| replay("S14_m19c_exhaustion_tv2.trace", never_rotates::<0>()));
        scope.spawn(|| replay("S14_m66b_exhaustion_tv2.trace", never_rotates::<1>()));
        scope.spawn(|| replay("S7_m19e_rotation_tv2.trace", rejects_retry));
        scope.spawn(|| replay("S1_m19g_rotation_tv2.trace", marks_next_id));
    });
}

/// A trace with a step that no client can cause neither passes nor fails, and `--list` marks the replayable ones.
#[test]
fn a_trace_that_no_client_can_replay_is_inconclusive() {
    let listed = json(&fencepost(&["replay", "--list", "--json"]));
    let traces = listed["traces"].as_array().expect("traces");
    let text = stdout(&fencepost(&["replay", "--list"]));
    let broker = right();
    let address = broker.address().to_string();
    for (trace, drivable) in [
        ("S1_leaderless_tv2.trace", false),
        ("S2_smoke_tv2.trace", true),
    ] {
        let row = traces.iter().find(|it| it["trace"] == trace);
        assert_eq!(row.expect("it is listed")["drivable"], drivable);
        let mark = if drivable { "*" } else { " " };
        assert!(text.contains(&format!("\n{mark} {trace}")), "{text}");
        let output = fencepost(&["replay", trace, "--bootstrap", &address]);
        let printed = stdout(&output);
        assert_eq!(code(&output), if drivable { 0 } else { 2 }, "{printed}");
        let last = printed.lines().last().expect("a line");
        assert_eq!(last.starts_with("Inconclusive"), !drivable, "{printed}");
    }
}

/// A failed replay prints the command that reproduces it.
#[test]
fn a_failed_replay_prints_its_reproduce_command() {
    let trace = root().join("tests/traces/witness/S2_smoke_tv2.trace");
    let trace = trace.display().to_string();
    let bootstrap = wrong();
    let address = bootstrap.address().to_string();
    let output = fencepost(&["replay", &trace, "--bootstrap", &address]);
    let printed = stdout(&output);
    assert_eq!(code(&output), 1, "{printed}");
    let line = format!("reproduce: fencepost replay {trace} --bootstrap {address}");
    assert!(printed.contains(&line), "{printed}");
}

#[test]
fn a_run_that_reaches_no_broker_replaces_the_earlier_reports() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let [junit, json] =
        ["run.xml", "run.json"].map(|it| folder.path().join(it).display().to_string());
    for path in [&junit, &json] {
        std::fs::write(path, "an earlier pass").expect("the file is writable");
    }
    let bootstrap = fencepost_tests::port::free_address().to_string();
    let report = format!("json={json}");
    let output = fencepost(&[
        "conform",
        "--bootstrap",
        &bootstrap,
        "--junit",
        &junit,
        "--report",
        &report,
    ]);
    assert_eq!(code(&output), 3);
    let xml = std::fs::read_to_string(junit).expect("a report");
    assert!(
        xml.contains(r#"errors="1""#) && xml.contains(&bootstrap),
        "{xml}"
    );
    assert!(!std::fs::exists(json).expect("the folder is readable"));
}

#[test]
fn an_invalid_argument_fails_the_junit_report_and_harms_no_other_file() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let path = file.path().display();
    for options in [format!("--junit {path}"), format!("--report=junit={path}")] {
        for (before, is_replaced) in [("<testsuite/>", true), ("a trace", false)] {
            std::fs::write(file.path(), before).expect("the file is writable");
            let words = format!("conform --level typo {options}");
            assert_eq!(code(&fencepost(&Vec::from_iter(words.split(' ')))), 2);
            let after = std::fs::read_to_string(file.path()).expect("a report");
            assert_eq!(after.contains(r#"errors="1""#), is_replaced, "{after}");
        }
    }
}
