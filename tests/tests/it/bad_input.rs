//! Bad input gets one clear message that names what was expected, and its exit code; never a panic.

use crate::support::{code, fencepost, stderr};
use fencepost_model::traces::Trace;
use fencepost_model::{model, select};
use fencepost_spec::condition::Condition;
use fencepost_spec::properties::PROPERTIES;
use fencepost_spec::scenario::RuleSet;
use std::fs;

fn refused(arguments: &[&str], expected: &str) {
    let output = fencepost(arguments);
    let message = stderr(&output);
    assert_eq!(code(&output), 2, "{arguments:?}: {message}");
    assert!(message.contains(expected), "{arguments:?}: {message}");
    assert!(!message.contains("panicked"), "{arguments:?}: {message}");
}

fn trace(lines: &[&str]) -> tempfile::NamedTempFile {
    let file = tempfile::Builder::new()
        .suffix(".trace")
        .tempfile()
        .expect("a temporary file");
    let header = "story: A test.\nscenario: smoke\nrules: tv2\nmutant: none\nexpect: holds\n\n";
    fs::write(file.path(), format!("{header}{}\n", lines.join("\n")))
        .expect("the file is writable");
    file
}

fn path(file: &tempfile::NamedTempFile) -> &str {
    file.path().to_str().expect("a UTF-8 path")
}

#[test]
fn an_unknown_command_or_flag_is_a_usage_error() {
    refused(&["chekc"], "check");
    refused(&["check", "--depht", "3"], "--depht");
    refused(&["check", "--threads", "0"], "0");
    refused(&["check", "--max-memory", "lots"], "lots");
}

#[test]
fn an_unknown_name_gets_the_nearest_three() {
    for (command, misspelt, meant) in [
        ("check NAME", "smoek", "smoke"),
        ("check NAME", "powercut", "power-cut"),
        ("check like:NAME", "smoek", "smoke"),
        ("check like:smoke;faults:NAME", "tiemr", "timer"),
        ("serve --set NAME=1", "num.partition", "num.partitions"),
        ("answers NAME", "EndTxm", "EndTxn"),
        ("coverage NAME", "smoek", "smoke"),
        ("conform NAME", "smoek", "smoke"),
        ("check --mutant NAME", "J01x", "J01"),
        ("mutants NAME", "MO1a", "M01a"),
        ("rules NAME", "verifcation", "verification"),
        ("check smoke --rule NAME=on", "verifcation", "verification"),
        ("properties NAME", "atomicty", "atomicity"),
        ("table NAME", "EndTx", "EndTxn"),
    ] {
        for (name, nearest) in [(misspelt, meant), ("qqqqqq", "")] {
            let output = fencepost(&Vec::from_iter(command.replace("NAME", name).split(' ')));
            let message = stderr(&output);
            assert!(code(&output) == 2 && message.len() < 400, "{message}");
            assert!(
                message.contains(&format!("did you mean `{nearest}")),
                "{message}"
            );
            assert_eq!(message.matches("` or `").count(), 2, "{message}");
        }
    }
    refused(
        &["replay", "S1_leaderles_tv2.trace"],
        "did you mean `S1_leaderless_tv2.trace`",
    );
}

#[test]
fn an_address_or_a_missing_file_is_not_taken_for_a_misspelt_scenario() {
    refused(&["conform", "127.0.0.1:1"], "--bootstrap 127.0.0.1:1");
    refused(&["check", "missing.scenario"], "no scenario or file");
}

#[test]
fn the_name_of_a_property_works_wherever_its_id_does() {
    for row in PROPERTIES {
        let (id, word) = (row.id.name(), row.name.replace(' ', "-"));
        let condition = |name: &str| {
            format!("P Done and {name} is violated")
                .parse::<Condition>()
                .expect(name)
        };
        for name in [row.name, &word, &row.name.to_uppercase()] {
            assert_eq!(select::property(name).ok(), Some(row.id));
            assert_eq!(condition(name).to_string(), condition(id).to_string());
        }
        let scenario = model::scenario(&format!("P: send p0;breaks: tv1 {word}")).expect(&word);
        assert_eq!(scenario.known_violations(RuleSet::Tv1), [row.id]);
        let file = trace(&[]);
        let header = fs::read_to_string(file.path()).expect("a trace");
        fs::write(
            file.path(),
            header.replace("holds", &format!("violates {word}")),
        )
        .expect("the file is writable");
        assert_eq!(
            Trace::read(file.path()).expect(&word).violates(),
            Some(row.id)
        );
    }
    refused(
        &[
            "explore",
            "smoke",
            "--at",
            "atomicity",
            "--address",
            "127.0.0.1:0",
        ],
        "(S3) is not violated",
    );
}

#[test]
fn a_case_id_without_a_broker_suggests_bootstrap() {
    for name in ["end/1?", "end/04", "lso", "nosuch/*"] {
        refused(&["conform", name], "add --bootstrap HOST:PORT");
    }
}

#[test]
fn an_option_that_the_journal_model_lacks_is_a_usage_error() {
    refused(&["check", "smoke", "--mutant", "J01"], "journal");
    refused(&["check", "power-cut", "--mutant", "M05"], "journal");
    refused(&["check", "power-cut", "--rules", "upgrade"], "tv2");
    let trace = "tests/traces/journal/S1_j11_kill_tv2.trace";
    refused(&["replay", trace, "--on", "impl"], "--on impl");
    refused(&["coverage", "kill"], "protocol model");
    refused(&["find", "P gets PRODUCER_FENCED", "kill"], "refers to");
}

#[test]
fn an_unknown_rule_set_lists_the_valid_ones() {
    refused(&["check", "--rules", "tv3"], "tv2");
    refused(&["check", "upgrade", "--rules", "tv1"], "upgrade");
}

#[test]
fn an_unknown_table_lists_the_valid_ones() {
    refused(&["table", "Nonsense"], "EndTxn");
}

#[test]
fn table_names_ignore_case_and_separators() {
    let printed = |name| {
        let output = fencepost(&["table", name]);
        assert_eq!(code(&output), 0, "{name}: {}", stderr(&output));
        output.stdout
    };
    let table = printed("EndTxn");
    for name in ["end_txn", "endtxn", "END_TXN", "end-txn"] {
        assert_eq!(printed(name), table, "{name}");
    }
}

#[test]
fn a_missing_trace_file_is_reported_with_its_path() {
    refused(&["replay", "no/such.trace"], "no/such.trace");
}

#[test]
fn an_unknown_token_in_a_trace_is_reported_with_its_line() {
    let file = trace(&["P start", "P dance"]);
    refused(&["replay", path(&file)], "line 8");
    refused(&["replay", path(&file)], "dance");
    let file = trace(&["P start colour=red"]);
    refused(&["replay", path(&file)], "colour");
}

#[test]
fn a_disabled_step_fails_the_replay_and_lists_the_enabled_ones() {
    let file = trace(&["P start", "P start"]);
    let output = fencepost(&["replay", path(&file)]);
    let said = format!(
        "{}{}",
        stderr(&output),
        String::from_utf8_lossy(&output.stdout)
    );
    assert_eq!(code(&output), 1, "{said}");
    assert!(said.contains("init_producer_id"), "{said}");
}

#[test]
fn reaching_max_states_gives_an_incomplete_verdict() {
    let output = fencepost(&[
        "check",
        "retry",
        "--rules",
        "tv2",
        "--max-states",
        "100",
        "--json",
    ]);
    let report = crate::support::json(&output);
    assert_eq!(report["runs"][0]["verdict"], "incomplete");
    assert_eq!(code(&output), 1);
}

#[test]
fn an_unreachable_broker_exits_with_3() {
    let output = fencepost(&["conform", "--bootstrap", "127.0.0.1:1"]);
    assert_eq!(code(&output), 3, "{}", stderr(&output));
    let output = fencepost(&["conform", "--probe", "127.0.0.1:1"]);
    assert_eq!(code(&output), 3, "{}", stderr(&output));
    refused(&["conform", "--bootstrap", "nonsense"], "HOST:PORT");
    refused(&["conform", "--level", "nope"], "core");
    refused(&["conform", "--list", "--probe", "127.0.0.1:1"], "--probe");
}

#[test]
fn a_scenario_beyond_a_limit_is_rejected_with_that_limit() {
    for (lines, limit) in [
        ("rule: verification=off\n".repeat(40_000), "300 lines"),
        (format!("scenario: {}", "!".repeat(600_000)), "8192 bytes"),
        ("k".repeat(5 << 20), "4 MiB"),
        (
            "start: id 0 at 3546/32764, next producer id 3".to_owned(),
            "at most 255",
        ),
        (
            "start: id 0 at 3/32764, next producer id 3".to_owned(),
            "already in use",
        ),
    ] {
        let file = trace(&[]);
        fs::write(file.path(), format!("like: smoke\r{lines}")).expect("the file is writable");
        refused(&["check", "--scenario", path(&file)], limit);
    }
    let message = stderr(&fencepost(&["check", &"x".repeat(100_000)]));
    assert!(message.len() < 1_000 && message.contains("no scenario"));
}
