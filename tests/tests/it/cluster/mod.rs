//! Clusters of real processes, tested from outside. `.ci/nightly cluster` runs the ignored tests.

mod clients;
mod degraded;
mod divergence;
mod faults;
mod kafka_settings;
mod operations;
mod recovery;
mod security;
mod support;
