//! `fencepost txn` while coordinators and leaders are unavailable, moving or hidden by ACLs.

pub mod fixture;
mod kafka;
mod own_broker;
