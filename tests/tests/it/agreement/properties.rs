//! `check` with each flag, the page and `explore` report the same violations.

use super::subject::{
    Subject, list, printed_arguments, run_printed, stdout, text, violated, violations,
};
use crate::explorer::server::Explorer;
use crate::support::{code, json};
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) fn agree(subject: &Subject, explorer: &Explorer) {
    flags_keep_the_verdict(subject);
    let headline = subject.ask(explorer, "");
    let ids = headline.strip_prefix("Violated: ").into_iter();
    let ids = BTreeSet::from_iter(ids.flat_map(|ids| ids.split(", ")));
    assert_eq!(ids, violated(&subject.report), "{headline}");
    assert_eq!(headline.starts_with("Holds"), ids.is_empty(), "{headline}");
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
        &["--mode", "simulate", "--walks", "20"],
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
            "--symmetry" => first["symmetry"].is_object(),
            _ => directory.path().read_dir().is_ok_and(|it| it.count() > 0),
        };
        assert!(
            has_effect || list(&report["ignored_flags"]).iter().any(is_named),
            "{flags:?}"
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
        let title = format!("{} is violated: ", text(&it["property"]));
        summary.contains(&title) && it["steps"].as_u64() == steps.parse().ok()
    };
    assert!(violations(&json(&output)).any(is_shown), "{summary}");
}
