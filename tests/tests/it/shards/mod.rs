//! Clusters with several shards, tested from outside. `.ci/nightly shards` runs the ignored tests.

mod faults;
mod one_process;
mod operations;
mod operator_markers;
mod outages;
mod recovery;
mod registration;
mod security;
mod support;
mod upgrade;
