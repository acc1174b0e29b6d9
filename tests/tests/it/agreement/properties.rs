//! `check` with each flag, the page and `explore` report the same violations.

use super::subject::{
    Subject, list, printed_arguments, run_printed, stdout, text, violated, violations,
};
use crate::explorer::server::Explorer;
use crate::support::{code, fencepost, json};
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) fn agree(subject: &Subject, explorer: &Explorer) {
    flags_keep_the_verdict(subject);
    reductions_hide_nothing(subject);
    files_show_the_verdict(subject);
    mutants_finds_what_check_finds(subject);
    let headline = subject.ask(explorer, "");
    let ids = headline.strip_prefix("Violated: ").into_iter();
    let ids = BTreeSet::from_iter(ids.flat_map(|ids| ids.split(['(', ')']).skip(1).step_by(2)));
    assert_eq!(ids, violated(&subject.report), "{headline}");
    let holds = ids.is_empty() && !subject.is_partial();
    assert_eq!(headline.starts_with("Holds"), holds, "{headline}");
    // The last is a lasso, if there is one.
    if let Some(violation) = violations(&subject.report).last() {
        let hint = printed_arguments(text(&violation["explore"]));
        let opened = &Explorer::start(&Vec::from_iter(hint[1..].iter().map(String::as_str))).opened;
        let mut same =
            violations(&subject.report).filter(|it| it["property"] == violation["property"]);
        assert!(
            same.any(|it| it["steps"] == opened["steps"]),
            "{hint:?}: {opened}"
        );
        printed_command_shows_the_counterexample(subject, "bfs");
        printed_command_shows_the_counterexample(subject, "dfs");
    }
}

fn flags_keep_the_verdict(subject: &Subject) {
    let directory = tempfile::tempdir().expect("a temporary folder");
    let folder = directory.path().to_str().expect("a UTF-8 path");
    let mut variants: Vec<&[&str]> = vec![
        &["--mode", "dfs"],
        &["--mode", "simulate", "--walks", "20", "--seed", "7"],
        &["--visited-memory", "64MiB", "--time-limit", "1h"],
        &["--symmetry", "on", "--spill", "100"],
    ];
    let (checkpoint, resume) = (["--checkpoint", folder], ["--resume", folder]);
    variants.extend([&checkpoint[..], &resume]);
    variants.extend(
        subject
            .is_protocol()
            .then_some(&["--engine", "stateright"][..]),
    );
    for flags in variants {
        let report = json(&subject.run_limited(&[&["check", "--json"], flags].concat()));
        let first = &report["runs"][0];
        let (found, expected) = (violated(&report), violated(&subject.report));
        let context = format!("{flags:?}: {found:?}, expected {expected:?}");
        if list(&first["skipped"]).is_empty() {
            assert_eq!(found, expected, "{context}");
            assert_eq!(report["ok"], subject.report["ok"], "{context}");
        } else {
            assert!(found.is_subset(&expected), "{context}");
            let summary = stdout(&subject.run_limited(&[&["check"], flags].concat()));
            assert!(
                summary.contains("Not checked: ") && !summary.contains("\nOK"),
                "{summary}"
            );
        }
        let is_named = |it: &Value| text(it).starts_with(flags[0]);
        let has_effect = match flags[0] {
            "--mode" => first["mode"] == flags[1],
            "--engine" => first["engine"] == flags[1],
            // Neither limit is reached.
            "--visited-memory" => first["distinct"] == subject.report["runs"][0]["distinct"],
            "--symmetry" => first["symmetry"].is_object(),
            _ => directory.path().read_dir().is_ok_and(|it| it.count() > 0),
        };
        assert!(
            has_effect || list(&report["ignored_flags"]).iter().any(is_named),
            "{flags:?}"
        );
    }
}

/// Unless a result says what it has skipped, lifting a reduction changes no property's verdict.
fn reductions_hide_nothing(subject: &Subject) {
    let lines = ["answers: in steps", "retriable: sent"].into_iter();
    for line in lines.filter(|_| subject.is_protocol() && !subject.is_partial()) {
        let mut unreduced = subject.with_lines(line);
        unreduced.report = json(&unreduced.run_limited(&["check", "--json"]));
        let mut runs = list(&unreduced.report["runs"]).iter();
        if runs.all(|run| run["incomplete"].is_null()) && !unreduced.is_partial() {
            let (found, expected) = (violated(&unreduced.report), violated(&subject.report));
            assert_eq!(found, expected, "{line}");
        }
    }
}

/// `--junit` and `--traces` agree with the report, and a search that stops early does not pass.
fn files_show_the_verdict(subject: &Subject) {
    let directory = tempfile::tempdir().expect("a temporary folder");
    let folder = directory.path().to_str().expect("a UTF-8 path");
    let junit = format!("{folder}/junit.xml");
    let report =
        json(&subject.run_limited(&["check", "--json", "--traces", folder, "--junit", &junit]));
    let xml = std::fs::read_to_string(junit).expect("a JUnit report");
    assert_eq!(report["ok"], !xml.contains("<failure"), "{xml}");
    assert_eq!(subject.is_partial(), xml.contains("<skipped"), "{xml}");
    let count = |value: &Value| value.as_array().map_or(0, Vec::len);
    let idle: usize = list(&report["runs"])
        .iter()
        .map(|run| count(&run["idle"]))
        .sum();
    let warnings = idle + count(&report["warnings"]) + count(&report["ignored_flags"]);
    assert_eq!(xml.matches("Warning: ").count(), warnings, "{xml}");
    for violation in violations(&report) {
        let replayed = fencepost(&["replay", text(&violation["saved"])]);
        assert_eq!(code(&replayed), 0, "{replayed:?}");
    }
    for limit in ["--max-states", "--max-memory"] {
        let stopped = json(&subject.run(&["check", "--json", limit, "1"]));
        assert!(
            stopped["ok"] == false && stopped["runs"][0]["incomplete"].is_string(),
            "{limit}: {stopped}"
        );
    }
}

/// Together, the shards of a command have each of its runs once, with the same result.
pub(super) fn shards_divide_the_runs(subjects: &[Subject]) {
    let names = subjects.iter().map(|subject| &*subject.scenario);
    let mut command = Vec::from_iter(
        ["check", "--json", "--threads", "1"]
            .into_iter()
            .chain(names),
    );
    command.extend(["--max-states", &subjects[0].limit]);
    let runs = |shard: &&str| {
        let report = json(&fencepost(&[&command[..], &["--shard", shard]].concat()));
        let summary = |run: &Value| {
            let violations = list(&run["violations"]).iter();
            let ids = Vec::from_iter(violations.map(|violation| &violation["property"]));
            format!(
                "{} {} {} {ids:?}",
                run["scenario"], run["rules"], run["distinct"]
            )
        };
        Vec::from_iter(list(&report["runs"]).iter().map(summary))
    };
    let mut whole = runs(&"1/1");
    let mut parts = Vec::from_iter(["1/3", "2/3", "3/3"].iter().flat_map(runs));
    whole.sort();
    parts.sort();
    assert!(whole.len() >= subjects.len());
    assert_eq!(parts, whole);
}

fn mutants_finds_what_check_finds(subject: &Subject) {
    if subject.mutant.is_empty() {
        return;
    }
    let report = json(&fencepost(&[
        "mutants",
        &subject.mutant,
        "--json",
        "--threads",
        "1",
        "--max-states",
        &subject.limit,
    ]));
    for plan in list(&report["mutants"]) {
        if [
            &plan["scenario"],
            &plan["rules"],
            &plan["judged"],
            &plan["status"],
        ] == [&subject.scenario, &subject.rules, "states", "killed"]
        {
            assert!(
                violated(&subject.report).contains(text(&plan["property"])),
                "{plan}"
            );
        }
    }
}

/// `conform` names the faults that never acted, as `check` does. The subject must be of the protocol model.
pub(super) fn conform_names_idle_faults(subject: &Subject) {
    let output = fencepost(&[
        "conform",
        &subject.scenario,
        "--rules",
        &subject.rules,
        "--json",
    ]);
    // The implementation has no changed rules.
    if code(&output) == 2 && subject.scenario.contains("rule:") {
        return;
    }
    let warnings = json(&output)["warnings"].to_string();
    let run = &subject.report["runs"][0];
    for fault in run["bounds"]["faults"].as_object().expect("budgets").keys() {
        let is_idle = list(&run["idle"]).iter().any(|it| it["name"] == **fault);
        assert_eq!(
            warnings.contains(&format!("fault {fault} ")),
            is_idle,
            "{fault}: {warnings}"
        );
    }
}

fn printed_command_shows_the_counterexample(subject: &Subject, mode: &str) {
    let summary = stdout(&subject.run(&["check", "--mode", mode]));
    let hint = summary
        .lines()
        .find_map(|line| line.strip_prefix("All ")?.split_once(" steps:"));
    let (steps, command) = hint.unwrap_or_else(|| panic!("no command in {summary}"));
    let output = run_printed(command, &["--json"]);
    assert!(code(&output) < 2, "{command}: {output:?}");
    let is_shown = |it: &Value| {
        let title = format!(
            "Violated: {}",
            fencepost_model::output::property_names([text(&it["property"])])
        );
        summary.contains(&title) && it["steps"].as_u64() == steps.parse().ok()
    };
    assert!(violations(&json(&output)).any(is_shown), "{summary}");
}
