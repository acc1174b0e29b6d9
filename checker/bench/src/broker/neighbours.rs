//! How other clients of a TLS listener delay the commits of one light producer.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use super::admin::{self, Attempt};
use super::figure::Figure;
use super::light;
use super::light_records::{Consumer, Producer};
use super::measured::Broker;
use super::workload::{Timing, Workload};
use crate::args::{BrokerLoad, ClientArg, LoadArg};
use fencepost_model::exit::Failure;

const TOPIC: &str = "neighbours";
/// More than the socket buffers hold.
const FILL_RECORDS: u64 = 10_000;
const RECORD_BYTES: u32 = 10_000;
const POLL: Duration = Duration::from_millis(20);
const COMMITS: Workload = Workload {
    load: LoadArg::Commits,
    client: ClientArg::Light,
    producers: 1,
    partitions: 1,
    rate: None,
    placement: None,
};

/// Runs until the flag is set.
type Neighbour = fn(&Broker, &AtomicBool) -> Attempt<()>;

/// With the index of the broker that each uses. The producer uses broker 0, so the last one shares only the machine with it.
const NEIGHBOURS: [(&str, Neighbour, usize); 4] = [
    ("commit_p99_alone", |_, _| Ok(()), 0),
    ("commit_p99_beside_stalled_consumer", stall, 0),
    ("commit_p99_beside_large_fetches", fetch, 0),
    (
        "commit_p99_beside_large_fetches_from_another_broker",
        fetch,
        1,
    ),
];

fn stall(broker: &Broker, is_done: &AtomicBool) -> Attempt<()> {
    let mut consumer = Consumer::connect(broker, TOPIC)?;
    consumer.stall()?;
    while !is_done.load(Ordering::Relaxed) {
        thread::sleep(POLL);
    }
    Ok(())
}

fn fetch(broker: &Broker, is_done: &AtomicBool) -> Attempt<()> {
    while !is_done.load(Ordering::Relaxed) {
        let mut consumer = Consumer::connect(broker, TOPIC)?;
        while !is_done.load(Ordering::Relaxed) && consumer.run(POLL)? > 0 {}
    }
    Ok(())
}

pub(super) fn measure(brokers: &[Broker; 2], args: &BrokerLoad) -> Result<Vec<Figure>, Failure> {
    let broker = &brokers[0];
    let failed = |error| Failure::Internal(format!("{}: {error}", broker.name()));
    for broker in brokers {
        let (mut producer, mut written) =
            (Producer::connect(broker, TOPIC, RECORD_BYTES, false)?, 0);
        while written < FILL_RECORDS {
            written += producer.run(POLL).map_err(|it| failed(it.to_string()))?;
        }
    }
    let (topic, partitions) = COMMITS.topic();
    admin::create_topic(broker, &topic, partitions)?;
    let measured = Duration::from_secs(args.seconds().into()) / u32::from(args.samples());
    let timing = Timing {
        ramp_up: measured / 4,
        measured,
    };
    let mut figures = NEIGHBOURS.map(|(name, ..)| Figure::sampled(broker, name, Vec::new(), "ms"));
    for _ in 0..args.samples() {
        for ((_, neighbour, at), figure) in NEIGHBOURS.into_iter().zip(&mut figures) {
            let is_done = AtomicBool::new(false);
            let (commits, neighbour) = thread::scope(|scope| {
                let other =
                    scope.spawn(|| neighbour(&brokers[at], &is_done).map_err(|it| it.to_string()));
                let commits = light::run(broker, &COMMITS, timing);
                is_done.store(true, Ordering::Relaxed);
                (commits, other.join().expect("a consumer does not panic"))
            });
            neighbour.map_err(failed)?;
            let (observed, ..) = commits?;
            figure.add_sample(observed.p99_ms.unwrap_or(measured.as_secs_f64() * 1e3));
        }
    }
    Ok(figures.into())
}
