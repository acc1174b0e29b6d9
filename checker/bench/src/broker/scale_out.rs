//! How produce throughput, and each broker's part of the work and the data, change with the number of shards.

use std::time::{Duration, Instant};

use super::figure::{self, Figure};
use super::light_records::Producer;
use super::measured::Broker;
use crate::args::BrokerLoad;
use fencepost_model::exit::Failure;

const TOPIC: &str = "scale-out";
const RECORD_BYTES: u32 = 100;

/// Takes interleaved samples of the clusters, and stops them. Sizes count only the records' values.
pub(super) fn measure(clusters: &mut [Broker], args: &BrokerLoad) -> Result<Vec<Figure>, Failure> {
    let time = Duration::from_secs(args.seconds().into()) / u32::from(args.samples());
    let mut results = Vec::new();
    for cluster in &*clusters {
        // Without a JVM, one sample is enough of a warm-up.
        results.push((sample(cluster, time.min(args.warm_up()))?.0, Vec::new()));
    }
    for _ in 0..args.samples() {
        for (cluster, (produced, figures)) in clusters.iter().zip(&mut results) {
            let (bytes, new) = sample(cluster, time)?;
            *produced += bytes;
            figure::add_samples(figures, new);
        }
    }
    for (cluster, (produced, figures)) in clusters.iter_mut().zip(&mut results) {
        let stored = cluster.stop_and_measure_data()?;
        let mut add = |name, scale: f64, unit| {
            let per_broker = stored.iter().map(|it| *it as f64 * scale).collect();
            figures.push(Figure::sampled(
                cluster,
                cluster.layout().label(name),
                per_broker,
                unit,
            ));
        };
        add("stored_per_broker", 1e-6, "MB");
        add(
            "stored_share_per_broker",
            100.0 / produced.max(1.0),
            "% of produced",
        );
    }
    Ok(results.into_iter().flat_map(|it| it.1).collect())
}

/// Also returns the acknowledged bytes.
fn sample(cluster: &Broker, time: Duration) -> Result<(f64, Vec<Figure>), Failure> {
    let mut producer = Producer::connect(cluster, TOPIC, RECORD_BYTES, false)?;
    let usage = || {
        Vec::from_iter((0..cluster.nodes()).map(|it| (cluster.cpu_ms(it), cluster.throttling(it))))
    };
    let (before, began) = (usage(), Instant::now());
    let records = producer
        .run(time)
        .map_err(|it| Failure::Internal(format!("producing: {it}")))?;
    let (seconds, after) = (began.elapsed().as_secs_f64(), usage());
    let bytes = records as f64 * f64::from(RECORD_BYTES);

    let mut figures = Vec::new();
    let mut add = |name, value, unit| {
        figures.push(Figure::of(
            cluster,
            cluster.layout().label(name),
            value,
            unit,
        ))
    };
    add("produce", bytes / 1e6 / seconds, "MB/s");
    let nodes = before.into_iter().zip(after);
    let nodes =
        nodes.filter_map(|(before, after)| Some((after.0? - before.0?, before.1.zip(after.1))));
    if let Some((cpu_ms, throttling)) = nodes.max_by_key(|it| it.0) {
        add("busiest_cpu", cpu_ms as f64 / 10.0 / seconds, "% of a core");
        add(
            "busiest_cpu_per_byte",
            cpu_ms as f64 * 1e9 / bytes.max(1.0),
            "us/MB",
        );
        if let Some((before, after)) = throttling {
            let periods = (after.periods - before.periods).max(1) as f64;
            let throttled = (after.throttled_periods - before.throttled_periods) as f64;
            add(
                "busiest_throttled_periods",
                100.0 * throttled / periods,
                "%",
            );
            let throttled_ms = (after.throttled_us - before.throttled_us) as f64 / 1e3;
            add(
                "busiest_throttled_time",
                throttled_ms / seconds,
                "ms per second",
            );
        }
    }
    Ok((bytes, figures))
}
