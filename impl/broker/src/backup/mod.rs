//! Takes and restores consistent backups. The command line and the simulator both run this code.
//!
//! A backup is a power failure that did not happen: every shard's state at one instant. A restore starts a new cluster from it.

mod manifest;
mod restore;
mod take;

pub use crate::protocol::backup::{API_KEY, API_VERSION, Point};
pub use manifest::Manifest;
pub use restore::{Verified, restore, verify};
pub use take::{Error, Network, Summary, take};
