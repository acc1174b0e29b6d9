//! One process of a Kafka cluster.

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use super::StartError;
use crate::java;
use crate::process::signal;
use crate::wait::poll_until;

/// Any valid ID will do: a cluster lives in one directory.
const CLUSTER_ID: &str = "ZmVuY2Vwb3N0LWp1ZGdlMQ";
pub(super) const READY_WITHIN: Duration = Duration::from_secs(60);
const STOPPED_WITHIN: Duration = Duration::from_secs(20);

/// A node: where it listens and where its data is; its process while it runs.
#[derive(Debug)]
pub(super) struct Node {
    /// Node ID, from 1; node 1 is the controller too.
    pub(super) id: usize,
    /// Where its clients connect.
    pub(super) address: SocketAddr,
    /// Its properties, its log file and its data.
    pub(super) directory: PathBuf,
    /// The classpath that Maven resolved.
    pub(super) classpath: String,
    /// JVM options.
    pub(super) java_options: &'static [&'static str],
    /// The launcher, and the node's own process ID.
    pub(super) process: Option<(Child, u32)>,
}

impl Node {
    /// The node's server.properties.
    pub(super) fn properties(&self) -> PathBuf {
        self.directory.join("server.properties")
    }

    /// Formats the node's empty storage; the controller's holds the feature level, which Kafka 3 does not have.
    pub(super) fn format(&self, transaction_version: Option<i16>) -> Result<(), StartError> {
        let mut command = Command::new(java::tool("java"));
        command
            .args([
                "-Xmx256m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                &self.classpath,
            ])
            .args(["kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c"])
            .arg(self.properties());
        match transaction_version {
            Some(level) if self.id == 1 => {
                let feature = format!("transaction.version={level}");
                command.args(["--standalone", "--feature", &feature]);
            }
            Some(_) => {
                command.arg("--no-initial-controllers");
            }
            None => {}
        }
        Ok(java::run(&mut command)?)
    }

    /// Starts the process; it is not ready yet.
    pub(super) fn launch(&mut self) -> Result<(), StartError> {
        let log4j = self.directory.join("log4j2.properties");
        fs::write(&log4j, include_str!("../../kafka/log4j2.properties"))?;
        let mut launcher = Command::new("sh")
            .args(["-c", include_str!("../../kafka/run-node.sh"), "run-node.sh"])
            .arg(self.directory.join("server.log"))
            .arg(java::tool("java"))
            .args(self.java_options)
            .arg(format!("-Dlog4j2.configurationFile={}", log4j.display()))
            .args(["-cp", &self.classpath, "kafka.Kafka"])
            .arg(self.properties())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            // Its own group: a terminal's Ctrl-C is for us, and we stop the node gracefully.
            .process_group(0)
            .spawn()?;
        let mut line = String::new();
        if let Some(output) = launcher.stdout.take() {
            BufReader::new(output).read_line(&mut line)?;
        }
        let pid = line
            .trim()
            .parse()
            .map_err(|_| StartError::Failed(format!("launcher printed {line:?}")))?;
        self.process = Some((launcher, pid));
        Ok(())
    }

    /// Waits until the node accepts connections.
    pub(super) fn wait_until_ready(&mut self) -> Result<(), StartError> {
        let address = self.address;
        let mut ended = false;
        let process = &mut self.process;
        let settled = poll_until(READY_WITHIN, || {
            ended = match process {
                Some((launcher, _)) => !matches!(launcher.try_wait(), Ok(None)),
                None => true,
            };
            ended || TcpStream::connect_timeout(&address, Duration::from_millis(200)).is_ok()
        });
        if settled && !ended {
            return Ok(());
        }
        let log = fs::read_to_string(self.directory.join("server.log")).unwrap_or_default();
        Err(StartError::Failed(format!(
            "node {} not ready:\n{}",
            self.id,
            java::reason(&log, "")
        )))
    }

    /// Ends the process at once.
    pub(super) fn kill(&mut self) -> io::Result<()> {
        self.signal("KILL")?;
        if let Some((mut launcher, _)) = self.process.take() {
            launcher.wait()?;
        }
        Ok(())
    }

    /// Ends the process gracefully; at once where that takes over 20 seconds.
    pub(super) fn stop(&mut self) -> io::Result<()> {
        if self.process.is_none() {
            return Ok(());
        }
        self.signal("CONT")?;
        self.signal("TERM")?;
        let process = &mut self.process;
        let stopped = poll_until(STOPPED_WITHIN, || match process {
            Some((launcher, _)) => !matches!(launcher.try_wait(), Ok(None)),
            None => true,
        });
        if stopped {
            self.process = None;
            return Ok(());
        }
        self.kill()
    }

    /// Sends a signal, by its name without SIG; nothing where no process runs.
    pub(super) fn signal(&self, name: &str) -> io::Result<()> {
        match &self.process {
            Some((_, process_id)) => signal(*process_id, name),
            None => Ok(()),
        }
    }
}
