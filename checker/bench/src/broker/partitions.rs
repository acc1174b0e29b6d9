//! The cost of many active partitions: writer stalls, CPU per long poll, and shutdown time.

use serde::Deserialize;

use super::client::Program;
use super::figure::Figure;
use super::measured::Broker;
use fencepost_model::exit::Failure;

const PARTITIONS: [u32; 2] = [1_000, 10_000];

/// The result of `Partitions.java`.
#[derive(Deserialize)]
struct RoundTrips {
    records: u64,
    max_produce_ms: f64,
}

/// The measurement starts right after each partition has received a record, so with the default duration it includes the
/// checkpoint that creates their segments.
pub(super) fn measure(
    broker: &mut Broker,
    program: &Program,
    seconds: u16,
) -> Result<Vec<Figure>, Failure> {
    let mut figures = Vec::new();
    for partitions in PARTITIONS {
        let mut client = program.start("Partitions", &[broker.address().to_string()])?;
        let (result, before, after) = client
            .run::<RoundTrips, _>(&format!("{partitions} {seconds}"), || broker.used().cpu_ms)?;
        drop(client);
        let shutdown = broker.stop_and_restart(0)?;
        let mut add = |name, value, unit| {
            figures.push(Figure::of(
                broker,
                format!("{name}_with_{partitions}_partitions"),
                value,
                unit,
            ))
        };
        add("max_produce_latency", result.max_produce_ms, "ms");
        if let Some((before, after)) = before.zip(after) {
            add(
                "round_trip_cpu",
                (after - before) as f64 * 1e3 / result.records as f64,
                "us/record",
            );
        }
        add("shutdown", shutdown.as_secs_f64() * 1e3, "ms");
    }
    Ok(figures)
}
