//! Takes and restores consistent backups. The command line and the simulator both run this code.
//!
//! A backup is a power failure that did not happen: every shard's state at one instant. A restore starts a new cluster from it.

mod directory;
mod expiry;
mod leaders;
mod manifest;
mod prune;
mod restore;
mod space;
mod take;

pub use crate::protocol::backup::{API_KEY, API_VERSION, Point};
pub use directory::{Catalog, LOCK_POLL, lock_notice};
pub use leaders::{Error, Network};
pub use manifest::{Generation, Manifest};
pub use restore::{Verified, list, restore, verify};
pub use space::format_bytes;
pub use take::{Options, Summary, announce, take};
