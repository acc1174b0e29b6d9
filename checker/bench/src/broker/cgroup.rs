//! Limits a process's CPU time with a cgroup of its own, below that of the benchmark.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::usage::number_after;

const ROOT: &str = "/sys/fs/cgroup";
/// The kernel's default.
const PERIOD_US: u32 = 100_000;

/// Drop it after its process has exited: only an empty cgroup can be removed.
pub(super) struct Cgroup(PathBuf);

/// How much a limit has held a process back so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Throttling {
    pub periods: u64,
    /// The periods in which the process used up its quota.
    pub throttled_periods: u64,
    /// Summed over the cores on which it had a thread to run.
    pub throttled_us: u64,
}

impl Cgroup {
    /// Limits a process to this percentage of one core.
    pub(super) fn limit(process: u32, percent: u16) -> io::Result<Self> {
        let own = cpu_cgroup(&fs::read_to_string("/proc/self/cgroup")?);
        let path = own
            .ok_or(io::ErrorKind::Unsupported)?
            .join(format!("fencepost-bench-{process}"));
        fs::create_dir(&path)?;
        let cgroup = Self(path);
        let file = |name| cgroup.0.join(name);
        let quota = PERIOD_US / 100 * u32::from(percent);
        if file("cpu.max").exists() {
            fs::write(file("cpu.max"), format!("{quota} {PERIOD_US}"))?;
        } else if file("cpu.cfs_quota_us").exists() {
            fs::write(file("cpu.cfs_period_us"), PERIOD_US.to_string())?;
            fs::write(file("cpu.cfs_quota_us"), quota.to_string())?;
        } else {
            return Err(io::Error::other("a child cgroup has no CPU quota"));
        }
        fs::write(file("cgroup.procs"), process.to_string())?;
        Ok(cgroup)
    }

    pub(super) fn throttling(&self) -> Option<Throttling> {
        throttling(&fs::read_to_string(self.0.join("cpu.stat")).ok()?)
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        // An empty cgroup that stays behind limits nothing.
        let _ = fs::remove_dir(&self.0);
    }
}

/// The directory of the cgroup with the CPU controller. `/proc/PID/cgroup` lists the version 2 hierarchy last.
fn cpu_cgroup(memberships: &str) -> Option<PathBuf> {
    memberships.lines().find_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(":/")?;
        let has_cpu = controllers.is_empty() || controllers.split(',').any(|it| it == "cpu");
        has_cpu.then(|| Path::new(ROOT).join(controllers).join(path))
    })
}

fn throttling(stat: &str) -> Option<Throttling> {
    let number = |name| number_after(stat, name);
    Some(Throttling {
        periods: number("nr_periods")?,
        throttled_periods: number("nr_throttled")?,
        throttled_us: number("throttled_usec")
            .or_else(|| Some(number("throttled_time")? / 1_000))?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_cgroup_versions_are_parsed() {
        for (memberships, directory, time) in [
            (
                "3:cpuset:/x\n2:cpu,cpuacct:/a\n0::/y\n",
                "cpu,cpuacct/a",
                "throttled_time 7000",
            ),
            ("0::/a/b\n", "a/b", "throttled_usec 7"),
        ] {
            assert_eq!(
                cpu_cgroup(memberships),
                Some(Path::new(ROOT).join(directory))
            );
            let expected = Throttling {
                periods: 5,
                throttled_periods: 4,
                throttled_us: 7,
            };
            assert_eq!(
                throttling(&format!("nr_periods 5\nnr_throttled 4\n{time}\n")),
                Some(expected)
            );
        }
    }
}
