//! Separate hosts and mounted file systems. `.ci/nightly hosts` runs these tests, which need Linux namespaces.

mod network;
mod offsite;
mod targets;

use std::process::Command;
use std::{env, fs};

use fencepost_tests::program::program;
use tempfile::NamedTempFile;

/// Set inside the namespaces. It names a file that shows that the test has run.
const RESULT: &str = "FENCEPOST_ISOLATED_RESULT";

/// Runs the test of this name again in new namespaces, and `body` there. No packet can leave them, and their processes and mounts
/// end with the test, after half an hour at most.
fn isolated(name: &str, body: impl FnOnce()) {
    if let Some(result) = env::var_os(RESULT) {
        sh("ip link set lo up; mount -t tmpfs tmpfs /run");
        body();
        return fs::write(result, "passed").unwrap();
    }
    let result = NamedTempFile::new().unwrap();
    let mut command = Command::new("timeout");
    command.args("--signal KILL 30m unshare --net --pid --kill-child --mount-proc".split(' '));
    if sh("id -u") != "0" {
        command.arg("--map-root-user");
    }
    command
        .arg(env::current_exe().unwrap())
        .args(["--ignored", "--nocapture", "--exact", name])
        .env(RESULT, result.path())
        .env("FENCEPOST", program())
        // Java would use an old address for 30 s.
        .env("JAVA_TOOL_OPTIONS", "-Dsun.net.inetaddr.ttl=1");
    assert!(command.status().unwrap().success());
    assert_eq!(fs::read_to_string(result).unwrap(), "passed");
}

/// Runs a script that must succeed, and returns its output.
#[track_caller]
fn sh(script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).output().unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    assert!(output.status.success(), "{script}: {stdout}{stderr}");
    stdout.trim().to_owned()
}
