//! `fencepost-model` behaves like `fencepost`, except that its hints name the path by which it was started.

use crate::explorer::server::Explorer;
use crate::support::{code, fencepost, json, root};
use fencepost_tests::program::model_program;
use serde_json::Value;
use std::process::{Command, Output};

const TRACE: &str = "S1_leaderless_tv2.trace";

fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(model_program());
    command
        .args(arguments)
        .current_dir(root())
        .env("NO_COLOR", "1");
    command
}

fn run(arguments: &[&str]) -> Output {
    command(arguments).output().expect("the program runs")
}

/// The output of `fencepost-model` with the name that `fencepost` uses in its hints.
fn renamed(output: &[u8]) -> String {
    let path = model_program().to_str().expect("a UTF-8 path");
    let quoted = shlex::try_quote(path).expect("a path has no NUL");
    String::from_utf8_lossy(output).replace(&*quoted, "fencepost")
}

/// Removes the measurements, which differ between runs.
fn without_measurements(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|key, _| !key.contains("second") && !key.contains("memory"));
            fields.values_mut().for_each(without_measurements);
        }
        Value::Array(items) => items.iter_mut().for_each(without_measurements),
        _ => {}
    }
}

#[test]
fn both_binaries_print_the_same_text_and_exit_with_the_same_code() {
    for (arguments, exit) in [
        (&["scenarios"][..], 0),
        (&["rules", "verification"], 0),
        (&["properties", "S1"], 0),
        (&["mutants", "--list"], 0),
        (&["table", "EndTxn"], 0),
        (&["coverage", "smoke"], 0),
        (&["find", "id 0 CompleteCommit", "smoke"], 0),
        (&["find", "p0 high watermark > 99", "smoke"], 1),
        (&["replay", TRACE], 0),
        (&["export", TRACE, "--format", "html"], 0),
        (&["check", "no-such-scenario"], 2),
    ] {
        let (model, full) = (run(arguments), fencepost(arguments));
        assert_eq!([code(&model), code(&full)], [exit; 2], "{arguments:?}");
        assert_eq!(
            renamed(&model.stdout),
            String::from_utf8_lossy(&full.stdout)
        );
        assert_eq!(
            renamed(&model.stderr),
            String::from_utf8_lossy(&full.stderr)
        );
    }
}

const VIOLATION: [&str; 9] = [
    "check",
    "late",
    "--rules",
    "tv1",
    "--mutant",
    "M08",
    "--threads",
    "1",
    "--json",
];

#[test]
fn both_binaries_reach_the_same_verdict() {
    let (model, full) = (run(&VIOLATION), fencepost(&VIOLATION));
    assert_eq!([code(&model), code(&full)], [1, 1]);
    let mut model = serde_json::from_str(&renamed(&model.stdout)).expect("stdout is JSON");
    let mut full = json(&full);
    without_measurements(&mut model);
    without_measurements(&mut full);
    assert_eq!(model, full);
}

#[test]
fn the_hint_of_a_violation_opens_the_explorer_of_the_same_binary() {
    let report = json(&run(&VIOLATION));
    let hint = report["runs"][0]["violations"][0]["explore"].as_str();
    let words = shlex::split(hint.expect("a hint")).expect("a shell command");
    let words = Vec::from_iter(words.iter().map(String::as_str));
    assert_eq!(words[..2], [&*model_program().to_string_lossy(), "explore"]);

    let explorer = Explorer::start_with(Command::new(words[0]), &words[2..]);
    assert!(explorer.opened["steps"].as_u64() > Some(0));
    // A child process of the same binary serves the states.
    let states = explorer.get("/explore/late/tv1/M08/.states/0");
    assert_eq!(states.status, 200, "{}", states.body);
}

#[test]
fn the_help_lists_only_commands_that_exist() {
    let help = String::from_utf8_lossy(&run(&["--help"]).stdout).into_owned();
    for name in ["check", "find", "explore", "replay", "table"] {
        assert!(help.contains(&format!("\n  {name} ")), "{help}");
    }
    assert!(!help.contains("Diagnose a cluster"), "{help}");
}

#[test]
fn a_command_that_only_fencepost_has_is_named_as_such() {
    for (name, exists) in [("serve", true), ("txn", true), ("chekc", false)] {
        let output = run(&[name, "--json"]);
        let error = String::from_utf8_lossy(&output.stderr);
        assert_eq!(code(&output), 2, "{error}");
        assert_eq!(error.contains("cargo install"), exists, "{error}");
    }
}

#[test]
fn both_binaries_list_the_same_traces() {
    let arguments = ["replay", "--list", "--json"];
    let mut full = json(&fencepost(&arguments));
    for trace in full["traces"].as_array_mut().expect("a list") {
        trace.as_object_mut().expect("an object").remove("drivable");
    }
    assert_eq!(json(&run(&arguments)), full);
    let text = run(&["replay", "--list"]).stdout;
    assert!(String::from_utf8_lossy(&text).contains(TRACE));
}
