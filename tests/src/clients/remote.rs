//! Operates a transactional producer in a client's program, one call at a time.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use super::Client;
use crate::setup::Missing;

/// The default [deadline](Remote::deadline). The programs give their clients 15 s where a call has a timeout.
const CALL_WITHIN: Duration = Duration::from_secs(20);

/// A JVM starts slowly on a busy machine.
const START_WITHIN: Duration = Duration::from_secs(60);

/// Why a call did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CallError {
    /// The client returned this error.
    Failed(String),
    /// The call has not returned, and the producer is unusable.
    Hangs,
    /// The program has exited.
    Exited,
}

/// A running producer. Dropping it kills its process.
#[derive(Debug)]
pub struct Remote {
    process: Child,
    results: Receiver<String>,
    /// After this time a call counts as hanging.
    pub deadline: Duration,
}

impl Client {
    /// Installs its program, so that no later start includes a build.
    ///
    /// # Errors
    /// If its runtime is absent.
    pub fn install(&self) -> Result<(), Missing> {
        self.runtime.command().map(drop)
    }

    /// Starts a producer with this transactional ID, and waits until it is initialized.
    ///
    /// # Errors
    /// If the client fails to initialize it.
    ///
    /// # Panics
    /// Unless [`Self::install`] succeeds.
    pub fn producer(&self, bootstrap: &str, transactional_id: &str) -> Result<Remote, CallError> {
        let mut command = self.runtime.command().expect("the program is installed");
        let mut process = command
            .args([bootstrap, "remote", transactional_id])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap_or_else(|problem| panic!("{}: {problem}", self.name));
        let output = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let (sender, results) = mpsc::channel();
        std::thread::spawn(move || {
            // Some clients log to standard output.
            let lines = output.lines().map_while(Result::ok);
            let mut results = lines.filter(|line| line == "ok" || line.starts_with("failed "));
            results.try_for_each(|line| sender.send(line))
        });
        let remote = Remote {
            process,
            results,
            deadline: CALL_WITHIN,
        };
        remote.result(START_WITHIN).map(|()| remote)
    }
}

impl Remote {
    /// Runs a command of `tests/clients/README.md`.
    ///
    /// # Errors
    /// If the call fails, or does not return.
    pub fn call(&mut self, command: &str) -> Result<(), CallError> {
        let input = self.process.stdin.as_mut().ok_or(CallError::Exited)?;
        writeln!(input, "{command}").map_err(|_| CallError::Exited)?;
        self.result(self.deadline)
    }

    fn result(&self, timeout: Duration) -> Result<(), CallError> {
        match self.results.recv_timeout(timeout) {
            Ok(line) => match line.strip_prefix("failed ") {
                Some(error) => Err(CallError::Failed(error.to_owned())),
                None => Ok(()),
            },
            Err(RecvTimeoutError::Timeout) => Err(CallError::Hangs),
            Err(RecvTimeoutError::Disconnected) => Err(CallError::Exited),
        }
    }
}

impl Drop for Remote {
    fn drop(&mut self) {
        // Both fail only if the process has already ended.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
