//! Apache Kafka as the reference for the suite's cases, the recorded responses and the validator.
//!
//! `cargo test` runs this target only with `--test kafka`, because its subject is Kafka. The tests share one binary, so that
//! two clusters run at all times. Without java or mvn each test prints `SKIPPED` and passes; with `FENCEPOST_REQUIRE_ALL=1`
//! it fails.

mod broker_faults;
mod cases;
mod facts;
mod findings;
mod old_clients;
mod recordings;

#[path = "../shared/cluster.rs"]
mod cluster;
#[path = "../shared/neighbour.rs"]
mod neighbour;
#[path = "../shared/report.rs"]
mod report;
#[path = "../shared/tape.rs"]
mod tape;
