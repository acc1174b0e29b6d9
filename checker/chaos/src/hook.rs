//! The user's shell commands that produce the input, prepare a run and verify it.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use crate::error::{Error, Result};
use crate::files;
use crate::listener::Listener;
use crate::process::ProcessTree;

/// Where the commands of one run execute. They reach the broker without a proxy, so no fault affects them.
pub(crate) struct Shell<'a> {
    pub(crate) directory: &'a Path,
    pub(crate) broker: SocketAddr,
    pub(crate) listener: Option<&'a Listener>,
    pub(crate) timeout: Duration,
}

/// A command that has exited. Dropping it kills the processes that it has left behind.
#[derive(Debug)]
pub(crate) struct Finished {
    option: &'static str,
    pub(crate) status: ExitStatus,
    pub(crate) stdout: PathBuf,
    pub(crate) stderr: PathBuf,
    _processes: ProcessTree,
}

impl Shell<'_> {
    /// Runs the command of the flag `--{option}`.
    pub(crate) fn run(&self, option: &'static str, script: &str) -> Result<Finished> {
        let state = files::state(self.directory);
        fs::create_dir_all(&state)?;
        let state = state.display().to_string();
        let is_plain = |it: char| it.is_alphanumeric() || "/._-+@".contains(it);
        if script.contains("{dir}") && !state.chars().all(is_plain) {
            return Err(Error::Setup(format!(
                "the shell would misread {state:?}; write \"$FENCEPOST_DIR\" instead of {{dir}} in --{option}"
            )));
        }
        self.listener.inspect(|it| it.point_at(self.broker));
        let broker = self.broker.to_string();
        let [stdout, stderr] =
            ["out", "err"].map(|it| self.directory.join(format!("{option}.{it}")));
        let mut command = Command::new("/bin/sh");
        command
            .arg("-c")
            .arg(
                script
                    .replace("{bootstrap}", &broker)
                    .replace("{dir}", &state),
            )
            .env("KAFKA_BOOTSTRAP_SERVERS", broker)
            .env("FENCEPOST_DIR", state)
            .stdin(Stdio::null())
            .stdout(File::create(&stdout)?)
            .stderr(File::create(&stderr)?);
        let (mut processes, start) = (ProcessTree::spawn(&mut command)?, Instant::now());
        while start.elapsed() < self.timeout {
            if let Some(status) = processes.exit_status()? {
                return Ok(Finished {
                    option,
                    status,
                    stdout,
                    stderr,
                    _processes: processes,
                });
            }
            thread::sleep(Duration::from_millis(10));
        }
        Err(Error::Setup(format!(
            "--{option} did not exit within {:?} (--stall-timeout){}",
            self.timeout,
            files::quoted(&files::tail(&stderr, 8)?)
        )))
    }
}

impl Finished {
    pub(crate) fn require_success(self) -> Result<Self> {
        if self.status.success() {
            return Ok(self);
        }
        let lines = [files::tail(&self.stdout, 4)?, files::tail(&self.stderr, 8)?];
        Err(Error::Setup(format!(
            "--{} failed ({}){}",
            self.option,
            self.status,
            files::quoted(&lines.concat())
        )))
    }
}
