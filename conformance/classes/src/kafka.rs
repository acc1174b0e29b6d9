//! The JVM that runs Kafka's classes.
//!
//! For the coordinator, a request is a path of inputs and the inputs to try after it. The response has an [`Observation`] for each of the latter.
//! Each is one line, with tabs between its fields and semicolons within a list.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use fencepost_harness::java;
use itertools::Itertools;
use tempfile::TempDir;

macro_rules! sources {
    ($directory:literal: $($name:literal),+) => {
        &[$((concat!($name, ".java"), include_str!(concat!("../driver/", $directory, $name, ".java")))),+]
    };
}

type Sources = &'static [(&'static str, &'static str)];

/// A program in `driver/`.
pub(crate) struct Driver {
    class: &'static str,
    sources: Sources,
    /// The classes of Kafka that it replaces.
    stubs: &'static str,
    options: &'static [&'static str],
}

const SHARED: Sources = sources!("": "Launcher", "Reflection", "Clock");

pub(crate) const COORDINATOR: Driver = Driver {
    class: "Driver",
    sources: sources!("": "Driver", "Broker", "Log", "Topics"),
    stubs: "kafka.server.ReplicaManager,kafka.cluster.Partition,org.apache.kafka.clients.NetworkClient,\
            org.apache.kafka.storage.internals.log.UnifiedLog",
    options: &[],
};

pub(crate) const PRODUCER: Driver = Driver {
    class: "ProducerSearch",
    sources: sources!("producer/": "ProducerSearch", "Schedule", "Application", "Client", "Network", "Cluster", "Fingerprint"),
    stubs: "org.apache.kafka.clients.producer.internals.TransactionManager",
    // The optimizing compiler would cost more than it saves.
    options: &["-XX:TieredStopAtLevel=1", "-XX:-StackTraceInThrowable"],
};

/// A patch may loop, or wait for a thread that the driver does not run.
const TIMEOUT: Duration = Duration::from_secs(180);

pub(crate) struct Observation {
    pub output: String,
    pub updated: Option<u64>,
    pub fields: String,
    pub exception: String,
}

pub(crate) struct Kafka {
    process: Child,
    lines: Receiver<String>,
    directory: TempDir,
}

impl Kafka {
    pub(crate) fn start(driver: &Driver, classpath: &str) -> io::Result<Self> {
        let directory = tempfile::tempdir()?;
        let path = directory.path();
        for (name, text) in SHARED.iter().chain(driver.sources) {
            fs::write(path.join(name), text)?;
        }
        fs::write(path.join("log4j2.properties"), "rootLogger.level=OFF")?;
        let mut command = Command::new(java::tool("java"));
        command
            .args(["-XX:+UseSerialGC", "-Xmn32m", "-cp", classpath])
            .args(driver.options)
            .arg(format!("-Djava.io.tmpdir={}", path.display()))
            .args([&path.join("Launcher.java"), path])
            .args([driver.class, driver.stubs])
            .env("LOG4J_CONFIGURATION_FILE", path.join("log4j2.properties"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(path.join("stderr"))?);
        let mut process = java::spawn(&mut command)?;
        let stdout = BufReader::new(process.stdout.take().expect("it is piped"));
        let (sender, lines) = mpsc::channel();
        std::thread::spawn(move || {
            stdout
                .lines()
                .try_for_each(|line| sender.send(line.ok()?).ok())
        });
        Ok(Self {
            process,
            lines,
            directory,
        })
    }

    /// Returns where the coordinator's class is, and the names of this build's error codes.
    pub(crate) fn ready(&self) -> io::Result<(String, String)> {
        let mut printed = String::new();
        loop {
            let line = self.line_after(&printed)?;
            if let Some(("ready", location, errors)) = line.split('\t').collect_tuple() {
                return Ok((location.to_owned(), errors.to_owned()));
            }
            printed += &format!("{line}\n");
        }
    }

    pub(crate) fn try_each(&mut self, path: &str, inputs: &[&str]) -> io::Result<Vec<Observation>> {
        self.send(&format!("{path}\t{}", inputs.join(";")));
        let line = self.line()?;
        let all = line
            .split('\t')
            .tuples()
            .map(|(output, updated, fields, exception)| Observation {
                output: output.to_owned(),
                updated: updated.parse().ok(),
                fields: fields.to_owned(),
                exception: exception.to_owned(),
            });
        let complete = Some(all.collect_vec()).filter(|all| all.len() == inputs.len());
        complete.ok_or_else(|| io::Error::other(format!("the JVM printed `{line}`")))
    }

    pub(crate) fn send(&mut self, line: &str) {
        let stdin = self.process.stdin.as_mut().expect("it is piped");
        // If the JVM has exited, reading reports why.
        let _ = stdin.write_all(format!("{line}\n").as_bytes());
    }

    pub(crate) fn line(&self) -> io::Result<String> {
        self.line_after("")
    }

    /// If the JVM has exited, the error quotes `printed`, the earlier lines that were no responses.
    fn line_after(&self, printed: &str) -> io::Result<String> {
        let reason = match self.lines.recv_timeout(TIMEOUT) {
            Ok(line) => return Ok(line),
            Err(RecvTimeoutError::Timeout) => format!("no response within {TIMEOUT:?}"),
            Err(RecvTimeoutError::Disconnected) => {
                let log = fs::read(self.directory.path().join("stderr"))?;
                java::reason(printed, &String::from_utf8_lossy(&log))
            }
        };
        Err(io::Error::other(format!(
            "the driver has failed; it needs a JDK, and Kafka 4.0 to 4.4 with its dependencies\n{reason}"
        )))
    }
}

impl Drop for Kafka {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
