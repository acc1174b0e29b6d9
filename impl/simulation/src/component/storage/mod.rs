//! Checks of storage without a node.

pub(super) mod compaction;
pub(super) mod corruption;
pub(super) mod damage;
mod fixture;
pub(super) mod flush;
pub(super) mod maintenance;
mod model;
pub(super) mod operations;
pub(super) mod snapshot;
