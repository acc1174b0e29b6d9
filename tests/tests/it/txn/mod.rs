//! `fencepost txn` while coordinators and leaders are unavailable, moving or hidden by ACLs.

pub(crate) mod fixture;
mod kafka;
mod own_broker;
