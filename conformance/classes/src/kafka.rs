//! The JVM that runs Kafka's classes.
//!
//! For the coordinator, a request is a path of inputs and the inputs to try after it. The response has an [`Observation`] for each of the latter.
//! Each is one line, with tabs between its fields and semicolons within a list.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;

use fencepost_harness::kafka_server::release_classpath;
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
        let mut process = Command::new("java")
            .args(["-XX:+UseSerialGC", "-Xmn32m", "-cp", classpath])
            .args(driver.options)
            .arg(format!("-Djava.io.tmpdir={}", path.display()))
            .args([&path.join("Launcher.java"), path])
            .args([driver.class, driver.stubs])
            .env("LOG4J_CONFIGURATION_FILE", path.join("log4j2.properties"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(path.join("stderr"))?)
            .spawn()
            .map_err(|error| io::Error::other(format!("java: {error}; install JDK 17 or later")))?;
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
        loop {
            if let Some(("ready", location, errors)) = self.line()?.split('\t').collect_tuple() {
                return Ok((location.to_owned(), errors.to_owned()));
            }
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
        let reason = match self.lines.recv_timeout(TIMEOUT) {
            Ok(line) => return Ok(line),
            Err(RecvTimeoutError::Timeout) => format!("no response within {TIMEOUT:?}"),
            Err(RecvTimeoutError::Disconnected) => {
                let log = fs::read_to_string(self.directory.path().join("stderr"))?;
                let is_noise = |line: &str| {
                    ["\t", "SLF4J", "Note:"]
                        .iter()
                        .any(|start| line.starts_with(start))
                };
                log.lines()
                    .filter(|line| !is_noise(line))
                    .tail(8)
                    .join("\n")
            }
        };
        Err(io::Error::other(format!(
            "the driver does not fit these classes; it needs a JDK, and Kafka 4.0 to 4.4 with its dependencies\n{reason}"
        )))
    }
}

impl Drop for Kafka {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Replaces each version in a classpath with the jars of that release.
pub(crate) fn resolve_all(classpath: &str) -> io::Result<String> {
    let entries: Vec<_> = classpath.trim().split(':').map(resolve).try_collect()?;
    Ok(entries.join(":"))
}

/// Java ignores a missing entry, so a misspelt patch directory would test the release behind it.
fn resolve(entry: &str) -> io::Result<String> {
    let numbers = entry
        .split(['.', '-'])
        .take_while(|part| part.parse::<u8>().is_ok());
    if numbers.count() == 3 && !entry.contains('/') {
        if entry < "4" {
            return Err(io::Error::other("the driver needs Kafka 4.0 or later"));
        }
        release_classpath(entry).map_err(io::Error::other)
    } else if entry == "*" || Path::new(entry.trim_end_matches('*')).exists() {
        Ok(entry.to_owned())
    } else {
        Err(io::Error::other(format!(
            "`{entry}` is neither a file, a directory nor a version such as 4.4.0"
        )))
    }
}
