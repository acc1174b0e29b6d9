//! `fencepost bench` on the command line.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};

use fencepost_model::args::help;
use fencepost_model::exit::Failure;

/// What to measure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Subject {
    /// The search engine.
    Search,
    /// Lockstep: steps compared per second.
    Conform,
    /// The transaction coordinator: requests per second with 100,000 IDs, and memory per idle ID.
    Core,
    /// The broker: throughput and latency.
    Broker,
}

/// `fencepost bench`.
#[derive(Debug, Args)]
pub struct Bench {
    /// What to measure.
    pub subject: Subject,
    /// Repetitions of each measurement, of which the fastest counts [default: 3]. The default scenario set is always searched twice.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=100))]
    repeats: Option<u16>,
    /// Include the models of ten million states; for `conform`, the default cases.
    #[arg(long)]
    pub large: bool,
    /// Options of the broker benchmark.
    #[command(flatten)]
    pub broker: BrokerLoad,
}

/// Options of `fencepost bench broker`.
#[derive(Debug, Args)]
#[command(mut_args = help::grouped(&[
    ("Workload of `broker`", "load producers partitions fsync client rate gigabytes"),
    ("Comparison of `broker`", "against baseline kafka-set"),
    ("Timing of `broker`", "seconds samples warm-up"),
    ("Clusters of `broker`", "shards nodes cpu-limit"),
]))]
pub struct BrokerLoad {
    /// Workloads, comma-separated [default: commits].
    #[arg(
        long,
        value_name = "LOAD,..",
        value_delimiter = ',',
        ignore_case = true
    )]
    load: Vec<LoadArg>,
    /// Also measure this broker on the same machine, and print the ratios.
    #[arg(long, ignore_case = true)]
    pub against: Option<Rival>,
    /// Also measure this other `fencepost` binary, in turn with this one.
    #[arg(long, value_name = "PATH")]
    pub baseline: Option<PathBuf>,
    /// Numbers of concurrent producers, comma-separated [default: 1,8,64].
    #[arg(long, value_name = "N,..", value_delimiter = ',', value_parser = clap::value_parser!(u16).range(1..=1000))]
    producers: Vec<u16>,
    /// Partitions per transaction, with one record each, comma-separated [default: 1,10].
    #[arg(long, value_name = "N,..", value_delimiter = ',', value_parser = clap::value_parser!(u16).range(1..=1000))]
    partitions: Vec<u16>,
    /// The durability mode [default: both].
    #[arg(long, ignore_case = true)]
    fsync: Option<FsyncArg>,
    /// Seconds measured per row, divided among its samples [default: 20].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=3600))]
    seconds: Option<u16>,
    /// Interleaved samples per row of a transactional workload or of `records` [default: 3].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    samples: Option<u16>,
    /// The longest warm-up of each broker, as in 90s; it ends earlier once throughput is stable [default: 6 times --seconds].
    #[arg(long, value_name = "T", value_parser = fencepost_model::args::time)]
    warm_up: Option<Duration>,
    /// The client of the `commits`, `security`, `cluster` and `records` workloads [default: java].
    #[arg(long, ignore_case = true)]
    client: Option<ClientArg>,
    /// Transactions per second that the `visible` workload offers [default: 200].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    rate: Option<u16>,
    /// Override a setting of the tuned Kafka (repeatable).
    #[arg(long, value_name = "KEY=VALUE", requires = "against", value_parser = property)]
    pub kafka_set: Vec<String>,
    /// Gigabytes written before the `restart` workload kills the broker [default: 10].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
    gigabytes: Option<u16>,
    /// Measure clusters with these numbers of shards, with the light client. The loads are `commits`, `records` and `cluster` (fail-over).
    #[arg(long, value_name = "S,..", value_delimiter = ',', value_parser = clap::value_parser!(u16).range(1..=16),
        conflicts_with_all = ["baseline", "fsync", "client", "rate", "gigabytes"])]
    pub(crate) shards: Vec<u16>,
    /// Broker processes per shard, and Kafka's replication factor [default: 3].
    #[arg(long, value_name = "N", requires = "shards", value_parser = clap::value_parser!(u16).range(1..=3))]
    nodes: Option<u16>,
    /// Limit each broker of the `records` load to this percentage of a core. Needs permission to create cgroups.
    #[arg(long, value_name = "PERCENT", requires = "shards", value_parser = clap::value_parser!(u16).range(1..=6400))]
    pub(crate) cpu_limit: Option<u16>,
}

/// A broker workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LoadArg {
    /// Committed transactions per second.
    Commits,
    /// Transactions of 1,000 records.
    Bulk,
    /// Consume-transform-produce: transactions of 100 records and their offsets.
    Transform,
    /// Latency from commit to a read_committed consumer, at a fixed rate.
    Visible,
    /// Fencepost's commit throughput with TLS, with 10,000 ACLs, and with both.
    Security,
    /// Commit throughput and fail-over time of three nodes. Whatever --fsync says, Fencepost fsyncs and Kafka does not.
    Cluster,
    /// The machine's limit for one producer and for each of --producers: two loopback round trips and, with fsync, two fdatasyncs.
    Floor,
    /// Produce and fetch throughput for records of 100 and 10,000 bytes, with and without compression.
    Records,
    /// The light client's fetch throughput for a backlog at rest, without and with TLS.
    Backlog,
    /// Fencepost's commit latency over TLS beside a stalled consumer, and beside one that fetches 10 MB at a time.
    Neighbours,
    /// Commit throughput with 100 and 100,000 transactional IDs.
    Ids,
    /// Commit throughput and memory with 10,000 idle connections.
    Idle,
    /// Recovery time after kill -9.
    Restart,
    /// Produce latency, CPU per long poll and shutdown time with 1,000 and 10,000 active partitions.
    Partitions,
}

impl LoadArg {
    /// Its name on the command line and in reports.
    pub fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

/// The client that drives the brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ClientArg {
    /// Kafka's Java client.
    Java,
    /// A minimal built-in client, which leaves more CPU to the broker.
    Light,
}

impl ClientArg {
    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Java => "java",
            Self::Light => "light",
        }
    }
}

/// The broker to compare with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Rival {
    /// Apache Kafka 4.4.0, fetched through Maven. For transactions and `records`, it runs with defaults and tuned.
    Kafka,
}

/// The durability mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FsyncArg {
    /// Responses wait for fsync.
    Group,
    /// Responses wait for the write to the page cache, as with Kafka's defaults.
    Never,
}

impl FsyncArg {
    /// Its value in the broker's setting and in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Group => "group",
            Self::Never => "never",
        }
    }
}

impl Bench {
    /// How often each measurement is repeated.
    pub fn repeats(&self) -> u16 {
        self.repeats.unwrap_or(3)
    }

    /// Rejects flags that have no effect on the subject.
    pub fn check(&self) -> Result<(), Failure> {
        let load = &self.broker;
        let of_broker = [
            ("--load", !load.load.is_empty()),
            ("--against", load.against.is_some()),
            ("--baseline", load.baseline.is_some()),
            ("--producers", !load.producers.is_empty()),
            ("--partitions", !load.partitions.is_empty()),
            ("--fsync", load.fsync.is_some()),
            ("--seconds", load.seconds.is_some()),
            ("--samples", load.samples.is_some()),
            ("--warm-up", load.warm_up.is_some()),
            ("--client", load.client.is_some()),
            ("--rate", load.rate.is_some()),
            ("--gigabytes", load.gigabytes.is_some()),
            ("--shards", !load.shards.is_empty()),
        ];
        let of_others = [
            ("--repeats", self.repeats.is_some()),
            ("--large", self.large),
        ];
        let is_broker = self.subject == Subject::Broker;
        let (wrong, description) = match is_broker {
            true => (&of_others[..], "cannot be used with `broker`"),
            false => (&of_broker[..], "can only be used with `broker`"),
        };
        match wrong.iter().find(|(_, given)| *given) {
            Some((flag, _)) => Err(Failure::Usage(format!("{flag} {description}"))),
            None => load.check_shards(),
        }
    }
}

impl BrokerLoad {
    fn check_shards(&self) -> Result<(), Failure> {
        use LoadArg::{Cluster, Commits, Records};
        let loads = self.loads();
        let error = if self.shards.is_empty() {
            return Ok(());
        } else if !loads
            .iter()
            .all(|it| matches!(it, Commits | Records | Cluster))
        {
            "--shards supports only --load commits, records and cluster"
        } else if loads.contains(&Cluster) && self.nodes() < 3 {
            "a shard needs --nodes 3 to fail over"
        } else if self.cpu_limit.is_some() && !loads.contains(&Records) {
            "--cpu-limit needs --load records"
        } else if self.against.is_some() && !loads.contains(&Commits) {
            "with --shards, --against needs --load commits"
        } else {
            return Ok(());
        };
        Err(Failure::Usage(error.to_owned()))
    }

    /// Brokers per shard.
    pub(crate) fn nodes(&self) -> u16 {
        self.nodes.unwrap_or(3)
    }

    /// The workloads, in order.
    pub fn loads(&self) -> &[LoadArg] {
        or(&self.load, &[LoadArg::Commits])
    }

    /// The producer counts to measure.
    pub fn producers(&self) -> &[u16] {
        or(&self.producers, &[1, 8, 64])
    }

    /// The numbers of partitions per transaction to measure.
    pub fn partitions(&self) -> &[u16] {
        or(&self.partitions, &[1, 10])
    }

    /// The durability modes, in order.
    pub fn fsync(&self) -> Vec<FsyncArg> {
        let one = self.fsync.map(|it| vec![it]);
        one.unwrap_or_else(|| vec![FsyncArg::Never, FsyncArg::Group])
    }

    /// The measured duration of a row.
    pub fn seconds(&self) -> u16 {
        self.seconds.unwrap_or(20)
    }

    /// Samples per row.
    pub fn samples(&self) -> u16 {
        self.samples.unwrap_or(3)
    }

    /// The longest warm-up of a broker.
    pub fn warm_up(&self) -> Duration {
        self.warm_up
            .unwrap_or(6 * Duration::from_secs(self.seconds().into()))
    }

    /// The client of the workloads that have a choice.
    pub fn client(&self) -> ClientArg {
        self.client.unwrap_or(ClientArg::Java)
    }

    /// The offered transactions per second.
    pub fn rate(&self) -> u16 {
        self.rate.unwrap_or(200)
    }

    /// How much a broker stores before it is killed.
    pub fn gigabytes(&self) -> u16 {
        self.gigabytes.unwrap_or(10)
    }
}

fn property(text: &str) -> Result<String, &'static str> {
    match text.contains('=') && !text.contains(['\n', '\r']) {
        true => Ok(text.to_owned()),
        false => Err("expected KEY=VALUE on one line"),
    }
}

fn or<'a, T>(given: &'a [T], default: &'a [T]) -> &'a [T] {
    if given.is_empty() { default } else { given }
}
