//! The instrumented copy of the repository in `target/mutation`, and its build.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use fencepost_faults::{PatchedCopy, Result};

use crate::instrument::instrumented;
use crate::process::{self, Check};
use crate::sample::{self, Mutant};

/// Test targets, as Cargo's arguments, with the label and the CPU seconds of each of their tests.
pub(crate) struct Tests {
    label: &'static str,
    arguments: &'static str,
    cpu_seconds: u64,
    /// The modules that run no mutated code, or only what `mutation-checks` runs.
    skipped: &'static str,
}

pub(crate) const UNIT_TESTS: Tests = Tests {
    label: "unit",
    arguments: "-p fencepost -p fencepost-storage -p fencepost-cluster -p fencepost-broker --lib --test data_directory --test largest_requests",
    cpu_seconds: 10,
    skipped: "",
};

pub(crate) const END_TO_END_TESTS: Tests = Tests {
    label: "end-to-end",
    arguments: "-p fencepost-conformance -p fencepost-tests --test it --test acceptance",
    cpu_seconds: 150,
    skipped: "agreement browser docs explorer json model_binary modes output pairs prove queries saved_traces simulate stateright tidy",
};

pub(crate) struct Repository(PatchedCopy);

impl Repository {
    pub(crate) fn open() -> Result<Self> {
        PatchedCopy::open("mutation").map(Self)
    }

    pub(crate) fn population(&self) -> Result<Vec<Mutant>> {
        let mut population = Vec::new();
        for file in &self.0.files {
            if let Some(area) = sample::area(file) {
                let source = fs::read_to_string(self.0.root.join(file))?;
                let mutants = sample::mutants(area, file, &source);
                population.extend(mutants.map_err(|error| format!("{file}: {error}"))?);
            }
        }
        Ok(population)
    }

    pub(crate) fn work_directory(&self) -> PathBuf {
        self.0.directory.clone()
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

    /// Builds test targets, after [`Self::build`].
    pub(crate) fn tests(&self, tests: &Tests) -> Result<Vec<Check>> {
        let output = (self.0.cargo("test", &self.work_directory().join("target")))
            .args([
                "--release",
                "--no-run",
                "--message-format",
                "json-render-diagnostics",
            ])
            .args(tests.arguments.split(' '))
            .output()?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into());
        }
        let mut checks = Vec::new();
        for line in String::from_utf8(output.stdout)?.lines() {
            let artifact: serde_json::Value = serde_json::from_str(line)?;
            let path = |key: &str| artifact[key].as_str().map(Path::new);
            if artifact["profile"]["test"] == true
                && let Some(program) = path("executable")
                && let Some(directory) = path("manifest_path").and_then(Path::parent)
            {
                checks.extend(process::tests(
                    program,
                    directory,
                    tests.label,
                    tests.cpu_seconds,
                )?);
            }
        }
        checks.retain(|check| {
            !tests
                .skipped
                .split(' ')
                .any(|module| check.name.contains(&format!(" {module}::")))
        });
        checks.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(checks)
    }

    fn write(&self, sample: &[Mutant], unviable: &BTreeSet<usize>) -> Result<()> {
        self.0
            .write("mutant", include_str!("switch.rs"), |file, text| {
                let mutants: Vec<_> = (0..)
                    .zip(sample)
                    .filter(|(number, it)| it.file == file && !unviable.contains(number))
                    .map(|(number, it)| (number, &it.site))
                    .collect();
                Ok(instrumented(&text, &mutants))
            })
    }

    /// Returns the compiler's errors, if any.
    fn compile(&self) -> Result<Option<String>> {
        let output = (self.0.cargo("build", &self.work_directory().join("target")))
            .args(["--release", "--message-format", "short"])
            .args(["--package", "fencepost-mutation-checks"])
            .args(["--bin", "mutation-checks", "--color", "never"])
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
