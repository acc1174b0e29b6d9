//! The settings, clients and faults that a seed selects before a run. A failing run is minimised by removing parts of its plan.

use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_broker::node::Tamper;
use fencepost_storage::{Fsync, Random};

/// How many partitions each topic has.
pub(crate) const PARTITIONS: i32 = 2;

/// The inputs of a simulation, apart from the random choices made while it runs.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The seed of all random choices.
    pub seed: u64,
    /// The fsync policy, which determines when responses are released.
    pub fsync: Fsync,
    /// The cluster's transaction version.
    pub transaction_version: TransactionVersion,
    /// Bytes of batches that the state machines keep in memory.
    pub held_bytes: usize,
    /// The longest that a journal group waits for the disk.
    pub flush: Duration,
    /// How long clients keep starting new work.
    pub time: Duration,
    /// The producers.
    pub producers: Vec<Producer>,
    /// The members of the group.
    pub processors: Vec<Processor>,
    /// Whether they use the KIP-848 consumer protocol instead of the classic one.
    pub by_consumer_protocol: bool,
    /// Whether the group mixes both protocols, and a crashed member rejoins with the other one.
    pub changes_protocol: bool,
    /// The number of read-only consumers.
    pub readers: usize,
    /// The number of clients that poll the group's committed offsets.
    pub watchers: usize,
    /// The faults to inject.
    pub faults: Vec<Fault>,
    /// A test's interference between the node and its state machines.
    pub tamper: Tamper,
}

/// A producer. Several may share a transactional ID.
#[derive(Clone, Debug)]
pub struct Producer {
    /// The client number. It selects the random stream, which stays the same when other clients are removed.
    pub number: u64,
    /// Its transactional ID.
    pub transactional_id: String,
    /// The transactions that it runs.
    pub transactions: Vec<Transaction>,
}

/// A transaction of a producer.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// The approximate delay before it begins.
    pub wait: Duration,
    /// What it sends.
    pub batches: Vec<Batch>,
    /// The approximate length of a pause in the middle.
    pub pause: Duration,
    /// How it ends.
    pub end: End,
}

/// A batch.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The target partition.
    pub partition: i32,
    /// The padding of each record, in bytes.
    pub records: Vec<usize>,
}

/// How the client intends to end a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It is committed.
    Commit,
    /// The client requests a commit, and exits on a disconnect instead of retrying.
    CommitOnce,
    /// It is aborted.
    Abort,
    /// The client crashes.
    Vanish,
}

/// A member of the group that processes what producers write.
#[derive(Clone, Debug)]
pub struct Processor {
    /// The client number.
    pub number: u64,
    /// Its transactional ID.
    pub transactional_id: String,
    /// How its transactions end, repeated cyclically.
    pub ends: Vec<End>,
    /// Its approximate downtime after a crash.
    pub absence: Duration,
}

/// A fault to inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The time of injection.
    pub at: Duration,
    /// The kind of fault.
    pub kind: FaultKind,
}

/// The kinds of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// The broker process is killed between two disk operations.
    Kill,
    /// The process is killed during a disk operation, after this many others.
    KillDuring(u64),
    /// Power is lost between two disk operations.
    PowerLoss,
    /// Power is lost during a write, fsync or directory operation, after this many other disk operations.
    PowerLossDuring(u64),
    /// Power is lost during a journal write or fsync.
    PowerLossInJournal,
    /// Power is lost this long after the next start.
    PowerLossAfterStart(Duration),
    /// A disk operation fails, after this many others.
    IoError(u64),
    /// The disk's free space is temporarily limited to this many bytes.
    FullDisk(u64),
    /// The broker's wall clock steps by this many milliseconds.
    ClockStep(i64),
    /// A connection is dropped.
    Cut,
}

impl Plan {
    /// An independent stream of the seed's random numbers.
    pub(crate) fn random(&self, stream: u64) -> Random {
        Random::new(self.seed ^ (stream << 40))
    }

    /// The plan of a seed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let mut random = Random::new(seed);
        let random = &mut random;
        let fsync = match random.chance(80) {
            true => Fsync::Group,
            false => Fsync::Never,
        };
        let transaction_version = match random.chance(60) {
            true => TransactionVersion::V2,
            false => TransactionVersion::V1,
        };
        let time = Duration::from_millis(2000 + random.below(6000));
        let producers = 1 + random.below(3);
        let ids = 1 + random.below(producers);
        let producers = (0..producers).map(|number| Producer {
            number,
            transactional_id: format!("producer-{}", number % ids),
            transactions: (0..3 + random.below(12))
                .map(|_| transaction(random))
                .collect(),
        });
        let producers = producers.collect();
        let processors = (0..random.below(4)).map(|number| Processor {
            number: 100 + number,
            transactional_id: format!("processor-{number}"),
            ends: (0..6).map(|_| end(random)).collect(),
            absence: Duration::from_millis(random.below(3000)),
        });
        let processors = processors.collect();
        // `fsync=never` only protects against process crashes.
        let power_may_fail = match fsync {
            Fsync::Group => true,
            Fsync::Never => random.chance(20),
        };
        let mut faults = Vec::new();
        for _ in 0..random.below(7) {
            let at = Duration::from_micros(random.below(time.as_micros() as u64));
            let kind = fault(random, power_may_fail);
            // State that the broker has recovered and served must survive a power loss right after startup.
            if power_may_fail && kind.ends_the_process() && random.chance(30) {
                let soon = Duration::from_micros(random.below(400_000));
                let kind = FaultKind::PowerLossAfterStart(soon);
                faults.push(Fault { at, kind });
            }
            faults.push(Fault { at, kind });
        }
        // A torn write needs a power loss between a write and its fsync, a window that random times miss.
        if fsync == Fsync::Group {
            for _ in 0..random.below(4) {
                let at = Duration::from_micros(random.below(time.as_micros() as u64));
                let kind = FaultKind::PowerLossInJournal;
                faults.push(Fault { at, kind });
            }
        }
        Self {
            faults,
            tamper: Tamper::NONE,
            held_bytes: [0, 10_000, 64 << 20][random.below(3) as usize],
            flush: Duration::from_micros([100, 3000, 30_000][random.below(3) as usize]),
            readers: random.below(3) as usize,
            watchers: random.below(2) as usize,
            // Drawn last, so that they do not affect the seed's other choices.
            by_consumer_protocol: random.chance(40),
            changes_protocol: random.chance(30),
            seed,
            fsync,
            transaction_version,
            time,
            producers,
            processors,
        }
    }
}

fn transaction(random: &mut Random) -> Transaction {
    let is_long = random.chance(4);
    Transaction {
        wait: Duration::from_millis(random.below(300)),
        batches: (0..1 + random.below(4)).map(|_| batch(random)).collect(),
        pause: Duration::from_millis(if is_long {
            random.below(6000)
        } else {
            random.below(30)
        }),
        end: end(random),
    }
}

fn batch(random: &mut Random) -> Batch {
    let padding = [0, 20, 300, 900, 2500][random.below(5) as usize];
    Batch {
        partition: random.below(PARTITIONS as u64) as i32,
        records: vec![padding; 1 + random.below(3) as usize],
    }
}

fn end(random: &mut Random) -> End {
    match random.below(100) {
        0..65 => End::Commit,
        65..75 => End::CommitOnce,
        75..92 => End::Abort,
        _ => End::Vanish,
    }
}

impl FaultKind {
    fn ends_the_process(self) -> bool {
        match self {
            Self::Kill
            | Self::KillDuring(_)
            | Self::PowerLoss
            | Self::PowerLossDuring(_)
            | Self::PowerLossInJournal => true,
            Self::PowerLossAfterStart(_)
            | Self::IoError(_)
            | Self::FullDisk(_)
            | Self::ClockStep(_)
            | Self::Cut => false,
        }
    }
}

fn fault(random: &mut Random, power_may_fail: bool) -> FaultKind {
    match random.below(100) {
        0..12 => FaultKind::Kill,
        12..25 => FaultKind::KillDuring(random.below(40)),
        25..32 if power_may_fail => FaultKind::PowerLoss,
        32..48 if power_may_fail => FaultKind::PowerLossInJournal,
        48..60 if power_may_fail => FaultKind::PowerLossDuring(random.below(60)),
        25..60 => FaultKind::KillDuring(random.below(60)),
        60..70 => FaultKind::IoError(random.below(40)),
        70..75 => FaultKind::FullDisk(random.below(40_000)),
        75..82 => FaultKind::ClockStep(random.below(2_400_000) as i64 - 1_200_000),
        _ => FaultKind::Cut,
    }
}
