//! A server process's `ready` line, its log, and signals.

use std::io::{self, BufRead, BufReader};
use std::process::{ChildStderr, Command, Stdio};
use std::sync::{Mutex, mpsc};
use std::time::Duration;

/// How long to wait for the end of a log. A descendant of the process may keep the pipe open.
const LOG_END_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads a server's first line of output, and returns what follows `ready`: `HOST:PORT[,...]`.
///
/// # Errors
/// If the output ends or has another line, which the error quotes.
pub fn read_ready(stdout: &mut impl BufRead) -> io::Result<String> {
    let mut line = String::new();
    stdout.read_line(&mut line)?;
    let line = line.trim();
    let addresses = line.strip_prefix("ready ").map(str::to_owned);
    addresses.ok_or_else(|| io::Error::other(format!("the broker did not become ready: {line:?}")))
}

/// Sends a signal, given by its name without `SIG`.
///
/// # Errors
/// If the process does not exist.
pub fn signal(process_id: u32, name: &str) -> io::Result<()> {
    let status = Command::new("kill")
        .args([format!("-{name}"), process_id.to_string()])
        .stderr(Stdio::null())
        .status()?;
    match status.success() {
        true => Ok(()),
        false => Err(io::Error::other(format!(
            "kill -{name} {process_id}: {status}"
        ))),
    }
}

/// Copies a child's stderr to ours with `eprintln!`, so that the test runner shows it only if the test fails. The runner
/// cannot capture an inherited stderr.
///
/// Drop it after the child has exited: dropping waits for the last line.
#[derive(Debug)]
pub struct LogForwarder {
    /// Disconnects at the end of the log. The mutex keeps owners of a forwarder `Sync`.
    ended: Mutex<mpsc::Receiver<()>>,
}

impl LogForwarder {
    /// Forwards on a thread that inherits the calling test's output capture.
    #[must_use]
    pub fn start(stderr: ChildStderr) -> Self {
        let (running, ended) = mpsc::channel();
        std::thread::spawn(move || {
            for line in BufReader::new(stderr).split(b'\n').map_while(Result::ok) {
                eprintln!("{}", String::from_utf8_lossy(&line));
            }
            drop(running);
        });
        Self {
            ended: ended.into(),
        }
    }
}

impl Drop for LogForwarder {
    fn drop(&mut self) {
        if let Ok(ended) = self.ended.get_mut() {
            let _ = ended.recv_timeout(LOG_END_TIMEOUT);
        }
    }
}
