//! Operating system statistics for the process and its files.

use std::fs;
use std::path::Path;

/// The total size of the files in a directory. A file that is deleted concurrently counts as 0.
pub(super) fn folder_bytes(folder: &Path) -> i64 {
    let files = fs::read_dir(folder).into_iter().flatten().flatten();
    let sizes = files
        .filter_map(|file| file.metadata().ok())
        .map(|it| it.len());
    i64::try_from(sizes.sum::<u64>()).unwrap_or(i64::MAX)
}

/// The resident set size of the process, on Linux.
pub(super) fn resident_bytes() -> Option<i64> {
    resident(&fs::read_to_string("/proc/self/status").ok()?)
}

fn resident(status: &str) -> Option<i64> {
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kilobytes: i64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kilobytes * 1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rss_is_parsed_from_proc_status() {
        let status = "Name:\tfencepost\nVmHWM:\t  4 kB\nVmRSS:\t   12345 kB\n";
        assert_eq!(resident(status), Some(12_641_280));
        assert_eq!(resident("Name:\tfencepost\n"), None);
    }
}
