//! The process's file descriptor limit.

use rustix::process::{Resource, getrlimit, setrlimit};

/// Raises the soft limit to the hard limit. It often defaults to 1,024, for compatibility with old programs.
pub(crate) fn allow_many() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    // On failure, continue with the current limit.
    let _ = setrlimit(Resource::Nofile, limit);
}
