//! The instrumented copy of the repository in `target/mutation`, and its build.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::Result;
use crate::instrument::instrumented;
use crate::sample::{self, Mutant};

const SWITCH: (&str, &str) = ("impl/src/mutant.rs", include_str!("switch.rs"));
const SWITCH_DECLARATION: (&str, &str) = (
    "impl/src/lib.rs",
    "extern crate self as fencepost;\npub mod mutant;\n",
);

pub(crate) struct Repository {
    root: PathBuf,
    files: Vec<String>,
}

impl Repository {
    pub(crate) fn open() -> Result<Self> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let listed = Command::new("git")
            .args([
                "ls-files",
                "-z",
                "--cached",
                "--others",
                "--exclude-standard",
            ])
            .current_dir(&root)
            .output()?;
        if !listed.status.success() {
            return Err(String::from_utf8_lossy(&listed.stderr).into());
        }
        let names = String::from_utf8(listed.stdout)?;
        // The copy would not keep the compiler wrapper executable, and builds no unit tests.
        let files = names
            .split('\0')
            .filter(|it| root.join(it).is_file() && !it.starts_with(".cargo/"));
        Ok(Self {
            files: files.map(str::to_owned).collect(),
            root: root.canonicalize()?,
        })
    }

    pub(crate) fn population(&self) -> Result<Vec<Mutant>> {
        let mut population = Vec::new();
        for file in &self.files {
            if let Some(area) = sample::area(file) {
                let source = fs::read_to_string(self.root.join(file))?;
                let mutants = sample::mutants(area, file, &source);
                population.extend(mutants.map_err(|error| format!("{file}: {error}"))?);
            }
        }
        Ok(population)
    }

    pub(crate) fn work_directory(&self) -> PathBuf {
        self.root.join("target/mutation")
    }

    /// Builds the checks with every mutant that compiles. Returns the program, and the numbers of the other mutants.
    pub(crate) fn build(&self, sample: &[Mutant]) -> Result<(PathBuf, BTreeSet<usize>)> {
        // Remembered, because finding them again would rebuild the crates that have them.
        let cache = self.work_directory().join("unviable.txt");
        let known = fs::read_to_string(&cache).unwrap_or_default();
        let line = |mutant: &Mutant| format!("{:016x}\n", mutant.id);
        let mut unviable: BTreeSet<_> = (0..sample.len())
            .filter(|it| known.contains(&line(&sample[*it])))
            .collect();
        loop {
            self.write(sample, &unviable)?;
            let Some(errors) = self.compile()? else {
                let program = "target/release/mutation-checks";
                return Ok((self.work_directory().join(program), unviable));
            };
            let culprits = culprits(&errors, sample, &unviable);
            if culprits.is_empty() {
                return Err(format!("the copy does not compile:\n{errors}").into());
            }
            unviable.extend(culprits);
            let lines = unviable.iter().map(|it| line(&sample[*it]));
            fs::write(&cache, String::from_iter(lines))?;
        }
    }

    fn write(&self, sample: &[Mutant], unviable: &BTreeSet<usize>) -> Result<()> {
        for file in &self.files {
            let mut bytes = fs::read(self.root.join(file))?;
            let mutants: Vec<_> = (0..)
                .zip(sample)
                .filter(|(number, it)| it.file == *file && !unviable.contains(number))
                .map(|(number, it)| (number, &it.site))
                .collect();
            if !mutants.is_empty() {
                bytes = instrumented(str::from_utf8(&bytes)?, &mutants).into();
            }
            if file == SWITCH_DECLARATION.0 {
                bytes.extend(SWITCH_DECLARATION.1.bytes());
            }
            self.put(file, &bytes)?;
        }
        self.put(SWITCH.0, SWITCH.1.as_bytes())?;
        // A stale `a.rs` would conflict with a new `a/mod.rs`.
        let list = self.work_directory().join("files.txt");
        let current = BTreeSet::from_iter(self.files.iter().map(String::as_str));
        for file in fs::read_to_string(&list).unwrap_or_default().lines() {
            if !current.contains(file) {
                fs::remove_file(self.work_directory().join("tree").join(file))?;
            }
        }
        Ok(fs::write(list, self.files.join("\n"))?)
    }

    /// Leaves an unchanged file untouched, so that cargo does not rebuild it.
    fn put(&self, file: &str, bytes: &[u8]) -> Result<()> {
        let path = self.work_directory().join("tree").join(file);
        if !fs::read(&path).is_ok_and(|it| it == bytes) {
            fs::create_dir_all(path.parent().expect("the file is in the copy"))?;
            fs::write(path, bytes)?;
        }
        Ok(())
    }

    /// Returns the compiler's errors, if any.
    fn compile(&self) -> Result<Option<String>> {
        let mut cargo = Command::new(env!("CARGO"));
        // ring's build script watches these variables of the calling package.
        for (name, _) in std::env::vars_os() {
            let text = name.to_string_lossy();
            if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
                cargo.env_remove(name);
            }
        }
        // With the checker selected, dependencies have the same features as in the binary.
        let output = cargo
            .args(["build", "--release", "--message-format", "short"])
            .args(["--package", "fencepost-checker"])
            .args(["--package", "fencepost-mutation-checks"])
            .args(["--bin", "mutation-checks", "--color", "never"])
            .current_dir(self.work_directory().join("tree"))
            .env("CARGO_TARGET_DIR", self.work_directory().join("target"))
            .output()?;
        let messages = String::from_utf8_lossy(&output.stderr);
        let errors = messages.lines().filter(|it| !it.contains("warning: "));
        Ok((!output.status.success()).then(|| Vec::from_iter(errors).join("\n")))
    }
}

/// For each error `FILE:LINE:COLUMN: error`, the mutants on that line, or else those in that function.
fn culprits(errors: &str, sample: &[Mutant], unviable: &BTreeSet<usize>) -> BTreeSet<usize> {
    let mut culprits = BTreeSet::new();
    for error in errors.lines().filter(|it| it.contains(": error")) {
        let mut parts = error.split(':');
        let (Some(file), Some(Ok(line))) = (parts.next(), parts.next().map(str::parse)) else {
            continue;
        };
        let (on_line, nearby): (Vec<_>, Vec<_>) = (0..sample.len())
            .filter(|it| !unviable.contains(it) && sample[*it].file == file)
            .filter(|it| sample[*it].site.function_lines.contains(&line))
            .partition(|it| sample[*it].site.lines.contains(&line));
        culprits.extend(if on_line.is_empty() { nearby } else { on_line });
    }
    culprits
}
