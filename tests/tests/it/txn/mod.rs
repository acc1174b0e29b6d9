//! `fencepost txn` while coordinators and leaders are unavailable, moving or hidden by ACLs.

mod fixture;
mod kafka;
mod own_broker;
