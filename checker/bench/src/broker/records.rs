//! Produce and fetch throughput without transactions, with one producer and one consumer.

use std::time::{Duration, Instant};

use serde::Deserialize;

use super::admin::{self, Attempt};
use super::client::{Client, Program};
use super::figure::{self, Figure};
use super::light_records::{Consumer, Producer};
use super::measured::Broker;
use super::sampling::WARM_UP_ROUNDS;
use super::statistics::is_stable;
use crate::args::{BrokerLoad, ClientArg};
use fencepost_model::exit::Failure;
use fencepost_model::progress;

const RATE: &str = "records/s";
const SIZES: [u32; 2] = [100, 10_000];
const COMPRESSIONS: [&str; 2] = ["none", "lz4"];

/// The result of one run of the client.
#[derive(Debug, Deserialize)]
pub(super) struct Moved {
    records: u64,
    seconds: f64,
}

impl Moved {
    /// Records per second.
    pub(super) fn rate(&self) -> f64 {
        self.records as f64 / self.seconds.max(1e-9)
    }
}

/// Each record size with each codec.
fn workloads() -> impl Iterator<Item = (u32, &'static str)> {
    SIZES
        .into_iter()
        .flat_map(|size| COMPRESSIONS.map(|it| (size, it)))
}

/// Warms up each broker with its client, then takes interleaved samples of each workload.
pub(super) fn measure(
    brokers: &[Broker],
    program: &Program,
    args: &BrokerLoad,
) -> Result<Vec<Figure>, Failure> {
    let mut clients = Vec::new();
    for broker in brokers {
        let mut client = match args.client() {
            ClientArg::Java => Some(program.start("Records", &[broker.address().to_string()])?),
            ClientArg::Light => None,
        };
        // Each workload produces and then consumes.
        let phases = 2 * workloads().count() as u32;
        let milliseconds = (args.warm_up() / WARM_UP_ROUNDS / phases).as_millis() as u32;
        warm_up(broker, args.warm_up(), |round| {
            let round = format!("warm-up-{round}");
            let samples =
                workloads().map(|it| sample(broker, &mut client, &round, it, milliseconds));
            Ok(samples.collect::<Result<Vec<_>, _>>()?.concat())
        })?;
        clients.push(client);
    }
    let milliseconds = u32::from(args.seconds()) * 1_000 / u32::from(args.samples());
    let mut figures: Vec<Figure> = Vec::new();
    for round in 0..args.samples() {
        for workload in workloads() {
            for (broker, client) in brokers.iter().zip(&mut clients) {
                let new = sample(broker, client, &round.to_string(), workload, milliseconds)?;
                figure::add_samples(&mut figures, new);
            }
        }
    }
    Ok(figures)
}

/// Repeats a round until the geometric mean of its throughputs is stable, or until `limit`.
pub(super) fn warm_up(
    broker: &Broker,
    limit: Duration,
    mut round: impl FnMut(usize) -> Result<Vec<Figure>, Failure>,
) -> Result<(), Failure> {
    let (started, mut rounds) = (Instant::now(), Vec::new());
    while !is_stable(&rounds) {
        if started.elapsed() >= limit {
            let name = broker.name();
            progress::note(&format!(
                "{name}: throughput was not yet stable when --warm-up expired"
            ));
            break;
        }
        let mut rates = round(rounds.len())?;
        rates.retain(|it| it.unit == RATE);
        rounds.push(
            rates
                .iter()
                .map(|it| it.value.powf(1.0 / rates.len() as f64))
                .product(),
        );
    }
    Ok(())
}

/// Produces to a new topic, consumes it, and deletes it to bound the disk space. Without Java's client, it uses the light one.
fn sample(
    broker: &Broker,
    client: &mut Option<Client>,
    round: &str,
    (size, compression): (u32, &str),
    milliseconds: u32,
) -> Result<Vec<Figure>, Failure> {
    let kind = format!("{size}b_{compression}");
    let topic = format!("{kind}-{round}");
    let cpu = || broker.used().cpu_ms;
    let [produced, consumed] = match client {
        Some(java) => [
            java.run(
                &format!("produce {topic} {size} {compression} {milliseconds}"),
                cpu,
            )?,
            java.run(&format!("consume {topic} {milliseconds}"), cpu)?,
        ],
        None => {
            let time = Duration::from_millis(milliseconds.into());
            let mut producer = Producer::connect(broker, &topic, size, compression == "lz4")?;
            [
                timed(broker, || producer.run(time))?,
                timed(broker, || Consumer::connect(broker, &topic)?.run(time))?,
            ]
        }
    };
    admin::retry(broker, "DeleteTopics", |mut it| {
        admin::check(it.delete_topic(&topic)?)
    })?;
    let results = [("produce", produced), ("consume", consumed)];
    Ok(results
        .map(|(verb, it)| figures(broker, &format!("{verb}_{kind}"), it))
        .concat())
}

/// A run, with the broker's CPU time before and after.
type Timed = (Moved, Option<u64>, Option<u64>);

/// The rate and the CPU time per record.
pub(super) fn figures(broker: &Broker, name: &str, (moved, before, after): Timed) -> Vec<Figure> {
    let mut figures = vec![Figure::of(broker, name, moved.rate(), RATE)];
    if let (Some(before), Some(after), 1..) = (before, after, moved.records) {
        let each = (after - before) as f64 * 1e6 / moved.records as f64;
        figures.push(Figure::of(broker, format!("{name}_cpu"), each, "ns/record"));
    }
    figures
}

pub(super) fn timed(broker: &Broker, run: impl FnOnce() -> Attempt<u64>) -> Result<Timed, Failure> {
    let (before, began) = (broker.used().cpu_ms, Instant::now());
    let records = run().map_err(|it| Failure::Internal(format!("{}: {it}", broker.name())))?;
    let seconds = began.elapsed().as_secs_f64();
    Ok((Moved { records, seconds }, before, broker.used().cpu_ms))
}
