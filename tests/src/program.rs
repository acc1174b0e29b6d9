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
        // Cargo has built it for the checker's own tests, with their settings.
        match std::env::var_os("CARGO_BIN_EXE_fencepost") {
            Some(built) => built.into(),
            None => build("fencepost"),
        }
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

/// Cargo, without the variables that describe this package. Build scripts such as ring's watch them, so cargo would rebuild those
/// packages and all their dependants, and again for the next command.
fn cargo() -> Command {
    let mut cargo = Command::new(env!("CARGO"));
    for (name, _) in std::env::vars_os() {
        let describes_package = name.to_str().is_some_and(|it| {
            it.starts_with("CARGO_PKG_") || it.starts_with("CARGO_MANIFEST_") || it == "OUT_DIR"
        });
        if describes_package {
            cargo.env_remove(name);
        }
    }
    cargo
}

fn profile_directory() -> PathBuf {
    let test = std::env::current_exe().expect("a test has a path");
    let profile = test.ancestors().nth(5);
    profile
        .expect("a test lies in target/PROFILE/build/PACKAGE/HASH/out")
        .to_owned()
}

fn build(binary: &str) -> PathBuf {
    let mut build = cargo();
    build.args(["build", "--quiet", "--bin", binary]);
    let profile = profile_directory();
    if profile.ends_with("release") {
        build.arg("--release");
    }
    let built = build.current_dir(root()).status().expect("cargo runs");
    assert!(built.success(), "the program does not build");
    profile.join(binary)
}

#[cfg(test)]
mod tests {
    use std::{env, fs};

    use super::{cargo, profile_directory};

    #[test]
    fn no_build_script_sees_a_watched_variable_of_this_package() {
        let packages = fs::read_dir(profile_directory().join("build")).unwrap();
        let units = packages.flat_map(|it| fs::read_dir(it.unwrap().path()).unwrap());
        let outputs: String = units
            .filter_map(|it| fs::read_to_string(it.unwrap().path().join("run/stdout")).ok())
            .collect();
        let names_package = |value: String| {
            value.contains(env!("CARGO_PKG_NAME")) || value == env!("CARGO_MANIFEST_DIR")
        };
        let watched: Vec<_> = outputs
            .lines()
            .filter_map(|line| Some(line.split_once("rerun-if-env-changed=")?.1))
            .filter(|name| env::var(name).is_ok_and(names_package))
            .collect();
        assert!(!watched.is_empty(), "ring watches CARGO_PKG_NAME");
        let cargo = cargo();
        for name in watched {
            let is_removed = cargo.get_envs().any(|it| it == (name.as_ref(), None));
            assert!(is_removed, "{name} would rebuild the workspace");
        }
    }
}
