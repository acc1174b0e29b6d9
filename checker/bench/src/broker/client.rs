//! Java programs that run each benchmark row with Kafka's unmodified producer and consumer.

use std::cell::OnceCell;
use std::fs;
use std::io::{self, BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use fencepost_harness::{java, kafka_server};
use serde::de::DeserializeOwned;
use tempfile::TempDir;

use fencepost_model::exit::Failure;

const SOURCES: [(&str, &str); 5] = [
    ("Failover.java", include_str!("Failover.java")),
    ("Commits.java", include_str!("Commits.java")),
    ("Flushes.java", include_str!("Flushes.java")),
    ("Partitions.java", include_str!("Partitions.java")),
    ("Records.java", include_str!("Records.java")),
];

/// The Java programs, compiled on first use.
#[derive(Default)]
pub(super) struct Program {
    /// The classes, and Kafka's classpath.
    compiled: OnceCell<(TempDir, String)>,
}

impl Program {
    /// Compiles them against the client that comes with Apache Kafka.
    fn compile(&self) -> Result<&(TempDir, String), Failure> {
        if let Some(compiled) = self.compiled.get() {
            return Ok(compiled);
        }
        let classpath =
            kafka_server::classpath().map_err(|error| Failure::Unreachable(error.to_string()))?;
        let classpath = classpath.trim().to_owned();
        let classes = tempfile::tempdir().map_err(failed)?;
        for (name, text) in SOURCES {
            fs::write(classes.path().join(name), text).map_err(failed)?;
        }
        let mut javac = Command::new(java::tool("javac"));
        javac
            .args(["-Xlint:all", "-Werror", "-cp", &classpath, "-d"])
            .arg(classes.path())
            .args(SOURCES.map(|(name, _)| classes.path().join(name)));
        java::run(&mut javac).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => Failure::Unreachable(error.to_string()),
            _ => Failure::Internal(error.to_string()),
        })?;
        Ok(self.compiled.get_or_init(|| (classes, classpath)))
    }

    /// Starts one of its classes.
    pub(super) fn start(&self, main: &str, arguments: &[String]) -> Result<Client, Failure> {
        let (classes, classpath) = self.compile()?;
        let mut command = Command::new(java::tool("java"));
        command
            // Errors surface as exceptions, so logging is not needed.
            .args(["-Dorg.apache.logging.log4j.level=OFF", "-cp"])
            .arg(format!("{}:{classpath}", classes.path().display()))
            .arg(main)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut process =
            java::spawn(&mut command).map_err(|error| Failure::Unreachable(error.to_string()))?;
        let ends = process.stdin.take().zip(process.stdout.take());
        let (rows, description) = ends.ok_or_else(|| {
            failed(io::Error::other(
                "the Java client has no stdin or stdout pipe",
            ))
        })?;
        Ok(Client {
            process,
            rows,
            description: BufReader::new(description),
        })
    }
}

/// A running client program, which is killed on drop.
pub(super) struct Client {
    process: Child,
    rows: ChildStdin,
    description: BufReader<ChildStdout>,
}

impl Client {
    /// Runs this row in the program, and calls `count` at the start and end of the measured phase.
    pub(super) fn run<R: DeserializeOwned, T>(
        &mut self,
        row: &str,
        mut count: impl FnMut() -> T,
    ) -> Result<(R, T, T), Failure> {
        writeln!(self.rows, "{row}").map_err(failed)?;
        self.read_line("begin")?;
        let before = count();
        self.read_line("end")?;
        let after = count();
        let result = self.read_line("{")?;
        let seen = serde_json::from_str(&result);
        let seen = seen.map_err(|error| Failure::Internal(format!("{result}: {error}")))?;
        Ok((seen, before, after))
    }

    /// Reads the next line with this prefix, skipping other output such as the JVM's.
    fn read_line(&mut self, beginning: &str) -> Result<String, Failure> {
        loop {
            let mut line = String::new();
            if self.description.read_line(&mut line).map_err(failed)? == 0 {
                let status = self.process.wait().map_err(failed)?;
                let why = format!("the Java client exited: {status}");
                return Err(Failure::Internal(why));
            }
            if line.starts_with(beginning) {
                return Ok(line);
            }
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn failed(error: io::Error) -> Failure {
    Failure::Internal(format!("communicating with the Java client: {error}"))
}
