//! The default of `--max-memory`. A search that outgrows the machine then ends as inconclusive, with the violations that it has
//! found, instead of being killed.

use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// Nine tenths of the memory that was available before the first search. `None` except on Linux.
pub(crate) fn default_limit() -> Option<u64> {
    static LIMIT: LazyLock<Option<u64>> = LazyLock::new(|| {
        let files = limit_files(&read_to_string("/proc/self/cgroup").unwrap_or_default());
        let limits = String::from_iter(files.iter().flat_map(read_to_string));
        limit(&read_to_string("/proc/meminfo").ok()?, &limits)
    });
    *LIMIT
}

/// The limits of the process's cgroup and of all its ancestors apply, under cgroup v2 and v1.
fn limit_files(memberships: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for line in memberships.lines() {
        let (root, own, name) = match Vec::from_iter(line.splitn(3, ':'))[..] {
            [_, "", own] => ("/sys/fs/cgroup", own, "memory.max"),
            [_, controllers, own] if controllers.contains("memory") => {
                ("/sys/fs/cgroup/memory", own, "memory.limit_in_bytes")
            }
            _ => continue,
        };
        let cgroups = Path::new(own.trim_start_matches('/')).ancestors();
        files.extend(cgroups.map(|cgroup| Path::new(root).join(cgroup).join(name)));
    }
    files
}

fn limit(meminfo: &str, cgroup_limits: &str) -> Option<u64> {
    let bytes = |key| {
        let value = meminfo.lines().find_map(|it| it.strip_prefix(key))?;
        let kibibytes: u64 = value.split_whitespace().next()?.parse().ok()?;
        Some(kibibytes * 1024)
    };
    let available = bytes("MemAvailable:")? + bytes("SwapFree:").unwrap_or(0);
    let limits = cgroup_limits.lines().flat_map(str::parse);
    Some(limits.fold(available, u64::min) / 10 * 9)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smaller_of_the_machine_and_the_container_applies() {
        let meminfo = "MemTotal:  4000 kB\nMemAvailable:   800 kB\nSwapFree:  200 kB\n";
        assert_eq!(limit(meminfo, "max\n"), Some(900 * 1024));
        assert_eq!(limit(meminfo, "7000\nmax\n5000\n"), Some(4500));
        assert_eq!(limit("", ""), None);
    }

    #[test]
    fn nested_cgroups_are_followed() {
        let expected = [
            "memory/memory.limit_in_bytes",
            "a/b/memory.max",
            "a/memory.max",
            "memory.max",
        ];
        assert_eq!(
            limit_files("5:cpu:/c\n4:memory:/\n0::/a/b\n"),
            expected.map(|file| Path::new("/sys/fs/cgroup").join(file))
        );
    }
}
