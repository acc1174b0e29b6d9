//! Runs one check in a process, with a set of mutants enabled.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::Result;
use crate::switch::{DIFFERED, REACHED, VARIABLE};

/// What the kernel sends at the hard limit on CPU time.
const SIGKILL: i32 = 9;

#[derive(Clone, Debug)]
pub(crate) struct Check {
    pub name: String,
    pub cpu_seconds: u64,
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

/// The program `mutation-checks`.
pub(crate) struct Program {
    pub path: PathBuf,
    /// The file for its output.
    pub log: PathBuf,
}

impl Program {
    pub(crate) fn checks(&self) -> Result<Vec<Check>> {
        let listing = String::from_utf8(Command::new(&self.path).output()?.stdout)?;
        let check = |line: &str| {
            let (seconds, name) = line.split_once(' ').ok_or("a check has no name")?;
            Ok(Check {
                name: name.to_owned(),
                cpu_seconds: seconds.parse()?,
            })
        };
        listing.lines().map(check).collect()
    }

    pub(crate) fn run(&self, check: &Check, mutants: &[usize]) -> Result<Run> {
        let log = File::create(&self.log)?;
        let enabled = Vec::from_iter(mutants.iter().map(usize::to_string)).join(" ");
        let started = Instant::now();
        let mut child = Command::new(&self.path)
            .args([&check.cpu_seconds.to_string(), &check.name])
            .env(VARIABLE, enabled)
            .env_remove("RUST_BACKTRACE")
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()?;
        // The CPU limit does not end a process that waits.
        let deadline = Duration::from_secs(2 + 2 * check.cpu_seconds);
        let status = loop {
            match child.try_wait()? {
                Some(status) => break status,
                None if started.elapsed() > deadline => child.kill()?,
                None => sleep(Duration::from_millis(2)),
            }
        };
        let mut run = Run {
            timed_out: status.signal() == Some(SIGKILL),
            elapsed: started.elapsed(),
            ..Run::default()
        };
        let log = fs::read(&self.log)?;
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
