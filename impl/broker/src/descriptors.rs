//! Keeps file descriptors for storage, whatever connects to the broker.
//!
//! POSIX gives each new file the lowest free number. Closing every connection that gets one of the highest numbers therefore
//! reserves those, without a count, and for all listeners and brokers of the process together.

use std::os::fd::AsRawFd;

use rustix::process::{Resource, getrlimit};

/// Enough for storage, and for the peer connections of the largest cluster.
const MAX_RESERVED: u64 = 2048;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Priority {
    Client,
    /// Peers and probes, which may use half of what clients leave.
    Internal,
}

impl Priority {
    /// The descriptors of such connections are below this number.
    pub(crate) fn limit(self) -> u64 {
        let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        let reserved = (limit / 4).min(MAX_RESERVED);
        match self {
            Self::Client => limit - reserved,
            Self::Internal => limit - reserved / 2,
        }
    }

    /// Whether a connection that was just accepted may stay open.
    pub(crate) fn admits(self, connection: &impl AsRawFd) -> bool {
        u64::from(connection.as_raw_fd().cast_unsigned()) < self.limit()
    }
}
