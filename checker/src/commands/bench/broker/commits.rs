//! Committed transactions a second, as Kafka's own producer sees them.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::client::{Client, Program};
use super::measured::{Broker, KAFKA_TUNED, Used};
use crate::args::{BrokerLoad, FsyncArg};
use crate::exit::Failure;

/// A topic has at least so many partitions, so that producers that write to one do not all write to the same.
const TOPIC_PARTITIONS: u16 = 10;
/// A broker runs warm for so many times the time of a row before its first one: Apache Kafka gets faster for minutes.
const WARM_UP: u32 = 3;

/// What the clients are to do next.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// How many producers commit at one time.
    pub producers: u16,
    /// To how many partitions each transaction writes.
    pub partitions: u16,
    /// For how long before it counts.
    pub warm_up: Duration,
    /// For how long it counts.
    pub measured: Duration,
}

impl Load {
    /// As the clients' program reads it.
    pub fn row(&self) -> String {
        let (warm_up, measured) = (self.warm_up.as_millis(), self.measured.as_millis());
        format!(
            "{} {} {warm_up} {measured}",
            self.producers, self.partitions
        )
    }
}

/// What the clients saw.
#[derive(Debug, Deserialize)]
pub struct Seen {
    /// Transactions that were committed.
    commits: u64,
    /// Transactions that were not, whatever the reason.
    failed: u64,
    seconds: f64,
    p50_ms: Option<f64>,
    p99_ms: Option<f64>,
    /// How often an Apache Kafka flushed meanwhile.
    flushes: Option<u64>,
}

impl Seen {
    /// Commits a second.
    pub fn rate(&self) -> f64 {
        self.commits as f64 / self.seconds
    }
}

/// One load on one broker.
#[derive(Debug, Serialize)]
pub struct Row {
    pub broker: &'static str,
    pub fsync: &'static str,
    pub producers: u16,
    pub partitions: u16,
    pub commits_per_second: f64,
    pub p50_ms: Option<f64>,
    pub p99_ms: Option<f64>,
    /// Processor time of the broker for 1,000 transactions.
    pub cpu_ms_per_1000: Option<f64>,
    pub flushes_per_transaction: Option<f64>,
    /// What the disk writes for each. With `fsync=never` it does so later, and nobody knows for whom.
    pub disk_bytes_per_transaction: Option<f64>,
    /// Transactions that did not commit.
    pub failed: u64,
}

/// Starts the clients' program on a topic with so many partitions.
pub fn begin(program: &Program, broker: &Broker, topic_partitions: u16) -> Result<Client, Failure> {
    let mut arguments = vec![broker.address().to_string(), topic_partitions.to_string()];
    // Its flushes are counted.
    arguments.extend(broker.kafka_process().map(|process| process.to_string()));
    program.start("Commits", &arguments)
}

/// Puts every load on one broker.
pub fn measure(
    args: &BrokerLoad,
    broker: &Broker,
    program: &Program,
    mut done: impl FnMut(Row) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let most = |of: &[u16]| of.iter().copied().max().unwrap_or(1);
    let topic_partitions = most(args.partitions()).max(TOPIC_PARTITIONS);
    let mut client = begin(program, broker, topic_partitions)?;
    let measured = Duration::from_secs(args.seconds().into());
    let first = Load {
        producers: most(args.producers()),
        partitions: args.partitions()[0],
        warm_up: WARM_UP * measured,
        measured: Duration::ZERO,
    };
    client.run::<Seen, _>(&first.row(), || ())?;
    for partitions in args.partitions() {
        for producers in args.producers() {
            let load = Load {
                producers: *producers,
                partitions: *partitions,
                warm_up: measured / 2,
                measured,
            };
            let (seen, before, after) = client.run(&load.row(), || broker.used())?;
            done(Row::of(broker, load, &seen, (before, after)))?;
        }
    }
    Ok(())
}

impl Row {
    fn of(broker: &Broker, load: Load, seen: &Seen, (before, after): (Used, Used)) -> Self {
        let commits = seen.commits as f64;
        let each = |number: f64| (seen.commits > 0).then_some(number / commits);
        let used = |of: fn(&Used) -> Option<u64>| {
            let (before, after) = (of(&before)?, of(&after)?);
            Some(after.saturating_sub(before) as f64)
        };
        let flushes = used(|it| it.flushes).or(seen.flushes.map(|it| it as f64));
        Self {
            broker: broker.name(),
            fsync: broker.fsync().name(),
            producers: load.producers,
            partitions: load.partitions,
            commits_per_second: seen.rate(),
            p50_ms: seen.p50_ms,
            p99_ms: seen.p99_ms,
            cpu_ms_per_1000: used(|it| it.cpu_ms).and_then(|it| each(it * 1_000.0)),
            flushes_per_transaction: flushes.and_then(each),
            disk_bytes_per_transaction: used(|it| it.disk_bytes)
                .filter(|_| broker.fsync() == FsyncArg::Group)
                .and_then(each),
            failed: seen.failed,
        }
    }

    /// What ratios call the load.
    pub fn load(&self) -> String {
        let (fsync, producers, partitions) = (self.fsync, self.producers, self.partitions);
        format!("{fsync}_{producers}x{partitions}")
    }
}

type Number = fn(&Row) -> Option<f64>;

/// Each row of Fencepost with each row of a Kafka under the same load, and the prefix of their ratios.
pub fn pairs(rows: &[Row]) -> impl Iterator<Item = (&Row, &Row, String)> {
    rows.iter()
        .filter(|row| row.broker == "fencepost")
        .flat_map(move |own| {
            let others = rows
                .iter()
                .filter(move |row| row.broker != own.broker && row.load() == own.load());
            others.map(move |other| {
                let tuned = if other.broker == KAFKA_TUNED {
                    "tuned_"
                } else {
                    ""
                };
                (own, other, format!("{tuned}{}", own.load()))
            })
        })
}

/// Fencepost's results divided by Kafka's.
pub fn ratios(rows: &[Row]) -> BTreeMap<String, f64> {
    let mut ratios = BTreeMap::new();
    for (own, other, load) in pairs(rows) {
        let numbers: [(&str, Number); 6] = [
            ("commits", |row| Some(row.commits_per_second)),
            ("p50", |row| row.p50_ms),
            ("p99", |row| row.p99_ms),
            ("cpu", |row| row.cpu_ms_per_1000),
            ("flushes", |row| row.flushes_per_transaction),
            ("disk_bytes", |row| row.disk_bytes_per_transaction),
        ];
        for (name, number) in numbers {
            if let Some((own, other)) = number(own).zip(number(other))
                && other > 0.0
            {
                ratios.insert(format!("{load}_{name}"), own / other);
            }
        }
    }
    ratios
}

#[cfg(test)]
mod tests {
    use super::super::table;
    use super::*;

    fn row(broker: &'static str, commits_per_second: f64, cpu: f64) -> Row {
        Row {
            broker,
            fsync: "group",
            producers: 64,
            partitions: 1,
            commits_per_second,
            p50_ms: Some(1.0),
            p99_ms: None,
            cpu_ms_per_1000: Some(cpu),
            flushes_per_transaction: Some(0.5),
            disk_bytes_per_transaction: Some(4096.0),
            failed: 0,
        }
    }

    #[test]
    fn a_ratio_is_ours_by_the_others() {
        let rows = [
            row("fencepost", 3000.0, 100.0),
            row("kafka", 300.0, 500.0),
            row(KAFKA_TUNED, 1000.0, 500.0),
        ];
        let ratios = ratios(&rows);
        assert_eq!(ratios["group_64x1_commits"], 10.0);
        assert_eq!(ratios["tuned_group_64x1_commits"], 3.0);
        assert_eq!(ratios["group_64x1_cpu"], 0.2);
        assert!(!ratios.contains_key("group_64x1_p99"));
        assert!(super::ratios(&rows[..1]).is_empty());
        let text = table::comparison(&rows, &ratios);
        assert!(
            text.contains("| group | 64×1 | kafka | 3000 | 300 | 10 |"),
            "{text}"
        );
    }
}
