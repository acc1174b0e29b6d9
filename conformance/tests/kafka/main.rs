//! Apache Kafka as the judge: of the suite's cases, of answers that are kept, and of recordings.
//!
//! All of it is one program, so that two clusters run from the first test to the last. Without java or mvn each test prints a
//! line and passes; with `FENCEPOST_REQUIRE_ALL=1` it fails.

mod cases;
mod cluster;
mod configs;
mod facts;
mod findings;
mod judge;
#[path = "../shared/neighbour.rs"]
mod neighbour;
mod observed;
mod old_clients;
#[path = "../shared/report.rs"]
mod report;
#[path = "../shared/tape.rs"]
mod tape;
