//! A patched copy of the repository. All injected bugs are compiled into it, each behind a run-time switch, so production code
//! needs no hooks.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A failure that ends the program.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The files that Git tracks or could track, and a directory for their copy.
#[derive(Debug)]
pub struct PatchedCopy {
    /// The root of the repository.
    pub root: PathBuf,
    /// The paths relative to it.
    pub files: Vec<String>,
    /// The directory of the copy, `tree`, and of the caller's own files.
    pub directory: PathBuf,
}

impl PatchedCopy {
    /// For a copy in `target/NAME`. Writes nothing.
    pub fn open(name: &str) -> Result<Self> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../..")
            .canonicalize()?;
        let listed = Command::new("git")
            .args("ls-files -z --cached --others --exclude-standard".split(' '))
            .current_dir(&root)
            .output()?;
        if !listed.status.success() {
            return Err(String::from_utf8_lossy(&listed.stderr).into());
        }
        let names = String::from_utf8(listed.stdout)?;
        // Cargo finds its configuration in a parent directory.
        let files = names
            .split('\0')
            .filter(|file| root.join(file).is_file() && !file.starts_with(".cargo/"));
        Ok(Self {
            files: files.map(str::to_owned).collect(),
            directory: root.join("target").join(name),
            root,
        })
    }

    /// Writes the copy. `patch` gets the path and text of each source file and manifest, and returns its new text. The switches
    /// become the module `fencepost::MODULE`, on which all patched crates depend.
    pub fn write(
        &self,
        module: &str,
        switches: &str,
        patch: impl Fn(&str, String) -> Result<String>,
    ) -> Result<()> {
        for file in &self.files {
            let mut bytes = fs::read(self.root.join(file))?;
            if file.ends_with(".rs") || file.ends_with(".toml") {
                bytes = patch(file, String::from_utf8(bytes)?)?.into();
            }
            if file == "impl/src/lib.rs" {
                bytes.extend(
                    format!("extern crate self as fencepost;\npub mod {module};\n").bytes(),
                );
            }
            self.put(file, &bytes)?;
            // Tests run scripts.
            let permissions = fs::metadata(self.root.join(file))?.permissions();
            fs::set_permissions(self.directory.join("tree").join(file), permissions)?;
        }
        self.put(&format!("impl/src/{module}.rs"), switches.as_bytes())?;
        // A stale `a.rs` would conflict with a new `a/mod.rs`.
        let list = self.directory.join("files.txt");
        let current = BTreeSet::from_iter(self.files.iter().map(String::as_str));
        for file in fs::read_to_string(&list).unwrap_or_default().lines() {
            if !current.contains(file) {
                fs::remove_file(self.directory.join("tree").join(file))?;
            }
        }
        Ok(fs::write(list, self.files.join("\n"))?)
    }

    /// Leaves an unchanged file untouched, so that Cargo does not rebuild it.
    fn put(&self, file: &str, bytes: &[u8]) -> Result<()> {
        let path = self.directory.join("tree").join(file);
        if !fs::read(&path).is_ok_and(|found| found == bytes) {
            fs::create_dir_all(path.parent().expect("the file is in the copy"))?;
            fs::write(path, bytes)?;
        }
        Ok(())
    }

    /// A Cargo command in the copy. The caller selects its own packages and targets.
    #[must_use]
    pub fn cargo(&self, subcommand: &str, target_directory: &Path) -> Command {
        let mut cargo = Command::new(env!("CARGO"));
        // ring's build script watches these variables of the calling package, so Cargo would rebuild it and all its dependants.
        for (name, _) in std::env::vars_os() {
            let text = name.to_string_lossy();
            if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
                cargo.env_remove(name);
            }
        }
        // With the checker selected, dependencies have the same features as in the binary.
        cargo
            .args([subcommand, "--package", "fencepost-checker"])
            .current_dir(self.directory.join("tree"))
            .env("CARGO_TARGET_DIR", target_directory);
        cargo
    }
}
