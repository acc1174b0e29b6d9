//! User-defined queries: rule overrides, conditions, scenario files and incident files.

mod explained;
mod scope;

use crate::support::{code, fencepost, json, stderr};
use std::fs;
use std::process::Output;

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// A temporary file with this content.
fn saved(bytes: &[u8]) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(file.path(), bytes).expect("the file is writable");
    file
}

fn path(file: &tempfile::NamedTempFile) -> &str {
    file.path().to_str().expect("a UTF-8 path")
}

fn refused(arguments: &[&str], expected: &str) {
    let output = fencepost(arguments);
    let message = stderr(&output);
    assert_eq!(code(&output), 2, "{arguments:?}: {message}");
    assert!(message.contains(expected), "{arguments:?}: {message}");
}

#[test]
fn a_rule_override_has_the_digest_of_the_equivalent_mutant() {
    let digest = |arguments: &[&str]| {
        let output = fencepost(
            &[
                &["check", "timer-once", "--rules", "tv2", "--json"],
                arguments,
            ]
            .concat(),
        );
        (
            code(&output),
            json(&output)["runs"][0]["digest"].to_string(),
        )
    };
    let by_hand = digest(&["--rule", "end_txn.bump_epoch_at_prepare=off"]);
    assert_eq!(by_hand, digest(&["--mutant", "M01a"]));
    assert_ne!(by_hand.1, digest(&[]).1);
    let rules = json(&fencepost(&["rules", "--json"]));
    let rows = rules["rules"].as_array().expect("a list");
    let row = rows
        .iter()
        .find(|row| row["key"] == "end_txn.bump_epoch_at_prepare");
    let row = row.expect("the rule is listed");
    assert_eq!(
        (&row["value"], &row["choices"][0], &row["source"]),
        (&"on".into(), &"off".into(), &"KIP-890".into())
    );
}

#[test]
fn rule_overrides_combine_and_contradictory_ones_are_rejected() {
    const CELL: &str = "end_txn.cell=tv2:complete_commit:abort:current:already_done";
    const LATE: &str = "later.late_commit_is_fenced=on";
    let table = |rules: &[&str]| {
        let rules = rules.iter().flat_map(|rule| ["--rule", rule]);
        let arguments: Vec<_> = ["table", "end_txn", "--rules", "tv2"]
            .into_iter()
            .chain(rules)
            .collect();
        stdout(&fencepost(&arguments))
    };
    let kafkas = table(&[]);
    let differing = |rules: &[&str]| {
        let changed = table(rules);
        let lines = kafkas.lines().zip(changed.lines());
        lines.filter(|(one, other)| one != other).count()
    };
    assert_eq!(
        differing(&[CELL, LATE]),
        differing(&[CELL]) + differing(&[LATE])
    );
    let twice = "`verification=on` contradicts `verification=off`";
    refused(
        &[
            "check",
            "smoke",
            "--rule",
            "verification=off",
            "--rule",
            "verification=on",
        ],
        twice,
    );
    let file = saved(b"like: smoke\nrule: verification=off\nrule: verification=on\n");
    refused(&["check", "--scenario", path(&file)], twice);
    // The command line overrides the file.
    let file = saved(b"like: smoke\nrule: verification=off\n");
    let over = [
        "check",
        "--scenario",
        path(&file),
        "--rule",
        "verification=on",
    ];
    assert_eq!(code(&fencepost(&over)), 0);
}

#[test]
fn a_scenario_file_as_a_positional_argument_is_read_or_suggests_the_option() {
    let file = saved(b"scenario: mine\nP: id 0, send p0\n");
    let hint = "is a scenario: run `fencepost check --scenario ";
    for command in ["explain", "replay", "coverage"] {
        refused(&[command, path(&file)], hint);
    }
    let report = json(&fencepost(&["check", path(&file), "--json"]));
    assert_eq!(report["runs"][0]["scenario"], "mine");
    assert_eq!(code(&fencepost(&["find", "P Done", path(&file)])), 0);
    // Another process may be using the default port.
    let explore = ["explore", path(&file), "--at=S1", "--address=127.0.0.1:0"];
    let output = fencepost(&explore);
    assert!(stderr(&output).contains("mine"), "{}", stderr(&output));
}

#[test]
fn a_misspelt_name_is_a_usage_error_with_a_suggestion() {
    refused(
        &["check", "smoke", "--rule", "end_txn.bump=off"],
        "end_txn.bump_epoch_at_prepare",
    );
    refused(
        &["check", "smoke", "--rule", "log.timer_bumps_epoch=maybe"],
        "on or off",
    );
    refused(
        &["check", "power-cut", "--rule", "log.timer_bumps_epoch=off"],
        "the journal model",
    );
    refused(&["find", "id 0 CompletCommit"], "CompleteCommit");
    refused(&["find", "Q Fatal", "smoke"], "refers to");
    refused(&["find", "P Fatal", "smok"], "smoke");
    refused(&["scenarios", "smok"], "smoke");
    refused(
        &["answers", "TxnOffsetComit"],
        "did you mean `TxnOffsetCommit` or ",
    );
    refused(
        &["explore", "retry", "--at", "S2", "--rules", "tv2"],
        "try --rules tv1",
    );
}

#[test]
fn a_decision_table_reflects_a_rule_override() {
    let table = |arguments: &[&str]| {
        stdout(&fencepost(
            &[&["table", "end_txn", "--rules", "tv2"], arguments].concat(),
        ))
    };
    let changed = table(&[
        "--rule",
        "end_txn.cell=tv2:complete_commit:commit:retry:INVALID_TXN_STATE",
    ]);
    assert_ne!(changed, table(&[]));
}

#[test]
fn a_scenario_file_is_read_in_any_encoding() {
    let printed = stdout(&fencepost(&["scenarios", "timer-once"]));
    let digest = |arguments: &[&str]| {
        let output = fencepost(&[&["check", "--json"], arguments].concat());
        json(&output)["runs"][0]["digest"].to_string()
    };
    let built_in = digest(&["timer-once"]);
    let windows = format!(
        "\u{feff}\r\n{}",
        printed.replace(": ", ":\t").replace('\n', "\r\n\r\n")
    );
    let wide: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [
        printed.as_bytes(),
        windows.as_bytes(),
        &wide,
        printed.to_uppercase().as_bytes(),
    ] {
        let file = saved(bytes);
        assert_eq!(digest(&["--scenario", path(&file)]), built_in);
    }
    let wrong = saved(printed.replace("faults: timer", "faults: tiemr").as_bytes());
    refused(
        &["check", "--scenario", path(&wrong)],
        "no fault `tiemr`; expected a fault; did you mean `timer` or",
    );
    let line = printed
        .lines()
        .position(|line| line.starts_with("faults"))
        .expect("it has a fault")
        + 1;
    refused(
        &["find", "P Fatal", "--scenario", path(&wrong)],
        &format!("line {line}:"),
    );
}

#[test]
fn coverage_accepts_scenario_files_and_rule_overrides() {
    let cells = |arguments: &[&str]| {
        let output = fencepost(&[&["coverage", "--json"], arguments].concat());
        assert_eq!(code(&output), 0, "{}", stderr(&output));
        json(&output)["cells"].to_string()
    };
    let file = saved(&fencepost(&["scenarios", "timer-once"]).stdout);
    let built_in = cells(&["timer-once"]);
    assert_eq!(cells(&["--scenario", path(&file)]), built_in);
    let changed = cells(&["timer-once", "--rule", "log.timer_bumps_epoch=off"]);
    assert_ne!(changed, built_in);
}

#[test]
fn find_hanging_output_is_explained() {
    let hanging = "Topic \tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\n\
                   orders\t0        \t3546      \t0            \t-1              \t17         \t1758202920  \t84\n";
    let file = saved(hanging.as_bytes());
    let output = fencepost(&["explain", path(&file), "--rules", "tv2", "--json"]);
    let report = json(&output);
    assert_eq!(code(&output), 0, "{report}");
    assert_eq!(report["names"][0], "p0 is orders-0");
    let way = &report["ways"][0];
    assert_eq!(
        way["condition"],
        "in the end p0 has an open transaction and L1 is violated"
    );
    // The explanation needs no two-phase commit, and no timeout would end the transaction in it.
    assert_eq!(way["scenario"], "leaderless");
    assert_eq!(way["faults"], serde_json::json!(["leaderless-partition"]));
    assert_eq!(
        way["steps"].as_u64(),
        way["trace"].as_array().map(|it| it.len() as u64)
    );
    refused(
        &["explain", path(&saved(b"Everything is fine.\n"))],
        "kafka-transactions.sh",
    );
}

#[test]
fn find_names_the_producer_ids_of_a_rotation() {
    let found = |scenario| {
        code(&fencepost(&[
            "find",
            "id 0 PrevProducerId != ProducerId",
            scenario,
        ]))
    };
    assert_eq!((found("rotation"), found("smoke")), (0, 1));
}
