//! Runs `fencepost chaos` in a directory of its own.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use fencepost_tests::program::{program, root};
use fencepost_tests::setup::{self, folder, install};
use serde_json::Value;
use tempfile::TempDir;

/// The faults after which an application must restore or roll back its state.
pub(super) const STATEFUL_FAULTS: &str = "kill@EndTxn:default,kill@Produce:default,abortable-error@TxnOffsetCommit,sigterm@Produce,takeover@Produce,pending-offsets";

/// A shell script, with `command` as its arguments.
pub(super) fn script(text: &str, command: &[String]) -> Vec<String> {
    [&["sh", "-c", text, "sh"].map(String::from), command].concat()
}

/// A program of `tests/clients/applications` with its arguments. `None` if Python is absent.
pub(super) fn python(part: &str, program: &str) -> Option<Vec<String>> {
    install(part)
        .map_err(|missing| setup::skip(part, &missing.0))
        .ok()?;
    let mut words = program.split_whitespace();
    let file = root()
        .join("tests/clients/applications")
        .join(words.next()?);
    let paths = [folder().join(part).join("bin/python"), file].map(|it| it.display().to_string());
    Some(paths.into_iter().chain(words.map(String::from)).collect())
}

/// The working directory, and the options of every run in it.
pub(super) struct Fixture(pub(super) TempDir, &'static str);

impl Fixture {
    pub(super) fn new() -> Self {
        Self(TempDir::new().unwrap(), "")
    }

    pub(super) fn copier() -> Self {
        Self(TempDir::new().unwrap(), "--input input --output output")
    }

    pub(super) fn command(&self, options: &str, application: &[String]) -> Command {
        let options = format!("chaos --json {} {options} --", self.1);
        let mut command = Command::new(program());
        command
            .current_dir(&self.0)
            .env("TMPDIR", self.0.path())
            .env("PYTHONDONTWRITEBYTECODE", "1")
            .args(shlex::split(&options).unwrap())
            .args(application);
        command
    }

    /// Checks the exit code, and returns the report and stderr.
    pub(super) fn run(&self, options: &str, application: &[String], code: i32) -> (Value, String) {
        let output = self.command(options, application).output().unwrap();
        let [stdout, stderr] =
            [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
        assert_eq!(
            output.status.code(),
            Some(code),
            "{options} {application:?}\n{stdout}{stderr}"
        );
        (serde_json::from_str(&stdout).unwrap_or_default(), stderr)
    }

    /// Presses Ctrl-C as soon as stderr has this text, and returns the report.
    pub(super) fn interrupt(&self, options: &str, application: &[String], text: &str) -> Value {
        let mut command = self.command(options, application);
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut chaos = command.spawn().unwrap();
        let mut lines = BufReader::new(chaos.stderr.take().unwrap()).lines();
        assert!(lines.any(|it| it.unwrap().contains(text)), "no {text:?}");
        fencepost_harness::process::signal(chaos.id(), "INT").unwrap();
        let output = chaos.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(130));
        serde_json::from_slice(&output.stdout).unwrap()
    }
}

pub(super) fn runs<'a>(report: &'a Value, status: &str) -> Vec<&'a Value> {
    let runs = report["runs"].as_array().unwrap().iter();
    runs.filter(|it| it["status"] == status).collect()
}

pub(super) fn assert_mentions(text: &impl ToString, expected: &[&str]) {
    let text = text.to_string();
    for expected in expected {
        assert!(text.contains(expected), "no {expected:?} in {text}");
    }
}

/// Runs mostly wait, so they run concurrently.
pub(super) fn for_each<T: Sync>(cases: &[T], check: impl Fn(&T) + Sync) {
    std::thread::scope(|scope| {
        for case in cases {
            scope.spawn(|| check(case));
        }
    });
}
