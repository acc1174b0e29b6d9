//! `fencepost prove`, with PyPI's z3 and the system's.

use crate::support::{code, command, json, stderr};
use fencepost_proof::induction::{self, Induction, Solver};
use fencepost_proof::{Protocol, Version, assumptions};
use fencepost_spec_models::mutants;
use fencepost_tests::{cpu, setup};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The solver that Z3 names, or else PyPI's.
fn pinned_z3() -> Option<PathBuf> {
    if let Some(path) = std::env::var_os("Z3") {
        return Some(path.into());
    }
    let installed = setup::install("python").inspect_err(|it| setup::skip("the proof", &it.0));
    installed
        .ok()
        .map(|()| setup::folder().join("python/bin/z3"))
}

fn system_z3() -> Option<PathBuf> {
    let probe = Command::new("z3").arg("-version").output();
    let found =
        probe.inspect_err(|_| setup::skip("the proof with a second z3", "install z3 (Debian: z3)"));
    found.ok().map(|_| "z3".into())
}

fn prove(z3: &Path, arguments: &[&str]) -> Output {
    let mut command = command(&[&["prove"], arguments].concat());
    command.env("Z3", z3).output().expect("the program runs")
}

fn induct(z3: &Path, version: Version, mutant: Option<&str>) -> Induction {
    let mutant = mutant.map(|it| mutants::find(it).expect(it));
    let protocol = Protocol::new(&assumptions::rules(version, mutant));
    let result = Solver::start(z3).and_then(|solver| induction::check(&protocol, solver));
    result.expect("the solver decides every obligation")
}

#[test]
fn a_solver_that_times_out_is_reported_as_such() {
    let Some(z3) = pinned_z3() else { return };
    let directory = tempfile::tempdir().expect("a temporary directory");
    let hurried = directory.path().join("z3");
    // A child process writes it, because a file that this process had open for writing might not be executable yet.
    let script = format!("#!/bin/sh\nexec '{}' \"$@\" -t:1", z3.display());
    let write = ["-c", r#"echo "$1" >"$0" && chmod +x "$0""#];
    let written = Command::new("sh")
        .args(write)
        .arg(&hurried)
        .arg(script)
        .status();
    assert!(written.expect("sh runs").success());
    let protocol = Protocol::new(&assumptions::rules(Version::Tv2, None));
    let result = Solver::start(&hurried).and_then(|solver| induction::check(&protocol, solver));
    let error = result.expect_err("a millisecond is too short").to_string();
    assert!(error.contains("timed out"), "{error}");
}

#[test]
#[ignore = "long"]
fn the_theorems_are_proved_and_every_default_scenario_refines_the_protocol() {
    let _cores = cpu::reserve(1);
    let Some(z3) = pinned_z3() else { return };
    let output = prove(&z3, &["--json"]);
    let report = json(&output);
    assert_eq!(code(&output), 0, "{report:#}");
    assert_eq!(report["verdict"], "proved");
    for (version, proof) in [(Version::Tv2, &report), (Version::Tv1, &report["tv1"])] {
        let runs = proof["refinement"].as_array().expect("a list");
        let names = Vec::from_iter(runs.iter().map(|it| &it["scenario"]));
        assert_eq!(
            names,
            Vec::from_iter(assumptions::scenarios(version).map(|it| it.name.as_str()))
        );
        for run in runs {
            assert!(run["transitions"].as_u64() > Some(0), "{run}");
            if version == Version::Tv2 {
                assert_eq!(run["excluded"] != 0, run["scenario"] == "operator", "{run}");
            }
        }
    }
    let production = report["production"].as_array().expect("a list");
    let actions = |result: &serde_json::Value| result["actions"].as_array().map(Vec::len);
    // Each action of the coordinator except `allocate_elsewhere` and `elect`, and those of a partition that loses nothing.
    assert_eq!(
        Vec::from_iter(production.iter().map(actions)),
        [Some(13), Some(5), Some(12)]
    );
}

#[test]
fn each_assumption_has_an_execution_that_needs_no_solver() {
    let without = |name: &str| prove(Path::new("/no/such/z3"), &["--without", name, "--json"]);
    for (name, assumption) in assumptions::NAMES.into_iter().zip(assumptions::ASSUMPTIONS) {
        let output = without(name);
        assert_eq!(code(&output), 1, "{}", stderr(&output));
        assert_eq!(json(&output)["assumption"], assumption);
    }
    assert_eq!(code(&without("no-such-assumption")), 2);
}

#[test]
#[ignore = "nightly"]
fn the_systems_solver_agrees() {
    let _cores = cpu::reserve(1);
    let Some(z3) = system_z3() else { return };
    for version in [Version::Tv1, Version::Tv2] {
        let result = induct(&z3, version, None);
        assert!(result.holds(), "{result:#?}");
    }
    assert_mutants_break_the_induction(&z3);
}

#[test]
#[ignore = "nightly"]
fn mutants_break_the_induction_at_the_action_that_they_change() {
    let _cores = cpu::reserve(1);
    let Some(z3) = pinned_z3() else { return };
    assert_mutants_break_the_induction(&z3);
}

fn assert_mutants_break_the_induction(z3: &Path) {
    for (version, mutant, action, violated) in [
        (Version::Tv2, "M01c", "retry_end_txn", "end_response"),
        (Version::Tv2, "M07", "fence", "init_response"),
        (Version::Tv2, "M19b", "fence", "issued_range"),
        (Version::Tv2, "M19c", "end_txn", "last_epoch_is_reserved"),
        (Version::Tv2, "M33", "append", "S5"),
        (Version::Tv2, "M66b", "init_bump", "issued_range"),
        (Version::Tv1, "M03", "write_marker", "stale_verification"),
        (Version::Tv1, "M32a", "write_marker", "S4"),
    ] {
        let step = induct(z3, version, Some(mutant))
            .counterexample
            .expect(mutant);
        assert_eq!(
            (&*step.action, step.violated.name),
            (action, violated),
            "{step:#?}"
        );
    }
}

#[test]
fn a_failed_induction_shows_the_step_and_a_reachable_violation() {
    let Some(z3) = pinned_z3() else { return };
    let output = prove(&z3, &["--mutant", "M19b"]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(code(&output), 1, "{text}");
    for expected in [
        "Induction fails when InitProducerId aborts the ongoing transaction",
        "log before  Ongoing A/32766",
        "log after   Prepare A/32767",
        "In scenario exhaustion",
        "violates S14",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
}

#[test]
#[ignore = "long"]
fn a_rule_that_the_abstract_protocol_does_not_read_breaks_the_refinement() {
    let _cores = cpu::reserve(1);
    let Some(z3) = pinned_z3() else { return };
    let output = prove(&z3, &["--mutant", "M14d", "--json"]);
    let report = json(&output);
    assert_eq!(code(&output), 1, "{report:#}");
    assert_eq!(report["verdict"], "not_refined");
    let failure = &report["refinement"][0]["failure"];
    assert_eq!(failure["mismatch"]["kind"], "guard");
    let trace = failure["trace"].as_array().expect("a list");
    let last = trace.last().and_then(|it| it.as_str()).expect("a step");
    assert!(last.contains("init_producer_id"), "{last}");
}

#[test]
fn without_a_result_from_the_solver_nothing_is_proved() {
    for (z3, expected) in [
        ("/no/such/z3", "pip install z3-solver"),
        // It exits at once.
        ("true", "stopped responding"),
    ] {
        let output = prove(Path::new(z3), &[]);
        assert_eq!((code(&output), &*output.stdout), (2, &[][..]));
        assert!(stderr(&output).contains(expected), "{}", stderr(&output));
    }
}
