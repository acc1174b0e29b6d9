//! The steps of which cases are written, by the part of the broker that they address. Each takes the case's `TestContext`.

pub mod broker;
pub mod classic;
pub mod cleanup;
pub mod compare;
pub mod consumer;
pub mod coordinator;
pub mod group;
pub mod group_admin;
pub mod migration;
pub mod multi_member;
pub mod partition;
pub mod pending_markers;
pub mod setup;
pub mod unclean_election;
pub mod unmodelled;
