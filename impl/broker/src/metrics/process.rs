//! Operating system statistics for the process and its files.

use std::collections::HashMap;
use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::time::Duration;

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

/// How long each thread had waited for a CPU at the last sample. A plain sum would fall whenever a thread ends.
#[derive(Debug, Default)]
pub(super) struct CpuWaits(HashMap<OsString, Duration>);

impl CpuWaits {
    /// The time since the last call that the threads in this `task` directory were runnable without a CPU.
    pub(super) fn sample(&mut self, tasks: &Path) -> Duration {
        let threads = fs::read_dir(tasks).into_iter().flatten().flatten();
        let waits = threads.filter_map(|thread| {
            let statistics = fs::read_to_string(thread.path().join("schedstat")).ok()?;
            let nanoseconds = statistics.split(' ').nth(1)?.parse().ok()?;
            Some((thread.file_name(), Duration::from_nanos(nanoseconds)))
        });
        let before = std::mem::replace(&mut self.0, waits.collect());
        let added = |(thread, wait): (_, &Duration)| {
            wait.saturating_sub(before.get(thread).copied().unwrap_or_default())
        };
        self.0.iter().map(added).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_that_ends_takes_no_cpu_wait_with_it() {
        let tasks = tempfile::tempdir().unwrap();
        let report = |thread: &str, wait: u64| {
            let directory = tasks.path().join(thread);
            fs::create_dir_all(&directory).unwrap();
            fs::write(directory.join("schedstat"), format!("900 {wait} 3\n")).unwrap();
        };
        let mut waits = CpuWaits::default();
        report("1", 10);
        report("2", 50);
        assert_eq!(waits.sample(tasks.path()).as_nanos(), 60);
        fs::remove_dir_all(tasks.path().join("2")).unwrap();
        report("1", 17);
        assert_eq!(waits.sample(tasks.path()).as_nanos(), 7);
    }

    #[test]
    fn rss_is_parsed_from_proc_status() {
        let status = "Name:\tfencepost\nVmHWM:\t  4 kB\nVmRSS:\t   12345 kB\n";
        assert_eq!(resident(status), Some(12_641_280));
        assert_eq!(resident("Name:\tfencepost\n"), None);
    }
}
