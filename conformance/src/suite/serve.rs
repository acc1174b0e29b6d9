//! A broker process on a free port with its own data directory, which can be killed, stopped and restarted.
//!
//! The program accepts the arguments of `fencepost serve`, and first prints `ready HOST:PORT`. With `--orders` it acknowledges
//! each line on stdin with `done`.

use std::io::{self, BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use tempfile::TempDir;

/// A running broker. Dropping it stops the process and deletes its data.
#[derive(Debug)]
pub struct Serve {
    program: PathBuf,
    arguments: Vec<String>,
    /// Arguments added at a restart.
    changes: Vec<String>,
    data: TempDir,
    process: Child,
    talk: Talk,
    address: SocketAddr,
}

/// The process's stdin and stdout.
#[derive(Debug)]
struct Talk {
    to: ChildStdin,
    from: BufReader<ChildStdout>,
}

impl Talk {
    fn line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.from.read_line(&mut line)?;
        Ok(line.trim().to_owned())
    }
}

impl Serve {
    /// Starts `program`, with these arguments beside the data directory.
    ///
    /// # Errors
    /// If it does not start, or does not print `ready`.
    pub fn start(program: &Path, arguments: &[&str]) -> io::Result<Self> {
        Self::start_in(program, arguments, tempfile::tempdir()?)
    }

    /// As [`Self::start`], on a prepared data directory.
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

    /// As [`Self::start_in`], with this client address.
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
        let (process, talk, address) = spawn(program, &arguments, data.path(), listen)?;
        Ok(Self {
            program: program.to_owned(),
            arguments,
            changes: Vec::new(),
            data,
            process,
            talk,
            address,
        })
    }

    /// Sends an order, and waits for its acknowledgement.
    ///
    /// # Errors
    /// If it rejects the order, accepts no orders, or has exited.
    pub fn order(&mut self, order: &str) -> io::Result<()> {
        self.still_runs()?;
        writeln!(self.talk.to, "{order}")?;
        match self.talk.line()?.as_str() {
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
        self.process.id()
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
        self.process.kill()?;
        self.process.wait().map(drop)
    }

    /// Sends SIGTERM and waits for it to exit.
    ///
    /// # Errors
    /// If it has already exited, or does not shut down cleanly.
    pub fn stop(&mut self) -> io::Result<()> {
        self.still_runs()?;
        self.signal("-TERM")?;
        let status = self.process.wait()?;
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
        self.signal("-STOP")
    }

    /// Resumes it.
    ///
    /// # Errors
    /// If it has already exited.
    pub fn resume(&mut self) -> io::Result<()> {
        self.signal("-CONT")?;
        self.still_runs()
    }

    /// Restarts it on the same data and address.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn restart(&mut self) -> io::Result<()> {
        let arguments = [&self.arguments[..], &self.changes].concat();
        let data = self.data.path();
        let (process, talk, _) = spawn(&self.program, &arguments, data, self.address)?;
        (self.process, self.talk) = (process, talk);
        Ok(())
    }

    /// The same, adding these arguments to this and later starts.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn restart_with(&mut self, arguments: &[&str]) -> io::Result<()> {
        self.changes = arguments.iter().map(|it| (*it).to_owned()).collect();
        self.restart()
    }

    fn signal(&self, signal: &str) -> io::Result<()> {
        let pid = self.process.id().to_string();
        let sent = Command::new("kill").args([signal, &pid]).status()?;
        match sent.success() {
            true => Ok(()),
            false => Err(io::Error::other(format!("kill {signal} failed: {sent}"))),
        }
    }

    fn still_runs(&mut self) -> io::Result<()> {
        match self.process.try_wait()? {
            None => Ok(()),
            Some(status) => Err(io::Error::other(format!(
                "the broker exited unexpectedly: {status}"
            ))),
        }
    }
}

impl Drop for Serve {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns the process and the address in its first line.
fn spawn(
    program: &Path,
    arguments: &[String],
    data: &Path,
    listen: SocketAddr,
) -> io::Result<(Child, Talk, SocketAddr)> {
    let mut process = Command::new(program)
        .arg("serve")
        .arg("--data-dir")
        .arg(data)
        .args(["--listen", &listen.to_string()])
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let ends = process.stdin.take().zip(process.stdout.take());
    let (to, from) =
        ends.ok_or_else(|| io::Error::other("the broker process has no stdin or stdout"))?;
    let from = BufReader::new(from);
    let mut talk = Talk { to, from };
    let line = talk.line()?;
    let address = line.strip_prefix("ready ");
    match address.and_then(|it| it.parse().ok()) {
        Some(address) => Ok((process, talk, address)),
        None => {
            // The process would otherwise leak.
            let _ = process.kill();
            let _ = process.wait();
            Err(io::Error::other(format!(
                "the broker did not become ready: {line:?}"
            )))
        }
    }
}
