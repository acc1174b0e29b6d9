//! Builds each binary once, in the caller's profile.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// The root of the project.
///
/// # Panics
/// Never: this package lies in a folder of it.
#[must_use]
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("the tests have a parent folder")
        .to_owned()
}

/// Its path. The environment variable `FENCEPOST` selects another binary, such as an earlier release.
///
/// # Panics
/// If it does not build.
pub fn program() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| {
        if let Some(other) = std::env::var_os("FENCEPOST") {
            return other.into();
        }
        build("fencepost")
    })
}

/// The path of `fencepost-model`.
///
/// # Panics
/// If it does not build.
pub fn model_program() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| build("fencepost-model"))
}

fn build(binary: &str) -> PathBuf {
    let mut build = Command::new(env!("CARGO"));
    // ring's build script watches these variables of the calling package, so cargo would rebuild it and all its dependants.
    for (name, _) in std::env::vars_os() {
        if name
            .to_str()
            .is_some_and(|it| it.starts_with("CARGO_PKG_") || it.starts_with("CARGO_MANIFEST_"))
        {
            build.env_remove(name);
        }
    }

    build.args(["build", "--quiet", "--bin", binary]);
    let here = std::env::current_exe().expect("a test has a path");
    let profile = here
        .ancestors()
        .nth(2)
        .expect("a test lies in target/PROFILE/deps");
    if profile.ends_with("release") {
        build.arg("--release");
    }
    let built = build.current_dir(root()).status().expect("cargo runs");
    assert!(built.success(), "the program does not build");
    profile.join(binary)
}
