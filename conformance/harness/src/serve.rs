//! A broker process on a free port with its own data directory, which can be killed, stopped and restarted.
//!
//! The program accepts the arguments of `fencepost serve`, and first prints `ready HOST:PORT[,...]`. With `--orders` it acknowledges
//! each line on stdin with `done`.

use std::io::{self, BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use tempfile::TempDir;

use crate::process::{LogForwarder, read_ready, signal};

/// A running broker. Dropping it stops the process and deletes its data.
///
/// Its log goes to this process's stderr, including the cause of a failed start. In a test, it is shown only on failure.
#[derive(Debug)]
pub struct Serve {
    program: PathBuf,
    arguments: Vec<String>,
    /// Arguments added at a restart.
    changes: Vec<String>,
    /// Declared before `data`, so that the process ends before its directory is deleted.
    process: Process,
    data: TempDir,
    address: SocketAddr,
}

/// One run of the program. Dropping it kills the process, and then waits for the end of its log.
#[derive(Debug)]
struct Process {
    child: Child,
    stdin: ChildStdin,
    stdout: BufReader<ChildStdout>,
    _log: LogForwarder,
}

impl Serve {
    /// Starts `program`, with these arguments beside the data directory.
    ///
    /// # Errors
    /// If it does not start, or does not print `ready`.
    pub fn start(program: &Path, arguments: &[&str]) -> io::Result<Self> {
        Self::start_in(program, arguments, tempfile::tempdir()?)
    }

    /// Starts `program` on a prepared data directory.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_in(program: &Path, arguments: &[&str], data: TempDir) -> io::Result<Self> {
        Self::start_at(
            program,
            arguments,
            data,
            SocketAddr::from(([127, 0, 0, 1], 0)),
        )
    }

    /// Starts `program` on a prepared data directory, with this client address.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_at(
        program: &Path,
        arguments: &[&str],
        data: TempDir,
        listen: SocketAddr,
    ) -> io::Result<Self> {
        let arguments: Vec<String> = arguments.iter().map(|it| (*it).to_owned()).collect();
        let (process, address) = Process::spawn(program, &arguments, data.path(), listen)?;
        Ok(Self {
            program: program.to_owned(),
            arguments,
            changes: Vec::new(),
            data,
            process,
            address,
        })
    }

    /// Sends an order, and waits for its acknowledgement.
    ///
    /// # Errors
    /// If it rejects the order, accepts no orders, or has exited.
    pub fn order(&mut self, order: &str) -> io::Result<()> {
        self.still_runs()?;
        writeln!(self.process.stdin, "{order}")?;
        let mut line = String::new();
        self.process.stdout.read_line(&mut line)?;
        match line.trim() {
            "done" => Ok(()),
            other => Err(io::Error::other(format!("{order}: {other}"))),
        }
    }

    /// Where clients connect.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Its process, which a restart replaces.
    #[must_use]
    pub fn process_id(&self) -> u32 {
        self.process.child.id()
    }

    /// Its data directory.
    #[must_use]
    pub fn data(&self) -> &Path {
        self.data.path()
    }

    /// Ends it with SIGKILL.
    ///
    /// # Errors
    /// If it has already exited.
    pub fn kill(&mut self) -> io::Result<()> {
        self.still_runs()?;
        self.process.child.kill()?;
        self.process.child.wait().map(drop)
    }

    /// Sends SIGTERM and waits for it to exit.
    ///
    /// # Errors
    /// If it has already exited, or does not shut down cleanly.
    pub fn stop(&mut self) -> io::Result<()> {
        self.still_runs()?;
        signal(self.process_id(), "TERM")?;
        let status = self.process.child.wait()?;
        match status.success() {
            true => Ok(()),
            false => Err(io::Error::other(format!("shutdown failed: {status}"))),
        }
    }

    /// Pauses it with SIGSTOP. Its connections stay open.
    ///
    /// # Errors
    /// If it has already exited.
    pub fn pause(&mut self) -> io::Result<()> {
        self.still_runs()?;
        signal(self.process_id(), "STOP")
    }

    /// Resumes it.
    ///
    /// # Errors
    /// If it has already exited.
    pub fn resume(&mut self) -> io::Result<()> {
        signal(self.process_id(), "CONT")?;
        self.still_runs()
    }

    /// Restarts it on the same data and address.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn restart(&mut self) -> io::Result<()> {
        let arguments = [&self.arguments[..], &self.changes].concat();
        let data = self.data.path();
        (self.process, _) = Process::spawn(&self.program, &arguments, data, self.address)?;
        Ok(())
    }

    /// Restarts it on the same data and address, adding these arguments to this and later starts.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn restart_with(&mut self, arguments: &[&str]) -> io::Result<()> {
        self.changes = arguments.iter().map(|it| (*it).to_owned()).collect();
        self.restart()
    }

    fn still_runs(&mut self) -> io::Result<()> {
        match self.process.child.try_wait()? {
            None => Ok(()),
            Some(status) => Err(io::Error::other(format!(
                "the broker exited unexpectedly: {status}"
            ))),
        }
    }
}

impl Process {
    /// Returns the process and the first address in its first line.
    fn spawn(
        program: &Path,
        arguments: &[String],
        data: &Path,
        listen: SocketAddr,
    ) -> io::Result<(Self, SocketAddr)> {
        let mut child = Command::new(program)
            .arg("serve")
            .arg("--data-dir")
            .arg(data)
            .args(["--listen", &listen.to_string()])
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        let mut process = Self {
            stdin: child.stdin.take().expect("stdin is piped"),
            stdout: BufReader::new(child.stdout.take().expect("stdout is piped")),
            _log: LogForwarder::start(child.stderr.take().expect("stderr is piped")),
            child,
        };
        let addresses = read_ready(&mut process.stdout)?;
        let address = addresses.split(',').next().unwrap_or_default();
        let invalid = |_| {
            io::Error::other(format!(
                "the broker is ready at {address:?}, which is not an address"
            ))
        };
        Ok((process, address.parse().map_err(invalid)?))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use std::{env, fs};

    use super::*;

    const LOG_LINE: &str = "a line of the broker's log";
    /// Set for the copy of this binary whose output is examined.
    const IS_CHILD: &str = "FENCEPOST_HARNESS_CHILD";

    /// Runs the test below in a new process, with a broker that logs a line and then runs `script`.
    fn run_test_with(script: &str) -> (bool, String) {
        let directory = tempfile::tempdir().unwrap();
        let script = format!("echo \"{LOG_LINE}\" >&2; {script}");
        fs::write(directory.path().join("serve"), script).unwrap();
        let output = Command::new(env::current_exe().unwrap())
            .arg("only_a_failed_test_shows_the_log")
            .env(IS_CHILD, "1")
            .env_remove("RUST_TEST_NOCAPTURE")
            .current_dir(directory.path())
            .output()
            .unwrap();
        let text = [output.stdout, output.stderr].concat();
        (output.status.success(), String::from_utf8(text).unwrap())
    }

    #[test]
    fn only_a_failed_test_shows_the_log() {
        if env::var_os(IS_CHILD).is_some() {
            // The first argument is `serve`, which the shell takes for the script.
            Serve::start(Path::new("sh"), &[]).unwrap();
            return;
        }
        let (passed, output) = run_test_with("echo ready 127.0.0.1:1; read -r _");
        assert!(passed && output.contains("1 passed"), "{output}");
        assert!(!output.contains(LOG_LINE), "{output}");
        let (passed, output) = run_test_with("exit 1");
        assert!(!passed && output.contains(LOG_LINE), "{output}");
    }
}
