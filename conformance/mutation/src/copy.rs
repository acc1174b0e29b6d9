//! The instrumented copy of the repository in `target/mutation`, and its build.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use fencepost_faults::{PatchedCopy, Result};

use crate::instrument::instrumented;
use crate::sample::{self, Mutant};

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
