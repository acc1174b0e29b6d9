//! The workspace in `target/faults`: copies of the state machines, storage and broker with faults injected, and their
//! dependants.
//!
//! Packages that the faults affect are under `faulty/`. The others keep their workspace-relative paths, by which cargo
//! identifies them, so their artifacts from the real workspace's test build are reused.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::switch::{module, switched};
use crate::table::Fault;

/// The test packages that must detect every fault: one for the state machines, one for the surrounding code. The second does
/// not depend on the model.
pub(crate) const TESTS: [&str; 2] = ["fencepost-faults-found", "fencepost-faults-simulated"];

/// The packages that get faults, and the directories of their copies. These directories must never have been symlinks, because
/// writing through one would change the real sources.
const COPIES: [(&str, &str); 4] = [
    ("impl", "faulty/cores"),
    ("impl/storage", "faulty/disk"),
    ("impl/cluster", "faulty/replication"),
    ("impl/broker", "faulty/node"),
];

/// Unmodified packages: those that no fault can affect, and those that depend on the copies.
const LINKS: &[(&str, &str)] = &[
    ("impl/tls", "impl/tls"),
    ("spec", "spec"),
    ("checker/junit", "checker/junit"),
    ("checker/search", "checker/search"),
    ("conformance/harness", "faulty/harness"),
    ("impl/wire", "faulty/wire"),
    ("impl/admin", "faulty/admin"),
    ("conformance/lockstep", "faulty/lockstep"),
    ("conformance/simulation", "faulty/simulation"),
    ("conformance", "faulty/conformance"),
];

/// The packages of the CLI that are not part of the copy.
const COMMAND_LINE: [&str; 4] = [
    "checker",
    "checker/explorer",
    "checker/model",
    "conformance/bench",
];

/// The CLI's own dependencies are appended, so that every package gets the same features as in the CLI's build.
const TESTS_MANIFEST: &str = r#"[package]
name = "fencepost-faults-found"
version.workspace = true
edition.workspace = true

[[test]]
name = "lockstep"
path = "found/lockstep.rs"

[[test]]
name = "cases"
path = "found/cases.rs"

[[test]]
name = "syscalls"
path = "found/syscalls.rs"

[[test]]
name = "journal"
path = "found/journal.rs"

[[bin]]
name = "faulty-broker"
path = "found/broker.rs"
test = false

[dependencies]
fencepost-broker.workspace = true
fencepost.workspace = true
fencepost-spec.workspace = true
fencepost-lockstep.workspace = true
fencepost-conformance.workspace = true
"#;

const SIMULATED_MANIFEST: &str = r#"[package]
name = "fencepost-faults-simulated"
version.workspace = true
edition.workspace = true

[[test]]
name = "simulation"
path = "../tests/found/simulation.rs"

[dependencies]
fencepost.workspace = true
fencepost-simulation.workspace = true
"#;

/// The location of the copy.
#[derive(Clone, Debug)]
pub(crate) struct Workspace {
    root: PathBuf,
    /// The root of the copied workspace.
    pub folder: PathBuf,
    /// Cargo's target directory.
    pub target: PathBuf,
}

impl Workspace {
    /// For the repository at `root`.
    pub(crate) fn new(root: &Path) -> Self {
        let target = match std::env::var_os("CARGO_TARGET_DIR") {
            Some(folder) => root.join(folder),
            None => root.join("target"),
        };
        Self {
            root: root.to_owned(),
            folder: target.join("faults"),
            target,
        }
    }

    /// Writes the workspace. Unchanged files are left untouched, so that cargo does not rebuild them.
    ///
    /// # Errors
    /// If an edit does not apply, or a file cannot be read or written.
    pub(crate) fn write(&self, faults: &[Fault]) -> Result<(), String> {
        for (package, copy) in COPIES {
            self.write_copy(package, copy, faults)?;
        }
        self.put("faulty/cores/src/fault.rs", &module(faults))?;
        self.put("Cargo.toml", &manifest(&self.read("Cargo.toml")?))?;
        self.put("Cargo.lock", &self.read("Cargo.lock")?)?;
        for (from, to) in LINKS {
            self.link(from, to)?;
        }
        let mut dependencies = BTreeSet::new();
        for package in COMMAND_LINE {
            let manifest = self.read(&format!("{package}/Cargo.toml"))?;
            dependencies.extend(foreign_dependencies(&manifest));
        }
        let tests = TESTS_MANIFEST.to_owned()
            + &String::from_iter(dependencies)
            + "\n[dev-dependencies]\nkafka-protocol.workspace = true\n";
        self.put("faulty/tests/Cargo.toml", &tests)?;
        self.put("faulty/tests/src/lib.rs", "")?;
        self.put("faulty/simulated/Cargo.toml", SIMULATED_MANIFEST)?;
        self.put("faulty/simulated/src/lib.rs", "")?;
        self.link("conformance/faults/found", "faulty/tests/found")
    }

    fn write_copy(&self, package: &str, copy: &str, faults: &[Fault]) -> Result<(), String> {
        // Injected faults cause warnings such as unreachable code.
        let lints = (
            "[lints]\nworkspace = true",
            "[lints.rust]\nwarnings = \"allow\"",
        );
        let manifest = self.read(&format!("{package}/Cargo.toml"))?;
        let manifest = manifest.replace(lints.0, lints.1);
        self.put(&format!("{copy}/Cargo.toml"), &manifest)?;
        let folder = self.root.join(package);
        let sources = folder.join("src");
        for path in files(&sources).map_err(|error| named(&sources, &error))? {
            let below = |folder: &Path| {
                let path = path.strip_prefix(folder).unwrap_or(&path);
                path.to_string_lossy().into_owned()
            };
            let file = below(&self.root.join("impl"));
            let text = self.read(&format!("impl/{file}"))?;
            let mut text = switched(&file, &text, faults)?;
            if file == "src/lib.rs" {
                text.push_str("\npub mod fault;\n");
            }
            self.put(&format!("{copy}/{}", below(&folder)), &text)?;
        }
        // A stale `a.rs` from an earlier run would conflict with a new `a/mod.rs`.
        let copied = self.folder.join(copy).join("src");
        for path in files(&copied).map_err(|error| named(&copied, &error))? {
            let relative = path.strip_prefix(&copied).unwrap_or(&path);
            if relative != Path::new("fault.rs") && !sources.join(relative).exists() {
                fs::remove_file(&path).map_err(|error| named(&path, &error))?;
            }
        }
        Ok(())
    }

    fn read(&self, file: &str) -> Result<String, String> {
        let path = self.root.join(file);
        fs::read_to_string(&path).map_err(|error| named(&path, &error))
    }

    fn put(&self, file: &str, text: &str) -> Result<(), String> {
        let path = self.folder.join(file);
        if fs::read_to_string(&path).is_ok_and(|there| there == text) {
            return Ok(());
        }
        let written = above(&path).and_then(|()| fs::write(&path, text));
        written.map_err(|error| named(&path, &error))
    }

    fn link(&self, from: &str, to: &str) -> Result<(), String> {
        let (from, path) = (self.root.join(from), self.folder.join(to));
        match fs::read_link(&path) {
            Ok(there) if there == from => return Ok(()),
            // The target directory came from another checkout.
            Ok(_) => fs::remove_file(&path).map_err(|error| named(&path, &error))?,
            Err(_) => {}
        }
        let linked = above(&path).and_then(|()| symlink(&from, &path));
        linked.map_err(|error| named(&path, &error))
    }
}

/// The repository's manifest with the copy's members, so that profiles, lints and versions are the same.
fn manifest(root: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for line in root.lines() {
        if line.starts_with("default-members") {
            continue;
        }
        lines.push(if line.starts_with("members") {
            "members = [\"faulty/tests\", \"faulty/simulated\"]".to_owned()
        } else {
            let moved = LINKS.iter().chain(&COPIES);
            moved.fold(line.to_owned(), |line, (from, to)| {
                line.replace(&format!("path = \"{from}\""), &format!("path = \"{to}\""))
            })
        });
    }
    lines.join("\n") + "\n"
}

/// The dependencies of a manifest that are not packages of this repository.
fn foreign_dependencies(manifest: &str) -> Vec<String> {
    let lines = manifest.lines().map(str::trim);
    let dependencies = lines
        .skip_while(|line| *line != "[dependencies]")
        .skip(1)
        .take_while(|line| !line.starts_with('['));
    let foreign = dependencies.filter(|line| {
        !line.is_empty() && !line.starts_with('#') && !line.starts_with("fencepost")
    });
    foreign.map(|line| format!("{line}\n")).collect()
}

fn above(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)
}

fn named(path: &Path, error: &io::Error) -> String {
    format!("{}: {error}", path.display())
}

#[cfg(unix)]
fn symlink(from: &Path, to: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(from, to)
}

#[cfg(windows)]
fn symlink(from: &Path, to: &Path) -> io::Result<()> {
    std::os::windows::fs::symlink_dir(from, to)
}

/// Every source file under a directory.
fn files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|it| it == "rs") {
                found.push(path);
            }
        }
    }
    Ok(found)
}
