//! Administration of Kafka transactions and Fencepost clusters.

#![warn(unreachable_pub)]

pub mod audit;
