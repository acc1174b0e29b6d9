//! The default of `--max-memory`. A search that outgrows the machine then ends as inconclusive, with the violations that it has
//! found, instead of being killed.

use std::fs::read_to_string;
use std::sync::LazyLock;

/// A container's limit, under cgroup v2 and v1.
const CGROUP_LIMITS: [&str; 2] = [
    "/sys/fs/cgroup/memory.max",
    "/sys/fs/cgroup/memory/memory.limit_in_bytes",
];

/// Nine tenths of the memory that was available before the first search. `None` except on Linux.
pub(crate) fn default_limit() -> Option<u64> {
    static LIMIT: LazyLock<Option<u64>> = LazyLock::new(|| {
        let cgroup = CGROUP_LIMITS.iter().find_map(|it| read_to_string(it).ok());
        limit(
            &read_to_string("/proc/meminfo").ok()?,
            &cgroup.unwrap_or_default(),
        )
    });
    *LIMIT
}

fn limit(meminfo: &str, cgroup: &str) -> Option<u64> {
    let bytes = |key| {
        let value = meminfo.lines().find_map(|it| it.strip_prefix(key))?;
        let kibibytes: u64 = value.split_whitespace().next()?.parse().ok()?;
        Some(kibibytes * 1024)
    };
    let available = bytes("MemAvailable:")? + bytes("SwapFree:").unwrap_or(0);
    Some(available.min(cgroup.trim().parse().unwrap_or(u64::MAX)) / 10 * 9)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smaller_of_the_machine_and_the_container_applies() {
        let meminfo = "MemTotal:  4000 kB\nMemAvailable:   800 kB\nSwapFree:  200 kB\n";
        assert_eq!(limit(meminfo, "max\n"), Some(900 * 1024));
        assert_eq!(limit(meminfo, "5000\n"), Some(4500));
        assert_eq!(limit("", ""), None);
    }
}
