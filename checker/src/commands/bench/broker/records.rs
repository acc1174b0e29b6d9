//! Produce and fetch throughput without transactions, with one Java producer and one Java consumer.

use serde::Deserialize;

use super::admin;
use super::client::{Client, Program};
use super::figure::Figure;
use super::measured::Broker;
use crate::exit::Failure;

const SIZES: [u32; 2] = [100, 10_000];
const COMPRESSIONS: [&str; 2] = ["none", "lz4"];

/// The result of one run of the client.
#[derive(Debug, Deserialize)]
pub struct Moved {
    records: u64,
    seconds: f64,
}

impl Moved {
    /// Records per second.
    pub fn rate(&self) -> f64 {
        self.records as f64 / self.seconds.max(1e-9)
    }
}

/// Takes interleaved samples of each record size and codec, after one round of warm-up.
pub fn measure(
    brokers: &[Broker],
    program: &Program,
    seconds: u16,
    samples: u16,
) -> Result<Vec<Figure>, Failure> {
    let clients = brokers
        .iter()
        .map(|it| program.start("Records", &[it.address().to_string()]));
    let mut clients = clients.collect::<Result<Vec<_>, _>>()?;
    let milliseconds = u32::from(seconds) * 1_000 / u32::from(samples);
    let mut figures: Vec<Figure> = Vec::new();
    for round in 0..=samples {
        for (size, compression) in SIZES
            .into_iter()
            .flat_map(|size| COMPRESSIONS.map(|it| (size, it)))
        {
            for (broker, client) in brokers.iter().zip(&mut clients) {
                let sampled = sample(broker, client, round, (size, compression), milliseconds)?;
                for new in sampled.into_iter().filter(|_| round > 0) {
                    match figures
                        .iter_mut()
                        .find(|it| it.broker == new.broker && it.name == new.name)
                    {
                        Some(figure) => figure.add_sample(new.value),
                        None => figures.push(new),
                    }
                }
            }
        }
    }
    Ok(figures)
}

/// Produces to a new topic, consumes it, and deletes it to bound the disk space.
fn sample(
    broker: &Broker,
    client: &mut Client,
    round: u16,
    (size, compression): (u32, &str),
    milliseconds: u32,
) -> Result<Vec<Figure>, Failure> {
    let kind = format!("{size}b_{compression}");
    let topic = format!("{kind}-{round}");
    let mut figures = Vec::new();
    for (verb, arguments) in [
        ("produce", format!("{topic} {size} {compression}")),
        ("consume", topic.clone()),
    ] {
        let (moved, before, after) = client
            .run::<Moved, _>(&format!("{verb} {arguments} {milliseconds}"), || {
                broker.used().cpu_ms
            })?;
        let name = format!("{verb}_{kind}");
        figures.push(Figure::of(broker, &name, moved.rate(), "records/s"));
        if let (Some(before), Some(after), 1..) = (before, after, moved.records) {
            let each = (after - before) as f64 * 1e6 / moved.records as f64;
            figures.push(Figure::of(broker, format!("{name}_cpu"), each, "ns/record"));
        }
    }
    admin::retry(broker, "DeleteTopics", |mut it| {
        admin::check(it.delete_topic(&topic)?)
    })?;
    Ok(figures)
}
