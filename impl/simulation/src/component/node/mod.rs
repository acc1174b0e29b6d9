//! Checks of a node through the Kafka protocol.

pub(super) mod admin;
pub(super) mod authorization;
pub(super) mod classic_group;
mod classic_model;
pub(super) mod clock;
pub(super) mod configs;
pub(super) mod consumer_group;
pub(super) mod counters;
pub(super) mod fetch;
pub(super) mod layers;
pub(super) mod limits;
pub(super) mod migration;
pub(super) mod mixed_requests;
pub(super) mod offset_expiry;
mod permissions;
pub(super) mod records;
pub(super) mod timers;
