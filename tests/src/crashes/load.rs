//! Two Java producers (`Load.java`) and a read_committed consumer (`Dump.java`), whose history the simulator's checker verifies.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant, UNIX_EPOCH};

use fencepost_simulation::history::{Event, Kind, Violation, What, check, lines};

use super::history::{History, PARTITIONS, PRODUCERS};
use super::unmarked::{Transaction, unmarked};
use crate::clients::runtime::java;
use crate::setup::{Missing, folder};

const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// The result of a load.
#[derive(Debug)]
pub struct Report {
    /// The clients' operations.
    pub history: Vec<Event>,
    /// The violations in the history.
    pub violations: Vec<Violation>,
    /// Transactions without a marker of their own in the log, which are not checked.
    pub unmarked: BTreeSet<Transaction>,
    /// The history as JSON lines, if it has a violation.
    pub saved: Option<PathBuf>,
}

impl Report {
    /// How many transactions were acknowledged as committed.
    #[must_use]
    pub fn committed(&self) -> usize {
        let is_committed = |it: &&Event| matches!(it.what, What::Txn(_)) && it.kind == Kind::Ok;
        self.history.iter().filter(is_committed).count()
    }
}

/// The running clients.
pub struct Load {
    bootstrap: String,
    topic: String,
    producers: Vec<Client>,
    consumer: Client,
    faults: Vec<(u64, String)>,
}

impl Load {
    /// Returns once every producer has ended a transaction.
    ///
    /// # Errors
    /// If the JDK or Maven is absent.
    pub fn start(bootstrap: &str) -> Result<Self, Missing> {
        let port = bootstrap.rsplit(':').next().unwrap_or_default();
        let topic = format!("crashes-{}-{port}", std::process::id());
        let mut producers = Vec::new();
        for id in PRODUCERS {
            let arguments = [bootstrap, &topic, &PARTITIONS.to_string(), id];
            producers.push(Client::start("Load", &arguments, &format!("{topic}-{id}"))?);
        }
        producers.iter().for_each(|it| it.await_lines(1));
        Ok(Self {
            consumer: Client::start(
                "Dump",
                &[bootstrap, &topic, "follow"],
                &format!("{topic}-reader"),
            )?,
            bootstrap: bootstrap.to_owned(),
            topic,
            producers,
            faults: Vec::new(),
        })
    }

    /// Waits until every producer has ended this many more transactions.
    pub fn await_transactions(&self, count: usize) {
        self.producers.iter().for_each(|it| it.await_lines(count));
    }

    /// The number of transactions so far that ended with an exception.
    #[must_use]
    pub fn failures(&self) -> usize {
        self.producers
            .iter()
            .map(|it| it.output().matches(r#""failed":true"#).count())
            .sum()
    }

    /// Adds a fault to the history.
    pub fn record_fault(&mut self, name: &str) {
        let now = UNIX_EPOCH.elapsed().expect("a clock after 1970");
        self.faults.push((now.as_millis() as u64, name.to_owned()));
    }

    /// Stops the clients, rereads the topic with a new consumer, and checks the history.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn finish(self, leader: impl FnOnce() -> SocketAddr) -> Result<Report, Missing> {
        let topic = &self.topic;
        let outcomes: String = self.producers.into_iter().map(Client::stop).collect();
        let unmarked = unmarked(leader(), topic, PARTITIONS).expect("the log is readable");
        let mut history = History::without(unmarked.clone());
        for (time, name) in &self.faults {
            history.fault(*time, name);
        }
        history.told(&outcomes);
        history.read(0, &self.consumer.stop());
        let dump = java("4.4.0", "Dump")?
            .args([&self.bootstrap, topic])
            .output()
            .expect("Java runs");
        let log = String::from_utf8_lossy(&dump.stderr);
        assert!(dump.status.success(), "the topic cannot be read: {log}");
        history.read(1, &String::from_utf8_lossy(&dump.stdout));
        let history = history.events();
        let violations = check(&history);
        let saved =
            (!violations.is_empty()).then(|| folder().join(format!("{topic}.history.jsonl")));
        if let Some(path) = &saved {
            fs::write(path, lines(&history)).expect("target/ is writable");
        }
        Ok(Report {
            history,
            violations,
            unmarked,
            saved,
        })
    }
}

/// A Java program that exits when its stdin closes. Its files are kept if the test fails.
struct Client {
    process: Child,
    stdout: PathBuf,
    stderr: PathBuf,
}

impl Client {
    fn start(main: &str, arguments: &[&str], name: &str) -> Result<Self, Missing> {
        let stdout = folder().join(format!("{name}.jsonl"));
        let stderr = folder().join(format!("{name}.log"));
        let process = java("4.4.0", main)?
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(File::create(&stdout).expect("target/ is writable"))
            .stderr(File::create(&stderr).expect("target/ is writable"))
            .spawn()
            .expect("Java starts");
        Ok(Self {
            process,
            stdout,
            stderr,
        })
    }

    fn await_lines(&self, more: usize) {
        let goal = self.output().lines().count() + more;
        let deadline = Instant::now() + STALL_TIMEOUT;
        while self.output().lines().count() < goal {
            assert!(
                Instant::now() < deadline,
                "a producer has stalled: {}",
                self.stderr.display()
            );
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    fn output(&self) -> String {
        fs::read_to_string(&self.stdout).expect("the output is UTF-8")
    }

    /// Lets it finish its transaction, and returns its output.
    fn stop(mut self) -> String {
        drop(self.process.stdin.take());
        let status = self.process.wait().expect("the child's status");
        assert!(
            status.success(),
            "a client failed: {}",
            self.stderr.display()
        );
        let output = self.output();
        for file in [&self.stdout, &self.stderr] {
            fs::remove_file(file).expect("the file can be removed");
        }
        output
    }
}

impl Drop for Client {
    /// After a failed test, a producer would retry for ever.
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
