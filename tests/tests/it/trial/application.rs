//! An application that commits and aborts at random. It replaces its producer if a call hangs or it cannot abort.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::thread::sleep;
use std::time::{Duration, Instant};

use fencepost_simulation::history::Kind;
use fencepost_tests::clients::{CallError, Client, Remote};

use super::ledger::{Ledger, PARTITIONS, Transaction};

/// Several times as long as a fail-over. Some clients never return from a call whose coordinator has died, so an application that
/// must resume needs a deadline of its own.
const CALL_DEADLINE: Duration = Duration::from_secs(10);

/// How long an application keeps its transactional ID, and with it its producer ID.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Lifetime {
    /// For the whole run. Each transaction has a few records.
    Long,
    /// Until it has committed. Each transaction pipelines several batches to each of many partitions, which do not know its producer.
    Short,
}

impl Lifetime {
    /// Of the application's topic.
    pub(super) fn partitions(self) -> i32 {
        match self {
            Self::Long => PARTITIONS,
            Self::Short => 16,
        }
    }
}

/// One producer at a time, with a topic of its own. The topic has the application's name, as does a long-lived transactional ID.
pub(super) struct Application {
    pub client: &'static Client,
    pub name: String,
    pub lifetime: Lifetime,
    /// The longest pause between a transaction's last send and its end. An abort finds the batches queued, in flight or acknowledged.
    pub max_pause_ms: u64,
    /// A call that takes longer hangs, and the producer is replaced.
    pub call_deadline: Duration,
    commits: AtomicU64,
    /// It is idle while it has this many commits.
    limit: AtomicU64,
    pub is_stopped: AtomicBool,
}

impl Application {
    pub(super) fn new(client: &'static Client, number: usize) -> Self {
        Self {
            client,
            name: format!("trial-{number}"),
            lifetime: Lifetime::Long,
            max_pause_ms: 60,
            call_deadline: CALL_DEADLINE,
            commits: AtomicU64::new(0),
            limit: AtomicU64::new(u64::MAX),
            is_stopped: AtomicBool::new(false),
        }
    }

    /// The number of acknowledged commits so far.
    pub(super) fn commits(&self) -> u64 {
        self.commits.load(SeqCst)
    }

    pub(super) fn pause_at(&self, commits: u64) {
        self.limit.store(commits, SeqCst);
    }

    pub(super) fn resume(&self) {
        self.pause_at(u64::MAX);
    }

    /// Runs until it is stopped. A stall counts from the previous commit, or the end of a pause.
    pub(super) fn run(&self, bootstrap: &str) -> Ledger {
        let mut ledger = Ledger::default();
        let mut producer = None;
        let mut last_commit: Option<Instant> = None;
        while !self.is_stopped.load(SeqCst) {
            if self.commits() >= self.limit.load(SeqCst) {
                sleep(Duration::from_millis(20));
                last_commit = Some(Instant::now());
                continue;
            }
            let Some(current) = &mut producer else {
                let id = match self.lifetime {
                    Lifetime::Long => self.name.clone(),
                    Lifetime::Short => format!("{}-{}", self.name, self.commits()),
                };
                match self.client.producer(bootstrap, &id) {
                    Ok(started) => producer.insert(started).deadline = self.call_deadline,
                    Err(error) => println!("{} does not start: {error:?}", self.client.name),
                }
                continue;
            };
            let mut transaction = ledger.next_transaction();
            if let Err(error) = self.transact(current, &mut transaction) {
                println!("{} is replaced: {error:?}", self.client.name);
                ledger.fatal_errors.push(format!("{error:?}"));
                producer = None;
            }
            if transaction.outcome == Kind::Ok {
                let stall = last_commit.replace(Instant::now()).map(|it| it.elapsed());
                ledger.longest_stall = ledger.longest_stall.max(stall.unwrap_or_default());
                self.commits.fetch_add(1, SeqCst);
                if self.lifetime == Lifetime::Short {
                    producer = None;
                }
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
        let records = match self.lifetime {
            Lifetime::Long => fastrand::u8(1..=3),
            Lifetime::Short => 100,
        };
        for _ in 0..records {
            if self.lifetime == Lifetime::Short {
                // A partition's records then seldom share a batch, and are sent while earlier ones await their responses.
                sleep(Duration::from_millis(fastrand::u64(0..=4)));
            }
            let partition = fastrand::i32(0..self.lifetime.partitions());
            let value = transaction.add(partition);
            producer.call(&format!("send {} {partition} {value}", self.name))?;
        }
        sleep(Duration::from_millis(fastrand::u64(0..=self.max_pause_ms)));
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
