//! Runs the tests of `packaging/copy_topic.py` between two brokers.

use std::process::Command;

use fencepost_tests::cpu;
use fencepost_tests::serve::restartable;
use fencepost_tests::setup::{folder, install, skip};

use crate::support::{root, stderr};

#[test]
fn a_copy_is_exact_or_is_rejected() {
    if let Err(missing) = install("python") {
        return skip("the script that copies a topic", &missing.0);
    }
    let _core = cpu::reserve(1);
    let (source, target) = (restartable(&[]), restartable(&[]));
    let output = Command::new(folder().join("python/bin/python"))
        .args(["-B", "-m", "pytest", "-q", "-p", "no:cacheprovider"])
        .arg(root().join("packaging/test_copy_topic.py"))
        .env("SOURCE", source.address().to_string())
        .env("TARGET", target.address().to_string())
        .output()
        .unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{report}{}", stderr(&output));
}
