//! What a seed chooses before anything happens: settings, clients and faults. A story becomes shorter by leaving parts out.

use std::time::Duration;

use fencepost::types::TransactionVersion;
use fencepost_broker::node::Tamper;
use fencepost_storage::{Fsync, Random};

/// How many partitions each topic has.
pub(crate) const PARTITIONS: i32 = 2;

/// A simulation, but for what chance decides on the way.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Where every choice comes from.
    pub seed: u64,
    /// What answers wait for.
    pub fsync: Fsync,
    /// The cluster's.
    pub transaction_version: TransactionVersion,
    /// Bytes of batches that the cores keep in memory.
    pub held_bytes: usize,
    /// How long a group waits for the disk, at most.
    pub flush: Duration,
    /// For how long clients begin something new.
    pub time: Duration,
    /// The producers.
    pub producers: Vec<Producer>,
    /// The members of the group.
    pub processors: Vec<Processor>,
    /// Whether they speak the consumer protocol of KIP-848, and not the classic one.
    pub by_consumer_protocol: bool,
    /// Whether members of both protocols share the group, and one that has vanished comes back by the other one.
    pub changes_protocol: bool,
    /// How many others only read.
    pub readers: usize,
    /// How many ask again and again where the group is.
    pub watchers: usize,
    /// What goes wrong.
    pub faults: Vec<Fault>,
    /// What a test breaks between the node and its cores.
    pub tamper: Tamper,
}

/// A producer. Several may have one transactional id.
#[derive(Clone, Debug)]
pub struct Producer {
    /// Which of the clients it is: its random numbers stay the same without the others.
    pub number: u64,
    /// Its transactional id.
    pub transactional_id: String,
    /// What it does.
    pub transactions: Vec<Transaction>,
}

/// A transaction of a producer.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// How long it waits before it begins, about.
    pub wait: Duration,
    /// What it sends.
    pub batches: Vec<Batch>,
    /// How long it stops in the middle, about.
    pub pause: Duration,
    /// How it ends.
    pub end: End,
}

/// A batch.
#[derive(Clone, Debug)]
pub struct Batch {
    /// Where to.
    pub partition: i32,
    /// How many bytes each record has beside its value.
    pub records: Vec<usize>,
}

/// How a transaction ends, if its client has its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It is committed.
    Commit,
    /// The client asks for the commit, and ends with its connection: nobody asks again.
    CommitOnce,
    /// It is aborted.
    Abort,
    /// The client ends without a word.
    Vanish,
}

/// A member of the group that processes what producers write.
#[derive(Clone, Debug)]
pub struct Processor {
    /// Which of the clients it is.
    pub number: u64,
    /// Its transactional id.
    pub transactional_id: String,
    /// How its transactions end, again and again.
    pub ends: Vec<End>,
    /// How long it is away when it vanishes, about.
    pub absence: Duration,
}

/// Something that goes wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fault {
    /// When.
    pub at: Duration,
    /// What.
    pub kind: FaultKind,
}

/// What can go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// The broker's process is killed between two operations of its disk.
    Kill,
    /// It is killed during the next but so many.
    KillDuring(u64),
    /// The power fails between two operations.
    PowerLoss,
    /// It fails during the next but so many, which may be a write, a flush or a name.
    PowerLossDuring(u64),
    /// It fails as the journal is written or flushed.
    PowerLossInJournal,
    /// The next start is followed by a power loss, so much later.
    PowerLossAfterStart(Duration),
    /// The next operation but so many fails.
    IoError(u64),
    /// Nothing more fits on the disk but so many bytes, for a while.
    FullDisk(u64),
    /// The broker's time of day moves by so many milliseconds.
    ClockStep(i64),
    /// A connection breaks.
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
        // What `fsync=never` promises is for the end of the process; after a power cut it has to start, and no more.
        let power_may_fail = match fsync {
            Fsync::Group => true,
            Fsync::Never => random.chance(20),
        };
        let mut faults = Vec::new();
        for _ in 0..random.below(7) {
            let at = Duration::from_micros(random.below(time.as_micros() as u64));
            let kind = fault(random, power_may_fail);
            // What a start has read, and told, must outlive what comes right after it.
            if power_may_fail && kind.ends_the_process() && random.chance(30) {
                let soon = Duration::from_micros(random.below(400_000));
                let kind = FaultKind::PowerLossAfterStart(soon);
                faults.push(Fault { at, kind });
            }
            faults.push(Fault { at, kind });
        }
        // Writes are torn where the power fails between a write and its flush, which no other moment is.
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
            // The last choices: without them the others are the same.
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
