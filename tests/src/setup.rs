//! Installs what a test needs on first use, and reports tests that cannot run on this machine.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use crate::program::root;

/// The exit code of `tests/clients/install` for an absent runtime (`EX_UNAVAILABLE`).
const RUNTIME_ABSENT: i32 = 69;

/// A runtime that this machine lacks. The text names what to install.
#[derive(Debug)]
pub struct Missing(pub String);

/// The directory of installed programs and their logs.
#[must_use]
pub fn folder() -> PathBuf {
    root().join("target/clients")
}

/// Fetches and builds a part of `tests/clients/install`, unless it is up to date.
///
/// # Errors
/// If the part's runtime is absent.
///
/// # Panics
/// If the download or the build fails: that is no reason to skip a test.
pub fn install(part: &str) -> Result<(), Missing> {
    static INSTALLED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let installed = || INSTALLED.lock().unwrap_or_else(PoisonError::into_inner);
    if installed().contains(part) {
        return Ok(());
    }
    // Other threads and other test processes share the directory. Maven's downloads must not run concurrently either.
    let tool = match part {
        "browser" | "javascript" | "platformatic" | "python" | "quix" | "rust" => part,
        "copier-go" | "go" | "kafka-go" | "sarama" => "go",
        _ => "maven",
    };
    fs::create_dir_all(folder()).expect("target/ is writable");
    let lock = File::create(folder().join(format!("{tool}.lock"))).expect("target/ is writable");
    lock.lock().expect("the file system supports locks");
    if installed().contains(part) {
        return Ok(());
    }

    // A compiler must not take the CPU from concurrent tests, whose clients have deadlines.
    let mut script = Command::new("nice");
    script.arg(root().join("tests/clients/install"));
    let output = script.arg(part).output().expect("the script starts");
    let stdout = String::from_utf8_lossy(&output.stdout);
    if output.status.code() == Some(RUNTIME_ABSENT) {
        return Err(Missing(stdout.trim().to_owned()));
    }
    assert!(
        output.status.success(),
        "`tests/clients/install {part}` failed (its first run needs the network):\n{stdout}{}",
        String::from_utf8_lossy(&output.stderr)
    );
    installed().insert(part.to_owned());
    Ok(())
}

/// The command that runs class `main` of the Java program installed as `name`.
#[must_use]
pub fn java(name: &str, main: &str) -> Command {
    let classes = folder().join(name);
    let mut command = Command::new("java");
    command
        // The compression libraries and RocksDB use JNI, which the JVM otherwise warns about.
        .arg("--enable-native-access=ALL-UNNAMED")
        .args(["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"])
        .arg(format!("{0}:{0}/lib/*", classes.display()))
        .arg(main);
    command
}

/// Reports that `what` was not tested.
///
/// # Panics
/// With `FENCEPOST_REQUIRE_ALL=1`, which CI sets.
pub fn skip(what: &str, reason: &str) {
    let required = std::env::var_os("FENCEPOST_REQUIRE_ALL").is_some_and(|all| all == "1");
    assert!(
        !required,
        "FENCEPOST_REQUIRE_ALL=1 forbids skipping {what}: {reason}"
    );
    // The test runner captures `eprintln!` and hides it when the test passes.
    let line = format!("SKIPPED: {what}: {reason}\n");
    io::stderr()
        .write_all(line.as_bytes())
        .expect("stderr is open");
}
