//! Each saved trace replays with the outcome that its header expects.

use crate::support::{code, fencepost, json, root, stderr};
use fencepost_spec_models::shards;
use fencepost_tests::cpu;
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

fn traces(folder: &str) -> Vec<PathBuf> {
    let folder = root().join("tests/traces").join(folder);
    let mut found: Vec<_> = fs::read_dir(&folder)
        .expect("the directory exists")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| path.extension().is_some_and(|e| e == "trace"))
        .collect();
    found.sort();
    found
}

#[test]
fn every_counterexample_replays_with_its_expected_outcome() {
    let found = traces("counterexample");
    assert!(found.len() > 100, "{} traces", found.len());
    replay_all(found);
}

#[test]
fn every_journal_counterexample_replays_with_its_expected_outcome() {
    let found = traces("journal");
    assert!(found.len() >= 20, "{} traces", found.len());
    replay_all(found);
}

#[test]
fn every_counterexample_of_a_shard_mutant_diverges_from_the_brokers() {
    let _cores = cpu::reserve(1);
    let directory = tempfile::tempdir().unwrap();
    let mut arguments = vec!["mutants", "--traces", directory.path().to_str().unwrap()];
    let replayed = shards::MUTANTS.iter().filter(|mutant| {
        !shards::Entry::find(mutant.scenario)
            .unwrap()
            .has_procedures()
    });
    arguments.extend(replayed.clone().map(|mutant| mutant.id));
    let output = fencepost(&arguments);
    assert_eq!(code(&output), 0, "{}", stderr(&output));
    let mut diverged = BTreeSet::new();
    for path in crate::support::saved_traces(&directory) {
        let report = json(&fencepost(&[
            "replay",
            "--json",
            "--on",
            "impl",
            path.to_str().unwrap(),
        ]));
        // A cluster that fails to start would diverge before the first step.
        assert!(report["ok"] == true && report["agreed"] != 0, "{report}");
        diverged.insert(report["mutant"].to_string());
    }
    assert_eq!(diverged.len(), replayed.count());
}

#[test]
fn every_property_has_a_witness_that_replays() {
    let found = traces("witness");
    let properties = (1..=14).map(|n| format!("S{n}_"));
    for property in properties.chain((1..=4).map(|n| format!("L{n}_"))) {
        let name = |path: &PathBuf| {
            path.file_name()
                .map(|name| name.to_string_lossy().into_owned())
        };
        let is_its = |path: &PathBuf| name(path).is_some_and(|name| name.starts_with(&property));
        assert!(found.iter().any(is_its), "no witness of {property}");
    }
    replay_all(found);
}

#[test]
fn every_tour_trace_replays() {
    let found = traces("tour");
    assert!(found.len() >= 7, "{} traces", found.len());
    replay_all(found);
}

/// Violations under Kafka's own rules: conformance/findings.md names exactly the saved traces.
#[test]
fn every_deviation_that_violates_a_property_has_a_trace() {
    let table =
        fs::read_to_string(root().join("conformance/findings.md")).expect("the page exists");
    let found = traces("kafka");
    let named: BTreeSet<String> = table
        .split('`')
        .filter(|word| word.ends_with(".trace"))
        .map(str::to_owned)
        .collect();
    let saved: BTreeSet<String> = found
        .iter()
        .filter_map(|path| Some(path.file_name()?.to_string_lossy().into_owned()))
        .collect();
    assert_eq!(named, saved);
    assert!(found.len() >= 8, "{} traces", found.len());
    replay_all(found);
}

fn replay_all(found: Vec<PathBuf>) {
    for path in found {
        let output = fencepost(&["replay", path.to_str().expect("a UTF-8 path"), "--json"]);
        assert_eq!(code(&output), 0, "{}: {}", path.display(), stderr(&output));
    }
}

/// A regression trace records a past divergence of the model and the implementation, and fails until they agree.
#[test]
fn every_regression_trace_replays_on_the_model_and_the_implementation() {
    let found = traces("regression");
    assert!(!found.is_empty());
    for path in found {
        for on in ["spec", "impl"] {
            let output = fencepost(&["replay", path.to_str().expect("a UTF-8 path"), "--on", on]);
            let said = String::from_utf8_lossy(&output.stdout).into_owned();
            assert!(!said.contains("was not compared"), "{said}");
            assert_eq!(code(&output), 0, "{} on {on}: {said}", path.display());
        }
    }
}

#[test]
fn a_deliberate_difference_ends_a_replay_without_a_finding() {
    let output = fencepost(&["replay", "S1_leaderless_tv2.trace", "--on", "impl"]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        code(&output) == 0 && text.contains("the rest was not compared"),
        "{text}"
    );
}

#[test]
fn a_replay_names_the_rules_of_our_broker_that_it_does_not_apply() {
    let cases = [
        (
            "L1_stale_coordinator_tv1.trace",
            "coordinator_confirms_leadership",
        ),
        ("S7_duplicate_marker_tv2.trace", "no_late_marker"),
    ];
    for (trace, expected) in cases {
        let output = fencepost(&["replay", trace, "--on", "impl"]);
        let text = String::from_utf8_lossy(&output.stdout);
        for (_, rule) in cases {
            assert_eq!(text.contains(rule), rule == expected, "{rule}: {text}");
        }
    }
}

#[test]
fn a_mutants_trace_diverges_from_the_implementation() {
    let path = root().join("tests/traces/counterexample/S1_m01a_retry_tv2.trace");
    let path = path.to_str().expect("a UTF-8 path").to_owned();
    let output = fencepost(&["replay", &path, "--on", "impl", "--json"]);
    let report: serde_json::Value =
        serde_json::from_slice(&output.stdout).expect("a report is JSON");
    assert_eq!(code(&output), 0, "{report}");
    assert_eq!(report["on"], "impl");
    assert!(report["agreed"].as_u64() < report["steps"].as_u64());
    for list in ["states", "differences"] {
        let list = report["divergence"][list].as_array();
        assert!(list.is_some_and(|list| !list.is_empty()), "{report}");
    }
}

#[test]
fn a_trace_exports_in_every_format() {
    let path = traces("counterexample").remove(0);
    let path = path.to_str().expect("a UTF-8 path").to_owned();
    for (format, expected) in [
        ("mermaid", "sequenceDiagram"),
        ("svg", "<svg"),
        ("dot", "digraph"),
        ("itf", "#meta"),
        ("json", "{"),
    ] {
        let output = fencepost(&["export", &path, "--format", format]);
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert_eq!(code(&output), 0, "{format}: {}", stderr(&output));
        assert!(text.contains(expected), "{format}: {text}");
    }
}

#[test]
fn exports_have_a_response_that_is_delivered_within_its_step() {
    let export = |format| {
        json(&fencepost(&[
            "export",
            "S7_bump_retry_tv1.trace",
            "--format",
            format,
        ]))
    };
    let (json, itf) = (export("json"), export("itf"));
    let steps = json["steps"].as_array().expect("steps");
    let is_fenced = |step: &serde_json::Value| step["responses"][0]["error"] == "PRODUCER_FENCED";
    let fenced = steps.iter().position(is_fenced).expect("a rejection");
    let response = &steps[fenced]["responses"][0];
    assert_eq!(response["request"], "InitProducerId");
    assert_eq!(response["to"], "P");
    assert_eq!(response["ErrorCode"], 90);
    let response = &itf["states"][fenced + 1]["responses"][0];
    assert_eq!(response["ErrorCode"]["#bigint"], "90");
}

#[test]
fn an_itf_export_has_a_loop_only_for_a_lasso() {
    let export = |trace: &str, format| {
        let path = format!("tests/traces/counterexample/{trace}.trace");
        json(&fencepost(&["export", &path, "--format", format]))
    };
    let lasso = "L1_m02_late_tv1_lasso";
    let expected = format!("lasso L1 from {}", export(lasso, "itf")["loop"]);
    assert_eq!(export(lasso, "json")["expect"], expected);
    assert_eq!(export("L1_m02_late_tv1", "itf").get("loop"), None);
}

#[test]
fn the_diagrams_mark_a_cycle_only_for_a_lasso() {
    let export = |trace: &str, format| {
        let path = format!("tests/traces/counterexample/{trace}.trace");
        let output = fencepost(&["export", &path, "--format", format]);
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let lasso = "L4_m08_timer_tv2_lasso";
    let itf: serde_json::Value = serde_json::from_str(&export(lasso, "itf")).expect("JSON");
    let start = itf["loop"].as_u64().expect("a loop");
    let last = itf["states"].as_array().expect("states").len() - 1;
    let sentence = format!("Steps {} to {last} repeat forever.", start + 1);
    for (format, mark) in [
        ("mermaid", "loop forever\n".to_owned()),
        ("svg", "class=\"cycle\"".to_owned()),
        ("dot", format!("s{last} -> s{start} ")),
    ] {
        let text = export(lasso, format);
        assert!(text.contains(&mark) && text.contains(&sentence), "{text}");
        assert!(!export("L1_m02_late_tv1", format).contains("forever"));
    }
    let chart = export(lasso, "mermaid");
    let (before, cycle) = chart.split_once("loop forever\n").expect("a loop");
    assert!(before.contains(&format!(": {start}. ")), "{chart}");
    assert!(
        cycle.contains(&format!(": {}. ", start + 1)) && cycle.ends_with("end\n"),
        "{chart}"
    );
}

#[test]
fn a_story_cannot_set_mermaids_options() {
    let story = r#"story: text %%%{init: {"theme": "dark"}}%%"#;
    let text =
        format!("{story}\nscenario: smoke\nrules: tv2\nmutant: none\nexpect: holds\n\nP start\n");
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&file, text).expect("the file is writable");
    let path = file.path().to_str().expect("a UTF-8 path");
    let output = fencepost(&["export", path, "--format", "mermaid"]);
    let chart = String::from_utf8_lossy(&output.stdout);
    assert!(chart.contains("theme") && !chart.contains("%%{"), "{chart}");
}

#[test]
fn a_chart_draws_each_message_from_its_sender_and_names_the_violation() {
    let drawn = |trace: &str| {
        let output = fencepost(&["export", trace, "--format", "mermaid"]);
        assert_eq!(code(&output), 0, "{}", stderr(&output));
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    // Responses are immediate in this scenario, so a producer sends its next request in the step that responds to it.
    let chart = drawn("tests/traces/witness/S7_zombie_tv2.trace");
    let lane = |name: &str| {
        let line = chart
            .lines()
            .find(|line| line.ends_with(&format!(" as Producer {name}")));
        let line = line.and_then(|line| line.trim().strip_prefix("participant "));
        line.and_then(|line| line.split(' ').next())
            .unwrap_or_else(|| panic!("{name}: {chart}"))
    };
    let sent = |lane: &str, verb: &str| {
        let arrow = format!("{lane}->>");
        let line = |line: &&str| line.trim().starts_with(&arrow) && line.contains(verb);
        chart.lines().filter(line).count()
    };
    let all = chart.matches(". Produce 1/").count();
    assert!(all > 0, "{chart}");
    assert_eq!(
        sent(lane("P"), ". Produce 1/") + sent(lane("Q"), ". Produce 1/"),
        all,
        "{chart}"
    );
    let broken = drawn("tests/traces/counterexample/S1_m01a_retry_tv2.trace");
    assert!(broken.contains("Violated: no lost commit (S1)"), "{broken}");
}

/// Editors and shells re-encode files. The trace must replay the same, or the error must name the cause.
#[test]
fn a_trace_replays_the_same_in_any_encoding() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("saved.trace");
    let replay = |bytes: &[u8]| {
        fs::write(&path, bytes).expect("the file is writable");
        fencepost(&["replay", path.to_str().expect("a UTF-8 path")])
    };
    let text = fs::read_to_string(root().join("tests/traces/tour/5_zombie.trace"));
    let text = text
        .expect("it is saved")
        .replace("A second", "Zoë's second");
    let first = replay(text.as_bytes());
    assert_eq!(code(&first), 0, "{}", stderr(&first));
    let utf16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<_>>();
    for saved in [
        [b"\xef\xbb\xbf", text.as_bytes()].concat(),
        [&[0xff, 0xfe], utf16(u16::to_le_bytes).as_slice()].concat(),
        [&[0xfe, 0xff], utf16(u16::to_be_bytes).as_slice()].concat(),
        text.replace('\n', "\r\n").into_bytes(),
        text.replace(": ", ":\t").into_bytes(),
        text.replace("scenario: zombie", "Scenario: Zombie")
            .into_bytes(),
        text.replace("error=NONE", "error=none").into_bytes(),
        format!("{text}\n\n").into_bytes(),
    ] {
        let output = replay(&saved);
        assert_eq!(code(&output), 0, "{}", stderr(&output));
        assert_eq!(output.stdout, first.stdout);
    }
    let latin: Vec<u8> = text
        .chars()
        .map(|c| u8::try_from(c).unwrap_or(b'?'))
        .collect();
    for (saved, cause) in [(latin.as_slice(), "UTF-8"), (b"\n", "is empty")] {
        let output = replay(saved);
        assert_eq!(code(&output), 2);
        assert!(stderr(&output).contains(cause), "{}", stderr(&output));
    }
}
