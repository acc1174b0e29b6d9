//! Lets a socket take recently written batches from the page cache, without the broker reading and verifying them first.
//!
//! A batch was verified when it arrived, and the page cache holds what the broker wrote. It must be verified again only if it may
//! have come from the disk since, or if its file has changed. [`watch`] detects both.

mod index;
mod range;
mod watch;

pub(crate) use index::{Budget, RecentBatches};
pub use range::RecentRange;
pub use watch::FileWatch;
