//! `.ci/release`, in a repository whose three parts only log that they ran.

use crate::support::{code, root};
use std::fs;
use std::process::Command;

const NIGHTLY: &str = r#"#!/bin/sh
[ "$1" = --list ] && exec printf 'first\nmutation\nsimulate\n'
printf '%s=%s ' "$1" "$FENCEPOST_PERCENT" >>ran
[ -z "$BESIDE" ] || BESIDE= .ci/release "$BESIDE"
[ "$1" != "$FAILING" ]
"#;
const COMMIT: &str = "git add .ci && git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm change";

#[test]
fn a_release_run_repeats_only_what_has_not_passed_on_this_code() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    let path = |name| directory.path().join(name);
    let run = |script: &str| {
        fs::write(path("ran"), "").expect("a writable file");
        let output = Command::new("sh")
            .args(["-c", script])
            .current_dir(directory.path())
            .output();
        let status = code(&output.expect("sh runs"));
        format!(
            "{}exit {status}",
            fs::read_to_string(path("ran")).expect("the log")
        )
    };
    let page = || fs::read_to_string(path(".ci/release.md")).expect("the page");
    fs::write(path("nightly"), NIGHTLY).expect("a writable file");
    fs::copy(root().join(".ci/release"), path("release")).expect("the script");
    run("git init -q && mkdir .ci && install nightly release .ci");
    assert_eq!(run(COMMIT), "exit 0");

    assert_eq!(run(".ci/release first"), "first=100 exit 0");
    assert!(page().contains("| passed |\n\n**Not run:** simulate.\n"));
    assert_eq!(run("FAILING=simulate .ci/release"), "simulate=1 exit 1");
    assert!(page().contains("| failed |\n"));
    assert_eq!(run(".ci/release unknown"), "exit 2");
    assert_eq!(run("echo >>.ci/nightly && .ci/release"), "exit 2");
    run(COMMIT);
    assert_eq!(run(".ci/release --missing"), "simulate=1 exit 0");
    assert_eq!(run(".ci/release"), "first=100 exit 0");
    assert_eq!(run(".ci/release"), "exit 0");
    run("rm .ci/release.md && BESIDE=simulate .ci/release first");
    assert_eq!(page().matches("| passed |").count(), 2);
    assert!(page().ends_with("**Not run:** mutation.\n"));
    assert_eq!(run(".ci/release --measurements"), "mutation=5 exit 0");
}
