//! Runs one check in a process, with a set of mutants enabled.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

use crate::Result;
use crate::switch::{DIFFERED, LOG, REACHED, VARIABLE};

/// What the kernel sends at the hard limit on CPU time.
const SIGKILL: i32 = 9;
/// A mutant may allocate without end.
const MAX_DATA_KIB: u64 = 6 << 20;

#[derive(Clone, Debug, Default)]
pub(crate) struct Check {
    pub name: String,
    pub cpu_seconds: u64,
    pub command: Vec<OsString>,
    pub directory: PathBuf,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Run {
    pub failure: Option<String>,
    pub timed_out: bool,
    pub elapsed: Duration,
    /// Mutants whose site was reached, and those whose result differed there, whether enabled or not.
    pub reached: BTreeSet<usize>,
    pub differed: BTreeSet<usize>,
}

/// The checks of the program `mutation-checks`.
pub(crate) fn default_runs(program: &Path) -> Result<Vec<Check>> {
    let listing = String::from_utf8(Command::new(program).output()?.stdout)?;
    let check = |line: &str| {
        let (seconds, name) = line.split_once(' ').ok_or("a check has no name")?;
        Ok(Check {
            name: name.to_owned(),
            cpu_seconds: seconds.parse()?,
            command: vec![program.into(), name.into()],
            directory: ".".into(),
        })
    };
    listing.lines().map(check).collect()
}

/// One check for each test of a test binary. Cargo would run it in `directory`, that of its package.
pub(crate) fn tests(
    program: &Path,
    directory: &Path,
    label: &str,
    cpu_seconds: u64,
) -> Result<Vec<Check>> {
    let listing = String::from_utf8(Command::new(program).arg("--list").output()?.stdout)?;
    let names = listing
        .lines()
        .filter_map(|line| line.strip_suffix(": test"));
    let check = |name: &str| Check {
        name: format!("{label} {name}"),
        cpu_seconds,
        command: vec![
            program.into(),
            "--quiet".into(),
            "--exact".into(),
            name.into(),
        ],
        directory: directory.to_owned(),
    };
    Ok(names.map(check).collect())
}

impl Check {
    /// Its output and the switches' reports go to a file in `work`, the directory of the instrumented copy.
    pub(crate) fn run(&self, mutants: &[usize], work: &Path) -> Result<Run> {
        let path = &work.join("check.log");
        File::create(path)?;
        let log = File::options().append(true).open(path)?;
        let enabled = Vec::from_iter(mutants.iter().map(usize::to_string)).join(" ");
        let limits = format!(
            "ulimit -c 0 -d {MAX_DATA_KIB} -t {} && exec \"$@\"",
            self.cpu_seconds
        );
        let started = Instant::now();
        let mut child = Command::new("bash")
            .args(["-c", &limits, "check"])
            .args(&self.command)
            .current_dir(&self.directory)
            .env(VARIABLE, enabled)
            .env(LOG, path)
            .env_remove("RUST_BACKTRACE")
            .env("FENCEPOST", work.join("target/release/fencepost"))
            .env("CARGO_TARGET_DIR", work.join("target"))
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .process_group(0)
            .spawn()?;
        // The CPU limit does not end a process that waits.
        let deadline = Duration::from_secs(2 + 2 * self.cpu_seconds);
        let status = loop {
            match child.try_wait()? {
                Some(status) => break status,
                None if started.elapsed() > deadline => {
                    kill_process_group(Pid::from_child(&child), Signal::KILL)?
                }
                None => sleep(Duration::from_millis(2)),
            }
        };
        let mut run = Run {
            timed_out: status.signal() == Some(SIGKILL),
            elapsed: started.elapsed(),
            ..Run::default()
        };
        let log = fs::read(path)?;
        let mut words = Vec::new();
        let log = String::from_utf8_lossy(&log);
        for line in log.lines() {
            let number = |prefix| line.split_once(prefix)?.1.parse::<usize>().ok();
            run.reached.extend(number(REACHED).or(number(DIFFERED)));
            run.differed.extend(number(DIFFERED));
            // The JSON lines of a recording are too long for the report.
            if !line.contains(REACHED) && !line.contains(DIFFERED) && !line.starts_with('{') {
                words.extend(line.split_whitespace());
            }
        }
        run.failure = (!status.success()).then(|| match status.code() {
            _ if run.timed_out => "timeout".to_owned(),
            Some(_) => words.join(" "),
            None => format!("{status} {}", words.join(" ")),
        });
        Ok(run)
    }
}
