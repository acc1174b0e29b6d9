//! The resources that a broker has used, from `/proc` and its metrics.

use std::env;
use std::fs;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

/// The kernel's unit of process CPU time: 10 ms on every Linux system.
const TICK_MS: u64 = 10;
const TIMEOUT: Duration = Duration::from_secs(10);
const FLUSHES: &str = "fencepost_journal_flushes_total ";

/// A broker's resource usage since it started. A field is `None` if the system does not report it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Used {
    pub cpu_ms: Option<u64>,
    /// The part of `cpu_ms` on the threads that may run Fencepost's state machines.
    pub node_cpu_ms: Option<u64>,
    /// Of the threads that still run.
    pub context_switches: Option<u64>,
    /// System calls of the `write` family, to sockets and files.
    pub write_calls: Option<u64>,
    /// The bytes written by all processes to the disk that holds the temporary directory.
    pub disk_bytes: Option<u64>,
    /// The fsync count. For Apache Kafka, the client program collects it.
    pub flushes: Option<u64>,
}

impl Used {
    /// The sum over these processes, and over the metrics endpoints if there are any.
    pub(super) fn by(processes: impl Iterator<Item = Option<u32>>, metrics: &[SocketAddr]) -> Self {
        let processes: Vec<_> = processes.collect();
        let sum = |of: fn(u32) -> Option<u64>| processes.iter().map(|it| of((*it)?)).sum();
        Self {
            cpu_ms: sum(process_cpu_ms),
            node_cpu_ms: sum(|it| {
                let threads =
                    of_threads(it, "stat")?.filter(|it| it.contains(" (fencepost-node) "));
                threads
                    .filter_map(|stat| cpu_ms(&stat))
                    .reduce(|a, b| a + b)
            }),
            context_switches: sum(|it| {
                let counts = of_threads(it, "status")?.map(|status| {
                    let count = |name| number_after(&status, name);
                    Some(count("voluntary_ctxt_switches:")? + count("nonvoluntary_ctxt_switches:")?)
                });
                counts.sum()
            }),
            write_calls: sum(|it| {
                number_after(
                    &fs::read_to_string(format!("/proc/{it}/io")).ok()?,
                    "syscw:",
                )
            }),
            disk_bytes: disk_bytes(),
            flushes: metrics
                .first()
                .and_then(|_| metrics.iter().copied().map(flushes).sum()),
        }
    }
}

/// The contents of one `/proc` file of each thread.
fn of_threads(process: u32, name: &str) -> Option<impl Iterator<Item = String>> {
    let threads = fs::read_dir(format!("/proc/{process}/task")).ok()?;
    Some(threads.filter_map(move |it| fs::read_to_string(it.ok()?.path().join(name)).ok()))
}

pub(super) fn process_cpu_ms(process: u32) -> Option<u64> {
    cpu_ms(&fs::read_to_string(format!("/proc/{process}/stat")).ok()?)
}

/// The disk space of a file, or of a directory with all that it contains.
pub(super) fn allocated_bytes(path: &Path) -> io::Result<u64> {
    let metadata = fs::symlink_metadata(path)?;
    match metadata.is_dir() {
        true => fs::read_dir(path)?
            .map(|it| allocated_bytes(&it?.path()))
            .sum(),
        false => Ok(metadata.blocks() * 512),
    }
}

pub(super) fn resident_bytes(process: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = status.lines().find_map(|it| it.strip_prefix("VmRSS:"))?;
    let kibibytes: u64 = line.trim().strip_suffix(" kB")?.parse().ok()?;
    Some(kibibytes * 1024)
}

/// The CPU time in `/proc/PID/stat`. The command name can contain any character, and ends at the last parenthesis.
fn cpu_ms(stat: &str) -> Option<u64> {
    let (_, fields) = stat.rsplit_once(") ")?;
    let mut times = fields.split(' ').skip(11).map_while(|it| it.parse().ok());
    let (user, system): (u64, u64) = (times.next()?, times.next()?);
    Some((user + system) * TICK_MS)
}

/// Uses per-device counters, because per-process accounting charges a whole page cache folio (up to 1 MiB) for one dirty byte.
fn disk_bytes() -> Option<u64> {
    let device = fs::metadata(env::temp_dir()).ok()?.dev();
    // Splits the device number as libc's `major` and `minor` do.
    let major = (device >> 32 & 0xffff_f000) | (device >> 8 & 0xfff);
    let minor = (device >> 12 & 0xffff_ff00) | (device & 0xff);
    written(&fs::read_to_string("/proc/diskstats").ok()?, major, minor)
}

/// The tenth field of a device's line is the number of 512-byte sectors written, after major, minor, name and six counters.
fn written(disks: &str, major: u64, minor: u64) -> Option<u64> {
    let line = disks.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        let is_it = words.next()?.parse() == Ok(major) && words.next()?.parse() == Ok(minor);
        is_it.then_some(words)
    });
    let sectors: u64 = line?.nth(7)?.parse().ok()?;
    Some(sectors * 512)
}

pub(super) fn number_after(text: &str, name: &str) -> Option<u64> {
    let number = text.lines().find_map(|line| line.strip_prefix(name))?;
    number.trim().parse().ok()
}

fn flushes(metrics: SocketAddr) -> Option<u64> {
    let scrape = || -> io::Result<String> {
        let mut stream = TcpStream::connect_timeout(&metrics, TIMEOUT)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n")?;
        let mut text = String::new();
        stream.read_to_string(&mut text)?;
        Ok(text)
    };
    number_after(&scrape().ok()?, FLUSHES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_stat_and_diskstats_are_parsed() {
        let stat = "4242 (a b) c) S 1 4242 4242 0 -1 4194560 99 0 0 0 123 45 6 7 20 0 8 0 99 1 2";
        assert_eq!(cpu_ms(stat), Some(1_680));
        assert_eq!(cpu_ms("4242 (cut off) S 1"), None);
        let disks = " 254  0 vda 6 2 31 14 62 28 1188 59 0\n 254 1 vda1 1 2 3 4 5 6 7 8 0\n";
        assert_eq!(written(disks, 254, 1), Some(7 * 512));
        assert_eq!(
            written(disks, 0, 35),
            None,
            "a file system without a disk of its own"
        );
    }
}
