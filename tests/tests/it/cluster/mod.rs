//! Clusters of real processes, tested from outside. `.ci/nightly cluster` runs the ignored tests.

pub(crate) mod clients;
mod connection_fence;
mod degraded;
mod divergence;
pub(crate) mod faults;
mod kafka_settings;
mod operations;
pub(crate) mod recovery;
#[cfg(target_os = "linux")]
mod resources;
pub(crate) mod security;
pub(crate) mod support;
