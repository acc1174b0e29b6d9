//! Shows that lockstep, the conformance cases, the simulator and the system-call checks can fail: bugs are injected into a copy
//! of the implementation, and the tests in `found/` must detect each.
//!
//! The lists described in [`table`] hold the bugs as source edits. The copy is built in the same profile as this program. Arguments
//! are passed to `cargo test`.

mod edit;
mod switch;
mod table;

use std::env;
use std::process::ExitCode;

use fencepost_faults::{PatchedCopy, Result};

const PACKAGES: [&str; 3] = [
    "fencepost-faults-conform",
    "fencepost-faults-found",
    "fencepost-faults-simulated",
];
const TESTS: [&str; 7] = [
    "cases",
    "conform",
    "journal",
    "lockstep",
    "refinement",
    "simulation",
    "syscalls",
];

/// The changes to the workspace's manifest.
const MANIFEST: [(&str, &str); 3] = [
    // These packages compile only with the switches.
    (
        "\nmembers = [",
        "\nmembers = [\"tests/faults/found\", \"tests/faults/found/conform\", \"tests/faults/found/simulation\", ",
    ),
    // The copy shares the target directory, to reuse its dependencies. Without another version, it would overwrite the real crates too.
    (
        concat!("\nversion = \"", env!("CARGO_PKG_VERSION")),
        concat!("\nversion = \"", env!("CARGO_PKG_VERSION"), "+faults"),
    ),
    // Injected faults cause warnings such as unreachable code.
    (
        "[workspace.lints.rust]",
        "[workspace.lints.rust]\nwarnings = \"allow\"",
    ),
];

fn main() -> ExitCode {
    match run() {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn patched(file: &str, mut text: String, faults: &[table::Fault]) -> Result<String> {
    if let Some(file) = file.strip_prefix("impl/") {
        return Ok(switch::switched(file, &text, faults)?);
    }
    for (before, after) in MANIFEST.iter().filter(|_| file == "Cargo.toml") {
        if !text.contains(before) {
            return Err(format!("Cargo.toml lacks `{before}`").into());
        }
        text = text.replace(before, after);
    }
    Ok(text)
}

/// Returns whether every fault was detected.
fn run() -> Result<bool> {
    let faults = table::all()?;
    let copy = PatchedCopy::open("faults")?;
    copy.write("fault", &switch::module(&faults), |file, text| {
        patched(file, text, &faults)
    })?;
    let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    let mut cargo = copy.cargo("test", &copy.root.join(target));
    cargo.args((!cfg!(debug_assertions)).then_some("--release"));
    cargo.args(PACKAGES.iter().flat_map(|package| ["--package", package]));
    // Without a selection, Cargo would run the checker's tests too.
    if !env::args().any(|argument| argument == "--test" || argument.starts_with("--test=")) {
        cargo.args(TESTS.iter().flat_map(|test| ["--test", test]));
    }
    Ok(cargo.args(env::args_os().skip(1)).status()?.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_patch_finds_its_lines() -> Result<()> {
        let faults = table::all()?;
        let root = PatchedCopy::open("faults")?.root;
        let edits = faults.iter().flat_map(|fault| &fault.edits);
        let files = edits.map(|edit| format!("impl/{}", edit.file));
        for file in files.chain(["Cargo.toml".to_owned()]) {
            let text = std::fs::read_to_string(root.join(&file));
            let text = text.unwrap_or_else(|error| panic!("{file}: {error}"));
            if let Err(error) = patched(&file, text, &faults) {
                panic!("tests/faults: {error}");
            }
        }
        Ok(())
    }
}
