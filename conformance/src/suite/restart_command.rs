//! A user's command that kills and restarts a broker which the suite has not started.

use std::io::{self, Read, Seek};
use std::process::{Command, Stdio};
use std::time::Duration;

use fencepost_client::{Connection, Endpoint};
use fencepost_harness::wait::{poll, poll_until};

/// The number of lines of a failed command's output that a report quotes.
const QUOTED_LINES: usize = 3;

/// A shell command that kills the bootstrap broker, starts it again on the same data and address, and exits with 0. It need not wait
/// until the broker is ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestartCommand(pub String);

impl RestartCommand {
    /// Runs the command, for at most `limit`. It must close a connection that was open before, at the latest `timeout` after it has
    /// exited. Otherwise the cases would pass without testing a recovery.
    pub(super) fn run(
        &self,
        broker: &Endpoint,
        timeout: Duration,
        limit: Duration,
    ) -> io::Result<()> {
        let mut witness = Connection::connect(broker, timeout).map_err(io::Error::other)?;
        witness.api_versions().map_err(io::Error::other)?;
        self.execute(limit)?;
        if !poll_until(timeout, || witness.api_versions().is_err()) {
            let reason = format!(
                "the restart command has not stopped {broker}: an earlier connection still works"
            );
            return Err(io::Error::other(reason));
        }
        Ok(())
    }

    fn execute(&self, limit: Duration) -> io::Result<()> {
        // A broker that the command starts inherits its output. A pipe would stay open for as long as that broker runs.
        let mut output = tempfile::tempfile()?;
        let mut shell = Command::new("sh")
            .args(["-c", &self.0])
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output.try_clone()?)
            .spawn()?;
        let Some(status) = poll(limit, || shell.try_wait().transpose()) else {
            shell.kill()?;
            shell.wait()?;
            return Err(io::Error::other(format!(
                "the restart command has not exited within {} s; it must start the broker in the background",
                limit.as_secs()
            )));
        };
        let status = status?;
        if status.success() {
            return Ok(());
        }
        let mut bytes = Vec::new();
        output.rewind()?;
        output.read_to_end(&mut bytes)?;
        let text = String::from_utf8_lossy(&bytes);
        let lines = Vec::from_iter(text.lines());
        let last = lines[lines.len().saturating_sub(QUOTED_LINES)..].join(" / ");
        Err(io::Error::other(format!(
            "the restart command has failed ({status}), with the output {last:?}"
        )))
    }

    /// The `fencepost conform` option, quoted for a shell.
    pub(super) fn option(&self) -> String {
        format!("--restart '{}'", self.0.replace('\'', r"'\''"))
    }
}
