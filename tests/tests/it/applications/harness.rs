//! A broker, an application, and Kafka's read_committed consumer on the application's output.

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use fencepost_conformance::suite::wire::IsolationLevel;
use fencepost_tests::setup::{Missing, folder, install, java, skip};

use crate::applications::brokers::Brokers;
use crate::applications::process::Process;
use crate::applications::topic::Topic;
use crate::applications::workload::{Words, Workload};

/// Bounds each wait. Only a failing test waits this long.
const TIMEOUT: Duration = Duration::from_secs(240);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// An application may exit on an error and rely on a supervisor, but not in a loop.
const MAX_EXITS: usize = 4;
/// A commit can get ahead of the signal. The application is then killed again.
const MAX_KILLS: usize = 10;

/// Where an application reads from.
#[derive(Clone, Copy)]
pub(crate) enum Input {
    /// The topic `input`.
    Topic,
    /// The file `input.txt` in its working directory.
    File,
}

pub(crate) struct Harness {
    application: Process,
    consumer: Process,
    brokers: Brokers,
    /// The application's working directory. It is kept if the test fails.
    directory: PathBuf,
    input: Input,
    output: Topic,
    workload: Workload,
    exits: usize,
}

impl Harness {
    /// Installs `part` and runs `command` with the broker's address and `arguments`; `None` if the test is skipped.
    pub(crate) fn start(
        brokers: Brokers,
        part: &str,
        mut command: Command,
        arguments: &[&str],
        input: Input,
    ) -> Option<Self> {
        if let Err(Missing(reason)) = install("java").and_then(|()| install(part)) {
            skip(&format!("the {part} application"), &reason);
            return None;
        }
        let directory = tempfile::TempDir::with_prefix_in(format!("run-{part}-"), folder());
        let directory = directory.expect("target/ is writable").keep();
        Topic::create(brokers.leader(), "input");
        let output = Topic::create(brokers.leader(), "output");
        command
            .arg(brokers.bootstrap())
            .args(arguments)
            .envs(brokers.environment());
        Some(Self {
            application: Process::start(command, &directory, "application"),
            consumer: Process::start(
                consumer(&brokers, &output, "follow"),
                &directory,
                "consumer",
            ),
            brokers,
            directory,
            input,
            output,
            workload: Workload::default(),
            exits: 0,
        })
    }

    pub(crate) fn topic(&self, name: &'static str) -> Topic {
        let broker = self.brokers.leader();
        Topic { broker, name }
    }

    pub(crate) fn input_records(&self) -> usize {
        self.workload.records()
    }

    pub(crate) fn application_stdout(&self) -> String {
        self.application.stdout()
    }

    /// Sends a round of input and waits until the committed output equals all input so far.
    pub(crate) fn process(&mut self, words: Words) {
        self.send(words);
        self.wait(
            |harness| match harness.workload.missing_from(&harness.consumer.stdout()) {
                0 => Ok(()),
                missing => Err(format!("the output lacks {missing} records")),
            },
        );
    }

    /// Kills the broker once a transaction is open, restarts it, and waits for the application to catch up.
    pub(crate) fn kill_broker(&mut self) {
        self.open_transaction();
        self.brokers.crash_leader();
        self.output = self.topic("output");
        self.process(Words::Hot);
    }

    /// Kills the application inside a transaction, deletes its local `state` directory, restarts it, and waits for it to
    /// catch up.
    pub(crate) fn kill_application(&mut self) {
        let aborted = self.aborted_records();
        for _ in 0..MAX_KILLS {
            self.open_transaction();
            self.application.kill();
            let state = self.directory.join("state");
            if state.exists() {
                fs::remove_dir_all(state).expect("the directory can be removed");
            }
            self.application.restart();
            self.process(Words::Hot);
            if self.aborted_records() > aborted {
                return;
            }
        }
        panic!("none of {MAX_KILLS} kills aborted a transaction");
    }

    /// Uses every word again, then checks the whole output with a new consumer: a crash could have lost records that the
    /// first one had already read.
    pub(crate) fn finish(mut self) {
        self.process(Words::All);
        self.wait(|harness| match harness.output.has_open_transaction() {
            true => Err("a transaction hangs".to_owned()),
            false => Ok(()),
        });
        let mut reread = Process::start(
            consumer(&self.brokers, &self.output, "to-end"),
            &self.directory,
            "reread",
        );
        let status = self.wait(|_| reread.exit_status().ok_or("the consumer hangs".to_owned()));
        assert!(status.success(), "the consumer failed: {status}");
        assert_eq!(
            self.workload.missing_from(&reread.stdout()),
            0,
            "lost records"
        );
        println!(
            "{} records committed exactly once, {} aborted, {} application exits",
            self.input_records(),
            self.aborted_records(),
            self.exits
        );
        let directory = self.directory.clone();
        drop(self);
        fs::remove_dir_all(directory).expect("the directory can be removed");
    }

    /// Polls `condition` until it succeeds. Its error describes what is still wrong.
    pub(crate) fn wait<T>(
        &mut self,
        mut condition: impl FnMut(&mut Self) -> Result<T, String>,
    ) -> T {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            match condition(self) {
                Ok(value) => return value,
                Err(problem) => assert!(Instant::now() < deadline, "after {TIMEOUT:?}, {problem}"),
            }
            assert_eq!(self.consumer.exit_status(), None, "the consumer exited");
            if let Some(status) = self.application.exit_status() {
                self.exits += 1;
                assert!(
                    self.exits <= MAX_EXITS,
                    "the application keeps exiting: {status}"
                );
                self.application.restart();
            }
            sleep(POLL_INTERVAL);
        }
    }

    fn send(&mut self, words: Words) {
        let lines = self.workload.round(words);
        match self.input {
            Input::Topic => self.topic("input").produce(&lines),
            Input::File => {
                let path = self.directory.join("input.txt");
                let file = File::options().create(true).append(true).open(path);
                let written = file.and_then(|mut file| writeln!(file, "{}", lines.join("\n")));
                written.expect("the directory is writable");
            }
        }
    }

    /// Sends input until the output topic has uncommitted records.
    fn open_transaction(&mut self) {
        self.wait(|harness| {
            harness.send(Words::Hot);
            let is_open = harness.output.has_open_transaction();
            is_open
                .then_some(())
                .ok_or("no transaction opens".to_owned())
        });
    }

    /// Valid once the application has caught up.
    fn aborted_records(&self) -> usize {
        let stable = self.output.end_offsets(IsolationLevel::ReadCommitted);
        let aborted = self
            .output
            .records_below(stable)
            .checked_sub(self.input_records());
        aborted.expect("the log still has every committed record")
    }
}

fn consumer(brokers: &Brokers, topic: &Topic, mode: &str) -> Command {
    let mut command = java("java-4.4.0", "Committed");
    command.args([&topic.broker.to_string(), topic.name, mode]);
    command.envs(brokers.environment());
    command
}
