//! The search modes of `check`: they agree, report incomplete searches, and resume after `kill -9`.

use fencepost_tests::cpu;

use crate::support::{code, command, fencepost, json, root, stderr};
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// The first run that the program reports for these arguments of `check`.
fn check(arguments: &[&str]) -> Value {
    let arguments = [&["check", "--json"], arguments].concat();
    let output = fencepost(&arguments);
    assert!(code(&output) < 2, "{arguments:?}: {}", stderr(&output));
    json(&output)["runs"][0].clone()
}

fn refused(arguments: &[&str], expected: &str) {
    let output = fencepost(arguments);
    let message = stderr(&output);
    assert_eq!(code(&output), 2, "{arguments:?}: {message}");
    assert!(message.contains(expected), "{arguments:?}: {message}");
}

/// The results that must be equal for every complete search.
fn whole(run: &Value) -> [&Value; 6] {
    [
        "distinct",
        "generated",
        "digest",
        "terminal",
        "deadlocks",
        "verdict",
    ]
    .map(|key| &run[key])
}

fn text(path: &Path) -> &str {
    path.to_str().expect("a UTF-8 path")
}

#[test]
fn dfs_and_bfs_find_the_same_states_and_violations() {
    for (scenario, rules) in [("timer", "tv1"), ("late", "tv2"), ("hanging", "tv1")] {
        let broad = check(&[scenario, "--rules", rules]);
        let deep = check(&[scenario, "--rules", rules, "--mode", "dfs"]);
        assert_eq!(whole(&deep), whole(&broad), "{scenario} under {rules}");
        let names = |run: &Value| -> Vec<Value> {
            let rows = run["violations"].as_array().expect("a list");
            rows.iter().map(|row| row["property"].clone()).collect()
        };
        assert_eq!(names(&deep), names(&broad));
        assert_eq!(
            (&deep["mode"], &broad["mode"]),
            (&"dfs".into(), &"bfs".into())
        );
    }
}

#[test]
fn minimised_counterexamples_replay() {
    let mutant = ["smoke", "--rules", "tv2", "--mutant", "M04"];
    let broad = check(&mutant);
    let directory = tempfile::tempdir().expect("a temporary folder");
    for mode in ["dfs", "simulate"] {
        let folder = directory.path().join(mode);
        let flags = ["--mode", mode, "--traces", text(&folder)];
        let run = check(&[&mutant[..], &flags].concat());
        assert_eq!(run["verdict"], "violated", "{mode}");
        let mut saved = 0;
        for path in crate::support::saved_traces(&folder) {
            let output = fencepost(&["replay", text(&path)]);
            assert_eq!(code(&output), 0, "{}: {}", path.display(), stderr(&output));
            saved += 1;
        }
        let violations = run["violations"].as_array().expect("a list");
        // The search of fair cycles saves its lassos too.
        assert!(saved >= violations.len(), "{mode}");
        // Minimisation brings any counterexample close to the shortest.
        for row in violations {
            let steps = |row: &Value| row["steps"].as_u64().expect("a number");
            let shortest = steps(find(&broad, &row["property"]).expect("it is violated"));
            let bound = shortest..=shortest + 25;
            assert!(
                bound.contains(&steps(row)),
                "{mode}: the shortest trace has {shortest} steps, but found {row}"
            );
        }
    }
}

fn find<'a>(run: &'a Value, property: &Value) -> Option<&'a Value> {
    let rows = run["violations"].as_array().expect("a list");
    rows.iter().find(|row| row["property"] == *property)
}

#[test]
fn random_walks_are_determined_by_their_seed_and_always_incomplete() {
    let walk = |seed: &str| {
        check(&[
            "smoke", "--rules", "tv2", "--mode", "simulate", "--seed", seed, "--walks", "50",
        ])
    };
    let (one, again, other) = (walk("1"), walk("1"), walk("2"));
    assert_eq!(whole(&one), whole(&again));
    assert_ne!(one["digest"], other["digest"]);
    assert_eq!(
        (&one["verdict"], &one["expected"]),
        (&"incomplete".into(), &"incomplete".into())
    );
    assert_eq!((&one["seed"], &one["ok"]), (&1.into(), &true.into()));
    // An unexpected violation in a random walk still fails the run.
    let arguments = [
        "check", "smoke", "--rules", "tv2", "--mutant", "M04", "--mode", "simulate",
    ];
    assert_eq!(code(&fencepost(&arguments)), 1);
}

#[test]
fn random_walks_sample_few_faults_and_list_them_in_the_trace() {
    let _cores = cpu::reserve(1);
    let directory = tempfile::tempdir().expect("a temporary folder");
    let walks = ["--mode", "simulate", "--walks", "300"];
    let traces = ["--traces", text(directory.path())];
    let run = check(&[&["crowd-wide", "--rules", "tv1"], &walks[..], &traces].concat());
    assert_eq!(run["ok"], true, "{}", run["unexpected"]);
    let threes = &run["together"][1];
    assert_eq!(threes["faults"], 3);
    assert_eq!(threes["struck"], threes["of"], "{threes}");
    let violations = run["violations"].as_array().expect("a list");
    assert!(!violations.is_empty());
    for violation in violations {
        let path = violation["saved"].as_str().expect("it was saved");
        let trace = fs::read_to_string(path).expect("the trace is there");
        let header = trace.lines().find(|line| line.starts_with("scenario: "));
        let faults = violation["faults"].as_array().expect("a list");
        assert!((1..=5).contains(&faults.len()), "{violation}");
        for fault in faults.iter().filter_map(Value::as_str) {
            assert!(header.is_some_and(|it| it.contains(fault)), "{header:?}");
        }
        // A trace line does not record which transactional ID an arbitrary client used.
        if !faults.contains(&"stranger".into()) {
            let output = fencepost(&["replay", path]);
            assert_eq!(code(&output), 0, "{path}: {}", stderr(&output));
        }
    }
}

#[test]
fn reaching_a_limit_is_incomplete_in_every_mode() {
    for mode in ["bfs", "dfs", "simulate"] {
        let run = check(&[
            "retry",
            "--rules",
            "tv2",
            "--mode",
            mode,
            "--max-states",
            "100",
        ]);
        assert_eq!(run["verdict"], "incomplete", "{mode}");
        assert!(
            run["incomplete"]
                .as_str()
                .is_some_and(|why| why.contains("states")),
            "{run}"
        );
    }
    let run = check(&["retry", "--rules", "tv2", "--max-memory", "1KB"]);
    assert_eq!(run["verdict"], "incomplete");
    assert!(
        run["incomplete"]
            .as_str()
            .is_some_and(|why| why.contains("memory")),
        "{run}"
    );
}

#[test]
fn spilling_the_frontier_to_disk_does_not_change_the_result() {
    let run = ["retry", "--rules", "tv1"];
    let expected = check(&run);
    let directory = tempfile::tempdir().expect("a temporary folder");
    for (threads, keep) in [("1", "0"), ("1", "500"), ("2", "0"), ("2", "3000")] {
        let flags = ["--spill", keep, "--threads", threads];
        let spilled = check(&[&run[..], &flags].concat());
        assert_eq!(whole(&spilled), whole(&expected), "{flags:?}");
        assert_eq!(spilled["violations"], expected["violations"], "{flags:?}");
    }
    // With a checkpoint, states spill into its directory, and are removed at the end.
    let flags = ["--spill", "0", "--checkpoint", text(directory.path())];
    let kept = check(&[&run[..], &flags].concat());
    assert_eq!(whole(&kept), whole(&expected));
    let left = fs::read_dir(directory.path().join("retry-tv1")).expect("the checkpoint's folder");
    assert_eq!(left.count(), 1);
}

#[test]
fn a_visited_set_on_disk_changes_only_the_memory() {
    let run = ["retry", "--rules", "tv1"];
    let expected = check(&run);
    let spilled = check(&[&run[..], &["--visited-memory", "256KiB"]].concat());
    assert_eq!(whole(&spilled), whole(&expected));
    assert_eq!(spilled["violations"], expected["violations"]);
    let bytes = |run: &Value| run["bytes_per_state"].as_f64().expect("a number");
    assert!(
        bytes(&spilled) < bytes(&expected) / 2.0,
        "{}",
        bytes(&spilled)
    );
    refused(
        &["check", "--mode", "dfs", "--visited-memory", "1GB"],
        "--mode bfs",
    );
}

#[test]
fn shards_execute_every_run_exactly_once() {
    let commands: [(&[&str], _); _] = [
        (&["check", "smoke", "clock"], "runs"),
        (
            &["conform", "sequence-wrap", "group-refused-partition"],
            "runs",
        ),
        (&["conform", "--serve", "end/1?"], "cases"),
    ];
    for (command, list) in commands {
        let executed = |flags: &[&str]| -> Vec<String> {
            let output = fencepost(&[command, &["--json"], flags].concat());
            assert_eq!(
                code(&output),
                0,
                "{command:?} {flags:?}: {}",
                stderr(&output)
            );
            let name = |it: &Value| format!("{} {} {}", it["id"], it["scenario"], it["rules"]);
            json(&output)[list]
                .as_array()
                .expect("a list")
                .iter()
                .map(name)
                .collect()
        };
        let mut all = executed(&[]);
        let mut sharded = ["1/3", "2/3", "3/3"]
            .map(|it| executed(&["--shard", it]))
            .concat();
        all.sort();
        sharded.sort();
        assert_eq!(sharded, all);
        refused(&[command, &["--shard", "99/99"]].concat(), "is empty");
    }
    for invalid in ["0/2", "3/2", "1/0", "1", "a/b"] {
        refused(&["check", "--shard", invalid], "expected I/N");
    }
}

#[test]
fn the_other_models_resume_from_a_checkpoint() {
    for scenario in ["power-cut", "shards-elections"] {
        resumes(scenario);
    }
}

fn resumes(scenario: &str) {
    let run = [scenario, "--rules", "tv2"];
    let expected = check(&run);
    let directory = tempfile::tempdir().expect("a temporary folder");
    let folder = text(directory.path());
    let broken_off = [
        "--spill",
        "50",
        "--checkpoint",
        folder,
        "--max-states",
        "500",
    ];
    let part = check(&[&run[..], &broken_off].concat());
    assert!(part["distinct"].as_u64() < expected["distinct"].as_u64());
    let resumed = check(&[&run[..], &["--resume", folder]].concat());
    assert_eq!(whole(&resumed), whole(&expected));
}

#[test]
fn a_checkpoint_of_an_earlier_model_gives_the_current_result() {
    // A handler throws in this run, which the earlier model did not record.
    let last_bump = "P: send p0, 2 transactions;faults: given-up-produce, resent-request;start: id 0 at 42/32764, next producer id 73";
    for (sample, folder, run) in [
        (
            "sender-race",
            "sender-race-tv2",
            ["sender-race", "--rules", "tv2"],
        ),
        ("last-bump", "written-tv1", [last_bump, "--rules", "tv1"]),
    ] {
        let directory = tempfile::tempdir().expect("a temporary folder");
        let copy = directory.path().join(folder);
        fs::create_dir(&copy).expect("a new folder");
        let sample = root().join(format!("tests/checkpoints/{sample}.checkpoint"));
        fs::copy(sample, copy.join("search.checkpoint")).expect("a sample");
        let resume = [&run[..], &["--resume", text(directory.path())]].concat();
        let restarts =
            || stderr(&fencepost(&[&["check"], &resume[..]].concat())).contains("starts again");
        assert_eq!([restarts(), restarts()], [true, false], "{folder}");
        assert_eq!(whole(&check(&resume)), whole(&check(&run)));
    }
}

#[test]
fn a_flag_without_an_effect_is_named() {
    let warns = |scenario, flags: &[&str]| {
        let run = ["check", scenario, "--rules", "tv2", "--max-states", "100"];
        let output = fencepost(&[&run, flags].concat());
        String::from_utf8_lossy(&output.stdout).contains(" has no effect on ")
    };
    for (flags, ignored_by, used_by) in [
        (["--spill", "0"], "power-cut", "smoke"),
        (["--symmetry", "on"], "power-cut", "smoke"),
    ] {
        assert!(warns(ignored_by, &flags), "{flags:?}");
        assert!(!warns(used_by, &flags), "{flags:?}");
    }
    assert!(warns("smoke", &["--profile", "nightly"]));
}

#[test]
fn symmetry_reduction_keeps_verdicts_and_reports_its_factor() {
    for (scenario, rules, mutant, spares) in [
        ("failed-fence", "tv2", None, true),
        ("timer", "tv1", None, false),
        ("failed-append", "tv1", Some("M13b"), true),
    ] {
        let mut run = vec![scenario, "--rules", rules];
        run.extend(mutant.into_iter().flat_map(|id| ["--mutant", id]));
        let off = check(&[&run[..], &["--symmetry", "off"]].concat());
        assert!(off["symmetry"].is_null(), "{off}");
        for threads in ["1", "2"] {
            let flags = ["--symmetry", "on", "--threads", threads];
            let on = check(&[&run[..], &flags].concat());
            assert_eq!(on["verdict"], off["verdict"], "{run:?}");
            let broken = |run: &Value| -> Vec<Value> {
                let rows = run["violations"].as_array().expect("a list").iter();
                rows.map(|row| row["property"].clone()).collect()
            };
            assert_eq!(broken(&on), broken(&off), "{run:?}");
            let states = |run: &Value| run["distinct"].as_f64().expect("a number");
            let factor = on["symmetry"]["factor"].as_f64().expect("a number");
            // The orbits of the visited states cover the whole state space.
            assert!(
                (states(&on) * factor - states(&off)).abs() < 0.5,
                "{run:?}: {factor}"
            );
            assert_eq!(factor > 1.0, spares, "{run:?}: {factor}");
            let names = on["symmetry"]["renamings"].as_array().expect("a list");
            assert_eq!(!names.is_empty(), spares);
        }
    }
}

#[test]
fn conflicting_flags_are_a_usage_error() {
    refused(&["check", "smoke", "--seed", "1"], "--mode simulate");
    refused(
        &["check", "smoke", "--mode", "dfs", "--seed", "1"],
        "--mode simulate",
    );
    refused(&["check", "smoke", "--walks", "9"], "--mode simulate");
    refused(
        &["check", "smoke", "--mode", "dfs", "--threads", "2"],
        "--mode bfs",
    );
    refused(
        &["check", "smoke", "--mode", "simulate", "--checkpoint", "x"],
        "--mode bfs",
    );
    refused(
        &["check", "smoke", "--mode", "dfs", "--resume", "x"],
        "--mode bfs",
    );
    refused(
        &["check", "smoke", "--mode", "dfs", "--spill", "9"],
        "--mode bfs",
    );
    refused(
        &["check", "smoke", "--checkpoint", "x", "--resume", "x"],
        "--resume",
    );
    refused(&["check", "smoke", "--mode", "sideways"], "simulate");
}

#[test]
fn an_unusable_checkpoint_is_rejected() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    let folder = text(directory.path());
    refused(
        &["check", "smoke", "--resume", folder],
        "no checkpoint of these runs",
    );
    check(&["smoke", "--rules", "tv1", "--checkpoint", folder]);
    refused(
        &["check", "late", "--resume", folder],
        "no checkpoint of these runs",
    );
    // The checkpoint of another run.
    let (mine, other) = (
        directory.path().join("smoke-tv1"),
        directory.path().join("smoke-tv2"),
    );
    fs::rename(&mine, &other).expect("the rename succeeds");
    refused(
        &["check", "smoke", "--rules", "tv2", "--resume", folder],
        "smoke tv1",
    );
    // A corrupt checkpoint.
    fs::rename(&other, &mine).expect("the rename succeeds");
    let file = fs::read_dir(&mine).expect("the directory exists").next();
    let file = file.expect("a checkpoint").expect("an entry").path();
    fs::write(&file, "nothing of the kind").expect("the file is writable");
    let message = "not a checkpoint";
    refused(
        &["check", "smoke", "--rules", "tv1", "--resume", folder],
        message,
    );
    // The directory cannot be created.
    let arguments = ["check", "smoke", "--checkpoint", text(&file)];
    assert_eq!(code(&fencepost(&arguments)), 4);
}

/// The total size of a directory's files, in bytes.
fn size(folder: &Path) -> u64 {
    let Ok(entries) = fs::read_dir(folder) else {
        return 0;
    };
    entries
        .flatten()
        .filter_map(|entry| entry.metadata().ok())
        .map(|m| m.len())
        .sum()
}

/// Kills the process once the directory holds this many bytes. Returns false if it finished first.
fn killed_at(mut command: Command, folder: &Path, bytes: u64) -> bool {
    let mut victim = command
        .stdout(Stdio::null())
        .spawn()
        .expect("the program runs");
    for _ in 0..60_000 {
        if size(folder) >= bytes || victim.try_wait().expect("the child's status").is_some() {
            break;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    // SIGKILL, which fails or does nothing if the process has exited.
    let _ = victim.kill();
    !victim.wait().expect("the process exits").success()
}

#[test]
fn kill_9_then_resume_gives_the_identical_report() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    let (whole_at, parts_at) = (
        directory.path().join("whole"),
        directory.path().join("parts"),
    );
    let run = ["retry", "--rules", "tv1", "--checkpoint", text(&whole_at)];
    let expected = check(&run);
    let last = size(&whole_at.join("retry-tv1"));
    let mut kills = 0;
    for (at, percent) in [1, 10, 30, 50, 70].into_iter().enumerate() {
        let flag = if at == 0 { "--checkpoint" } else { "--resume" };
        let arguments = ["check", "retry", "--rules", "tv1", flag, text(&parts_at)];
        let folder = parts_at.join("retry-tv1");
        kills += u32::from(killed_at(
            command(&arguments),
            &folder,
            last * percent / 100,
        ));
    }
    assert!(kills > 1, "the search finished before it could be killed");
    for threads in ["1", "2"] {
        let arguments = [
            "retry",
            "--rules",
            "tv1",
            "--resume",
            text(&parts_at),
            "--threads",
            threads,
        ];
        let resumed = check(&arguments);
        assert_eq!(whole(&resumed), whole(&expected));
        assert_eq!(resumed["depth"], expected["depth"]);
        let traces = |run: &Value| -> Vec<Value> {
            let rows = run["violations"].as_array().expect("a list");
            rows.iter().map(|row| row["ways"].clone()).collect()
        };
        assert_eq!(traces(&resumed), traces(&expected));
    }
}

#[test]
fn counterexamples_are_grouped_by_their_last_action() {
    let run = check(&["timer", "--rules", "tv1"]);
    for row in run["violations"].as_array().expect("a list") {
        let paths = row["ways"].as_array().expect("a list");
        let mut last: Vec<_> = paths
            .iter()
            .map(|way| way["last_action"].to_string())
            .collect();
        let shortest = paths
            .iter()
            .map(|way| way["steps"].as_u64())
            .min()
            .flatten();
        assert_eq!(shortest, row["steps"].as_u64(), "{row}");
        let count = last.len();
        last.sort();
        last.dedup();
        assert_eq!(last.len(), count, "{row}");
    }
}

#[test]
fn a_report_lists_unreached_actions_and_cells() {
    let report = json(&fencepost(&["check", "smoke", "--rules", "tv2", "--json"]));
    let actions = report["never"]["actions"].as_array().expect("a list");
    assert!(
        actions.contains(&"cluster elect".into()) && !actions.contains(&"producer start".into())
    );
    let cells = report["never"]["cells"].as_array().expect("a list");
    assert!(cells.len() > 20 && cells[0].get("request").is_some());
    assert!(report["runs"][0]["cells"].as_u64().is_some_and(|n| n > 5));
    // No deadlock, and every fault of this run happened.
    assert_eq!(report["runs"][0]["deadlocks"], 0);
    let run = check(&["lost-marker", "--rules", "tv2"]);
    let never = run["never"].as_array().expect("a list");
    assert!(!never.contains(&"network lose_marker".into()), "{never:?}");
}
