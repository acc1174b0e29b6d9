//! An application that commits and aborts at random, and replaces its producer only if it cannot abort.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::thread::sleep;
use std::time::{Duration, Instant};

use fencepost_simulation::history::Kind;
use fencepost_tests::clients::{CallError, Client, Remote};

use super::ledger::{Ledger, PARTITIONS, Transaction};

/// The longest pause between a transaction's last send and its end. An abort finds the batches queued, in flight or acknowledged.
const MAX_PAUSE_MS: u64 = 60;

/// One producer with a topic of its own, which has the name of its transactional ID.
pub(super) struct Application {
    pub client: &'static Client,
    pub name: String,
    commits: AtomicU64,
    pub is_paused: AtomicBool,
    pub is_stopped: AtomicBool,
}

impl Application {
    pub(super) fn new(client: &'static Client, number: usize) -> Self {
        Self {
            client,
            name: format!("trial-{number}"),
            commits: AtomicU64::new(0),
            is_paused: AtomicBool::new(false),
            is_stopped: AtomicBool::new(false),
        }
    }

    /// The number of acknowledged commits so far.
    pub(super) fn commits(&self) -> u64 {
        self.commits.load(SeqCst)
    }

    /// Runs until it is stopped. A stall counts from the previous commit.
    pub(super) fn run(&self, bootstrap: &str) -> Ledger {
        let mut ledger = Ledger::default();
        let mut producer = None;
        let mut last_commit: Option<Instant> = None;
        while !self.is_stopped.load(SeqCst) {
            if self.is_paused.load(SeqCst) {
                sleep(Duration::from_millis(20));
                last_commit = None;
                continue;
            }
            let Some(current) = &mut producer else {
                match self.client.producer(bootstrap, &self.name) {
                    Ok(started) => producer = Some(started),
                    Err(error) => println!("{} does not start: {error:?}", self.client.name),
                }
                continue;
            };
            let mut transaction = ledger.next_transaction();
            if let Err(error) = self.transact(current, &mut transaction) {
                println!("{} is replaced: {error:?}", self.client.name);
                ledger.fatal_errors += 1;
                producer = None;
            }
            if transaction.outcome == Kind::Ok {
                let stall = last_commit.replace(Instant::now()).map(|it| it.elapsed());
                ledger.longest_stall = ledger.longest_stall.max(stall.unwrap_or_default());
                self.commits.fetch_add(1, SeqCst);
            }
            ledger.transactions.push(transaction);
        }
        ledger
    }

    /// An error means that the producer is unusable.
    fn transact(
        &self,
        producer: &mut Remote,
        transaction: &mut Transaction,
    ) -> Result<(), CallError> {
        producer.call("begin")?;
        let cause = match self.send_and_commit(producer, transaction) {
            Ok(()) if transaction.outcome == Kind::Ok => return Ok(()),
            Ok(()) => None,
            Err(error @ CallError::Failed(_)) => Some(error),
            Err(error @ (CallError::Hangs | CallError::Exited)) => return Err(error),
        };
        producer
            .call("abort")
            .map_err(|error| cause.unwrap_or(error))
    }

    /// Leaves a third of the transactions uncommitted.
    fn send_and_commit(
        &self,
        producer: &mut Remote,
        transaction: &mut Transaction,
    ) -> Result<(), CallError> {
        for _ in 0..fastrand::u8(1..=3) {
            let partition = fastrand::i32(0..PARTITIONS);
            let value = transaction.add(partition);
            producer.call(&format!("send {} {partition} {value}", self.name))?;
        }
        sleep(Duration::from_millis(fastrand::u64(0..=MAX_PAUSE_MS)));
        if fastrand::u8(0..3) == 0 {
            return Ok(());
        }
        // A commit that fails may still have taken effect.
        transaction.outcome = Kind::Info;
        producer.call("commit")?;
        transaction.outcome = Kind::Ok;
        Ok(())
    }
}
