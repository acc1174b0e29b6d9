//! Runs a client's test program with a timeout, and parses its output.

use std::fs;
use std::io::{self, Read};
use std::net::SocketAddr;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use tempfile::NamedTempFile;

use super::Outcome;
use super::runtime::Runtime;
use crate::setup::Missing;

/// The timeout for all steps together; each program times out a single step sooner.
const ALL_STEPS_WITHIN: Duration = Duration::from_secs(240);

/// A client, by the name of its project and its version.
#[derive(Debug)]
pub struct Client {
    /// Its name in the table.
    pub name: &'static str,
    /// What runs its program.
    pub(super) runtime: Runtime,
}

/// The clients, with the versions that `tests/clients/install` pins.
pub const CLIENTS: [Client; 8] = [
    client("kafka-clients 4.4.0", Runtime::Java("4.4.0")),
    client("kafka-clients 3.7.2", Runtime::Java("3.7.2")),
    client("franz-go 1.22.6", Runtime::Go),
    client("confluent-kafka 2.16.2", Runtime::Python("confluent.py")),
    client("aiokafka 0.15.0", Runtime::Python("aio.py")),
    client("kafka-python 3.0.13", Runtime::Python("kafka_python.py")),
    client("kafkajs 2.2.4", Runtime::JavaScript),
    client("krafka 0.28.1", Runtime::Rust),
];

/// Its program has only the steps `commit`, `abort`, `transform` and `recover`, and runs one at a time.
pub const SARAMA: Client = client("sarama 1.63.0", Runtime::Sarama);

/// Its program has no steps, only a [`Remote`](super::Remote) producer.
pub const PLATFORMATIC: Client = client("@platformatic/kafka 2.20.0", Runtime::Platformatic);

/// Its program has only a [`Remote`](super::Remote) producer, which shares a pool of connections with a consumer.
pub const KAFKA_GO: Client = client("kafka-go 0.4.51", Runtime::KafkaGo);

const fn client(name: &'static str, runtime: Runtime) -> Client {
    Client { name, runtime }
}

impl Client {
    /// Runs these steps on a broker, and returns an outcome for each.
    ///
    /// # Errors
    /// If its runtime is absent.
    ///
    /// # Panics
    /// If its program does not build or start.
    pub fn run(&self, broker: SocketAddr, steps: &[&str]) -> Result<Vec<Outcome>, Missing> {
        self.run_with(&broker.to_string(), &[], steps)
    }

    /// As [`Self::run`], with a comma-separated bootstrap list and the variables that `tests/clients/README.md` describes.
    ///
    /// # Errors
    /// As [`Self::run`].
    pub fn run_with(
        &self,
        bootstrap: &str,
        environment: &[(&str, &str)],
        steps: &[&str],
    ) -> Result<Vec<Outcome>, Missing> {
        let mut command = self.runtime.command()?;
        let log = NamedTempFile::new().expect("a temporary file");
        let stderr = log.reopen().expect("a temporary file");
        let program = command
            .envs(environment.iter().copied())
            .arg(bootstrap)
            .args(steps)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(stderr)
            .spawn()
            .unwrap_or_else(|problem| panic!("{}: {problem}", self.name));
        let text = output_of(program).unwrap_or_else(|problem| panic!("{}: {problem}", self.name));
        let logged = fs::read(&log).expect("a temporary file");
        let logged = String::from_utf8_lossy(&logged);
        // The test runner shows this only if the test fails.
        eprintln!("--- the log of {}\n{logged}", self.name);
        let outcomes = steps.iter().map(|step| {
            let outcome = text.lines().find_map(|line| outcome(line, step));
            outcome.unwrap_or_else(|| {
                let last = logged.lines().last().unwrap_or("nothing was logged");
                Outcome::Failed(format!(
                    "the program printed no result for it; its log ends: {last}"
                ))
            })
        });
        Ok(outcomes.collect())
    }
}

/// The program's output until it exited or was killed.
fn output_of(mut program: Child) -> io::Result<String> {
    let mut output = program.stdout.take().expect("stdout is piped");
    let reader = std::thread::spawn(move || {
        let mut text = String::new();
        output.read_to_string(&mut text).map(|_| text)
    });
    let end = Instant::now() + ALL_STEPS_WITHIN;
    while program.try_wait()?.is_none() {
        if Instant::now() > end {
            program.kill()?;
            program.wait()?;
            break;
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    reader.join().expect("reading does not panic")
}

/// Parses an output line, if it is about this step.
fn outcome(line: &str, step: &str) -> Option<Outcome> {
    let (verdict, rest) = line.split_once(' ')?;
    let (name, reason) = rest.split_once(": ").unwrap_or((rest, ""));
    if name != step {
        return None;
    }
    match verdict {
        "ok" => Some(Outcome::Passed),
        "failed" => Some(Outcome::Failed(reason.to_owned())),
        "cannot" => Some(Outcome::Cannot(reason.to_owned())),
        _ => None,
    }
}
