//! A correct and a buggy join, windowed aggregation, SQLite sink and outbox.

use fencepost_tests::cpu;
use serde_json::Value;

use super::fixture::{Fixture, STATEFUL_FAULTS, assert_mentions, for_each, python, runs};

/// The program, and its options. `{program}` stands for its command.
type Shape = (&'static str, &'static str);

const JOIN: Shape = ("join", "--input input --input payments --output output");
const WINDOW: Shape = ("window", "--input input --output output");
const SINK: Shape = ("sink", "--input input --verify {program}' dump'");
const OUTBOX: Shape = ("outbox", "--output output --setup {program}' fill'");

fn run((name, topics): Shape, argument: &str, options: &str, code: i32) -> Option<Value> {
    let mut command = python("python", &format!("shapes-python/{name}.py"))?;
    let program = shlex::try_join(command.iter().map(String::as_str)).unwrap();
    let topics = topics.replace("{program}", &shlex::try_quote(&program).unwrap());
    command.extend(argument.split(' ').map(String::from));
    let options = format!("{topics} --stall-timeout 20s {options}");
    Some(Fixture::new().run(&options, &command, code).0)
}

fn assert_fails(shape: Shape, argument: &str, options: &str, evidence: &[&str]) {
    if let Some(report) = run(shape, argument, options, 1) {
        assert_mentions(runs(&report, "failed")[0], evidence);
    }
}

#[test]
fn the_buggy_version_of_each_shape_fails_where_the_correct_one_passes() {
    let _cores = cpu::reserve(1);
    #[rustfmt::skip]
    let cases = [
        (JOIN, "kill@EndTxn:default", ["lost-output", "changelog"]),
        (WINDOW, "kill@EndTxn:default", ["lost-output", "changelog"]),
        (SINK, "delayed-kill@OffsetCommit:default", ["duplicated line", "same database transaction"]),
        (OUTBOX, "kill@EndTxn:default", ["duplicate-output", "same Kafka transaction"]),
    ];
    for_each(&cases, |(shape, fault, evidence)| {
        let options = format!("--fault {fault} --require-complete");
        for_each(&[true, false], |is_buggy| match is_buggy {
            true => assert_fails(*shape, "buggy", &options, evidence),
            false => drop(run(*shape, "correct", &options, 0)),
        });
    });
}

#[test]
#[ignore = "nightly"]
fn finds_an_offset_commit_that_precedes_its_write() {
    let options = "--fault kill@OffsetCommit:default";
    let evidence = [
        "missing line",
        r#""is_racy":true"#,
        "the results are checked",
    ];
    assert_fails(SINK, "buggy commit-first", options, &evidence);
    if let Some(report) = run(SINK, "correct", options, 0) {
        assert_mentions(&report["warnings"], &["only by chance", "asynchronous"]);
    }
}

#[test]
#[ignore = "nightly"]
fn finds_bugs_between_two_external_writes() {
    run(SINK, "silent", "--fault Fetch", 0);
    assert_fails(
        SINK,
        "split silent",
        "--fault kill@Fetch",
        &["duplicated line"],
    );
    let at_least_once = "--compare distinct --fault kill@EndTxn:default,kill@Produce:default";
    assert_fails(
        OUTBOX,
        "early",
        at_least_once,
        &["lost-output", "Mark a row"],
    );
    run(OUTBOX, "buggy", at_least_once, 0);
}

#[test]
#[ignore = "nightly"]
fn passes_each_correct_shape_under_every_fault() {
    let seed = std::env::var("FENCEPOST_SEED").unwrap_or("0".to_owned());
    for (shape, min_passed) in [(JOIN, 60), (WINDOW, 60), (SINK, 15), (OUTBOX, 30)] {
        if let Some(report) = run(shape, "correct", &format!("--jobs 3 --seed {seed}"), 0) {
            assert!(runs(&report, "passed").len() >= min_passed, "{report:#}");
        }
    }
}

#[test]
#[ignore = "nightly"]
fn passes_stateful_quix_streams() {
    let Some(command) = python("quix", "quix/count.py") else {
        return;
    };
    let options = format!("--fault {STATEFUL_FAULTS} --require-complete");
    let (report, _) = Fixture::copier().run(&options, &command, 0);
    assert_eq!(report["expected_records"], 40);
}
