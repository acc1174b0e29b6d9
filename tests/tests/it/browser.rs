//! The Explorer in a headless Chromium: `tests/browser/`, run by Node.js.
//!
//! Without Node.js or Chromium it is reported as `SKIPPED`; with `FENCEPOST_REQUIRE_ALL=1` it fails.

use crate::support::{program, root};
use fencepost_tests::cpu;
use fencepost_tests::setup::{Missing, install, skip};
use std::env;
use std::path::PathBuf;
use std::process::Command;

/// The programs to try unless `CHROMIUM` names one. The headless shell needs half the CPU time of the complete browser.
const BROWSERS: [&str; 5] = [
    "chromium-headless-shell",
    "chromium",
    "chromium-browser",
    "google-chrome",
    "google-chrome-stable",
];

fn on_path(name: &str) -> Option<PathBuf> {
    let folders = env::var_os("PATH")?;
    let mut files = env::split_paths(&folders).map(|folder| folder.join(name));
    files.find(|file| file.is_file())
}

/// Installs the test's packages and returns the browser's path.
pub(crate) fn set_up() -> Result<PathBuf, Missing> {
    let named = env::var_os("CHROMIUM").map(PathBuf::from);
    let chromium = named.or_else(|| BROWSERS.into_iter().find_map(on_path));
    let advice = "install Chromium (Debian: chromium), or set CHROMIUM to its path";
    let chromium = chromium.ok_or_else(|| Missing(advice.to_owned()))?;
    install("browser")?;
    Ok(chromium)
}

#[test]
fn the_explorer_works_in_a_browser() {
    run("explorer.test.js");
}

#[test]
fn the_drawing_works_in_a_browser() {
    run("drawing.test.js");
}

#[test]
fn the_search_form_works_in_a_browser() {
    run("ask.test.js");
}

#[test]
fn the_explorer_of_stateright_works_in_a_browser() {
    run("stateright.test.js");
}

fn run(file: &str) {
    let _cores = cpu::reserve(1);
    let chromium = match set_up() {
        Ok(chromium) => chromium,
        Err(Missing(reason)) => return skip("the Explorer in a browser", &reason),
    };
    let output = Command::new("node")
        // The default reporter depends on the Node.js version.
        .args(["--test", "--test-reporter=tap", file])
        .env("FENCEPOST", program())
        .env("CHROMIUM", chromium)
        .current_dir(root().join("tests/browser"))
        .output()
        .expect("Node.js runs");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{said}");
    let passed = said.lines().find_map(|line| line.strip_prefix("# pass "));
    let passed: usize = passed.and_then(|n| n.parse().ok()).unwrap_or(0);
    assert!(passed >= 5, "only {passed} tests ran: {said}");
}
