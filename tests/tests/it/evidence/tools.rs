//! Runs the three commands on generated files.

use std::ffi::OsStr;
use std::fs;
use std::net::SocketAddr;
use std::process::Command;

use fencepost_tests::program::program;
use serde_json::Value;

use crate::evidence::history::Batch;
use crate::evidence::segments::{dump, segment};

/// The result of a command with `--json`.
pub(crate) struct Report {
    pub code: i32,
    /// Null if the command printed only an error.
    pub json: Value,
    output: String,
}

impl Report {
    fn of(arguments: &[&str], subject: impl AsRef<OsStr>, flags: &[&str]) -> Self {
        let mut command = Command::new(program());
        command
            .args(arguments)
            .arg(subject)
            .args(flags)
            .arg("--json");
        let output = command.output().expect("the program runs");
        let report = Self {
            code: output.status.code().expect("an exit code"),
            json: serde_json::from_slice(&output.stdout).unwrap_or_default(),
            output: String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        };
        assert!(report.code <= 2, "{}", report.output);
        report
    }

    /// Whether the JSON has a positive number or a non-empty list there.
    pub(crate) fn has(&self, pointer: &str) -> bool {
        self.json.pointer(pointer).is_some_and(|it| {
            it.as_u64() > Some(0) || it.as_array().is_some_and(|it| !it.is_empty())
        })
    }

    /// The exit code for the evidence itself. If `explain` has searched for a trace, its exit code describes only that search.
    pub(crate) fn verdict(&self) -> i32 {
        if self.has("/ways") { 0 } else { self.code }
    }

    pub(crate) fn mentions(&self, text: &str) -> bool {
        self.output.contains(text)
    }

    /// Fails with the command's output and its input unless the condition holds.
    pub(crate) fn require(&self, condition: bool, what: &str, input: &str) -> Result<(), String> {
        match condition {
            true => Ok(()),
            false => Err(format!(
                "expected {what}, got exit code {}: {}\n{input}",
                self.code, self.output
            )),
        }
    }
}

fn saved(text: &str) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(&file, text).expect("the file is writable");
    file
}

pub(crate) fn validate(recording: &str, is_tv2: bool, allow_expiry: bool) -> Report {
    let mut flags = vec!["--transaction-version", if is_tv2 { "2" } else { "1" }];
    flags.extend(allow_expiry.then_some("--allow-expiry"));
    Report::of(&["validate"], saved(recording).path(), &flags)
}

/// Audits a partition directory with these segments.
pub(crate) fn audit(segments: &[Vec<u8>]) -> Report {
    let directory = tempfile::tempdir().expect("a temporary directory");
    for (index, bytes) in segments.iter().enumerate() {
        let path = directory.path().join(format!("{index:020}.log"));
        fs::write(path, bytes).expect("the directory is writable");
    }
    Report::of(&["txn", "audit", "--files"], directory.path(), &[])
}

/// Runs `txn audit` and `explain` on the partitions of one topic, and returns their dump too.
pub(crate) fn inspect_partitions(logs: &[Vec<Batch>]) -> ([Report; 2], String) {
    let root = tempfile::tempdir().expect("a temporary directory");
    let (mut directories, mut text) = (Vec::new(), String::new());
    for (index, log) in logs.iter().enumerate() {
        let name = format!("orders-{index}");
        let directory = root.path().join(&name);
        fs::create_dir(&directory).expect("the directory is writable");
        fs::write(directory.join("0.log"), segment(log)).expect("the directory is writable");
        directories.push(directory.display().to_string());
        text += &dump(log, true).replace("orders-0", &name);
    }
    let others = Vec::from_iter(directories[1..].iter().map(String::as_str));
    let audited = Report::of(&["txn", "audit", "--files"], &directories[0], &others);
    ([audited, explain(&text)], text)
}

/// Audits the last hour of the topic `orders`.
pub(crate) fn audit_last(broker: SocketAddr) -> Report {
    let flags = ["--last", "1h", "--bootstrap", &broker.to_string()];
    Report::of(&["txn", "audit"], "orders", &flags)
}

/// The search for a trace is not the subject here, so it is cut short.
pub(crate) fn explain(text: &str) -> Report {
    let flags = [
        "smoke",
        "--rules",
        "tv2",
        "--threads",
        "1",
        "--max-states",
        "20",
    ];
    Report::of(&["explain"], saved(text).path(), &flags)
}
