//! Shows that lockstep, the conformance cases, the simulator and the system-call checks can fail: bugs are injected into a copy
//! of the implementation, and each must be detected.
//!
//! The lists described in [`table`] hold the bugs as source edits. All are compiled in at once, each behind a run-time switch.
//! The copy is a separate workspace in `target/faults`, so production code needs no hooks. It is built in the same profile as
//! this program. Arguments are passed to `cargo test`.

mod edit;
mod switch;
mod table;
mod workspace;

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use workspace::Workspace;

fn root() -> PathBuf {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.ancestors().nth(2).unwrap_or(here).to_owned()
}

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

/// Returns whether every fault was detected.
fn run() -> Result<bool, String> {
    let workspace = Workspace::new(&root());
    workspace.write(&table::all()?)?;
    let mut cargo = Command::new(env!("CARGO"));
    // ring's build script watches these variables of the calling package, so cargo would rebuild it and all its dependants.
    for (name, _) in std::env::vars_os() {
        if name
            .to_str()
            .is_some_and(|it| it.starts_with("CARGO_PKG_") || it.starts_with("CARGO_MANIFEST_"))
        {
            cargo.env_remove(name);
        }
    }

    // Sharing the target directory avoids rebuilding packages that the faults do not affect.
    let status = cargo
        .arg("test")
        .args((!cfg!(debug_assertions)).then_some("--release"))
        .args(workspace::TESTS.iter().flat_map(|it| ["--package", it]))
        .args(std::env::args_os().skip(1))
        .current_dir(&workspace.folder)
        .env("CARGO_TARGET_DIR", &workspace.target)
        .status();
    status
        .map(|it| it.success())
        .map_err(|error| format!("cannot start cargo: {error}"))
}
