//! The steps of which cases are written, by the part of the broker that they address. Each takes the case's `TestContext`.

pub(super) mod broker;
pub(super) mod classic;
pub(super) mod cleanup;
pub(super) mod compare;
pub(super) mod consumer;
pub(super) mod controller;
pub(super) mod coordinator;
pub(super) mod group;
pub(super) mod group_admin;
pub(super) mod migration;
pub(super) mod multi_member;
pub(super) mod observe;
pub(super) mod partition;
pub(super) mod partition_log;
pub(super) mod pending_markers;
pub(super) mod setup;
pub(super) mod unclean_election;
pub(super) mod unmodelled;
