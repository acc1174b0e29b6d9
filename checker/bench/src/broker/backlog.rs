//! Fetch throughput for a backlog at rest: it is in segment files and in the page cache, and nothing is being written.

use std::thread;
use std::time::{Duration, Instant};

use super::figure::{self, Figure};
use super::light_records::{Consumer, Producer};
use super::measured::Broker;
use super::records::{figures, timed, warm_up};
use super::sampling::WARM_UP_ROUNDS;
use crate::args::BrokerLoad;
use fencepost_model::exit::Failure;

const TOPIC: &str = "backlog";
const RECORD_BYTES: u32 = 100;
/// Too many for the CPU's caches.
const RECORDS: u64 = 4_000_000;
/// Longer than Fencepost's checkpoint interval, plus the time for which it sends batches without verifying them.
const REST: Duration = Duration::from_secs(45);

/// Takes interleaved samples of the figure `name`.
pub(super) fn measure(
    brokers: &[Broker],
    name: &str,
    args: &BrokerLoad,
) -> Result<Vec<Figure>, Failure> {
    for broker in brokers {
        let (mut producer, mut records) =
            (Producer::connect(broker, TOPIC, RECORD_BYTES, false)?, 0);
        timed(broker, || {
            while records < RECORDS {
                records += producer.run(Duration::from_millis(50))?;
            }
            Ok(records)
        })?;
    }
    thread::sleep(REST.min(args.warm_up()));
    let sample = |broker, time: Duration| {
        let consume = || {
            let (end, mut records) = (Instant::now() + time, 0);
            while let Some(left) = end.checked_duration_since(Instant::now()) {
                records += Consumer::connect(broker, TOPIC)?.run(left)?;
            }
            Ok(records)
        };
        Ok(figures(broker, name, timed(broker, consume)?))
    };
    for broker in brokers {
        warm_up(broker, args.warm_up(), |_| {
            sample(broker, args.warm_up() / WARM_UP_ROUNDS)
        })?;
    }
    let (time, mut all) = (
        Duration::from_secs(args.seconds().into()) / u32::from(args.samples()),
        Vec::new(),
    );
    for broker in (0..args.samples()).flat_map(|_| brokers) {
        figure::add_samples(&mut all, sample(broker, time)?);
    }
    Ok(all)
}
