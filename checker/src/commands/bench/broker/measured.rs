//! A broker that is measured, and what it has used so far.

use std::env;
use std::fs;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::MetadataExt;
use std::time::{Duration, Instant};

use fencepost_conformance::suite::Serve;
use fencepost_conformance::suite::kafka_server::KafkaServer;

use crate::args::FsyncArg;
use crate::exit::Failure;

/// What the kernel counts a process's time in: a hundredth of a second, on every Linux.
const TICK_MS: u64 = 10;
const PATIENCE: Duration = Duration::from_secs(10);
const FLUSHES: &str = "fencepost_journal_flushes_total ";

/// The name in reports of Kafka with its defaults.
pub const KAFKA: &str = "kafka";
/// The name in reports of Kafka with [`TUNING`].
pub const KAFKA_TUNED: &str = "kafka-tuned";
/// With the default of 20 ms, a back-to-back transaction sleeps whenever it meets the markers of the previous one.
const TUNING: [(&str, &str); 1] = [("add.partitions.to.txn.retry.backoff.ms", "1")];

/// A broker of its own, on this machine and in the temporary folder; it goes with this value.
pub struct Broker {
    name: &'static str,
    fsync: FsyncArg,
    process: Process,
}

enum Process {
    /// Ours, and where it tells its metrics.
    Fencepost(Box<Serve>, SocketAddr),
    /// Apache Kafka.
    Kafka(KafkaServer),
}

/// What a broker has used since it started. Nothing is known where the system does not tell.
#[derive(Clone, Copy, Debug, Default)]
pub struct Used {
    pub cpu_ms: Option<u64>,
    /// What the disk under the temporary folder has written, for whomever.
    pub disk_bytes: Option<u64>,
    /// Apache Kafka's are counted by the clients' program.
    pub flushes: Option<u64>,
}

impl Broker {
    /// This very program's `serve`.
    pub fn fencepost(fsync: FsyncArg) -> Result<Self, Failure> {
        let program = env::current_exe().map_err(failed)?;
        let any = TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
        let metrics = any.and_then(|it| it.local_addr()).map_err(failed)?;
        let at = metrics.to_string();
        let arguments = ["--fsync", fsync.name(), "--metrics", &at, "--log", "warn"];
        // With its orders it ends as this program does, however that ends.
        let arguments = [&arguments[..], &["--orders"]].concat();
        let serve = Serve::start(&program, &arguments).map_err(failed)?;
        Ok(Self {
            name: "fencepost",
            fsync,
            process: Process::Fencepost(Box::new(serve), metrics),
        })
    }

    /// Apache Kafka as [`KAFKA`] or [`KAFKA_TUNED`].
    pub fn kafka(fsync: FsyncArg, name: &'static str) -> Result<Self, Failure> {
        let flushes: &[_] = match fsync {
            FsyncArg::Group => &[("log.flush.interval.messages", "1")],
            FsyncArg::Never => &[],
        };
        let tuning: &[_] = if name == KAFKA_TUNED { &TUNING } else { &[] };
        let kafka = KafkaServer::start_as_released(&[flushes, tuning].concat());
        let kafka = kafka.map_err(|error| Failure::Unreachable(error.to_string()))?;
        Ok(Self {
            name,
            fsync,
            process: Process::Kafka(kafka),
        })
    }

    /// Its name in reports.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// What its answers wait for.
    pub fn fsync(&self) -> FsyncArg {
        self.fsync
    }

    /// Where clients connect.
    pub fn address(&self) -> SocketAddr {
        match &self.process {
            Process::Fencepost(serve, _) => serve.address(),
            Process::Kafka(kafka) => kafka.bootstrap(),
        }
    }

    /// The process of an Apache Kafka.
    pub fn kafka_process(&self) -> Option<u32> {
        match &self.process {
            Process::Fencepost(..) => None,
            Process::Kafka(kafka) => kafka.process_id(1),
        }
    }

    fn process_id(&self) -> Option<u32> {
        match &self.process {
            Process::Fencepost(serve, _) => Some(serve.process_id()),
            Process::Kafka(_) => self.kafka_process(),
        }
    }

    /// Kills the broker, and waits until it serves again.
    pub fn kill_and_restart(&mut self) -> Result<(), Failure> {
        let killed = match &mut self.process {
            Process::Fencepost(serve, _) => serve.kill(),
            Process::Kafka(kafka) => kafka.kill(1),
        };
        killed.map_err(failed)?;
        self.restart()
    }

    /// Restarts the broker with SIGTERM, and returns how long it took to exit.
    pub fn stop_and_restart(&mut self) -> Result<Duration, Failure> {
        let began = Instant::now();
        let stopped = match &mut self.process {
            Process::Fencepost(serve, _) => serve.stop(),
            Process::Kafka(kafka) => kafka.stop(1),
        };
        let took = began.elapsed();
        stopped.map_err(failed)?;
        self.restart().map(|()| took)
    }

    fn restart(&mut self) -> Result<(), Failure> {
        match &mut self.process {
            Process::Fencepost(serve, _) => serve.restart().map_err(failed),
            Process::Kafka(kafka) => kafka
                .restart(1)
                .map_err(|error| Failure::Unreachable(error.to_string())),
        }
    }

    /// Its memory, where the system tells.
    pub fn resident_bytes(&self) -> Option<u64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process_id()?)).ok()?;
        let line = status.lines().find_map(|it| it.strip_prefix("VmRSS:"))?;
        let kibibytes: u64 = line.trim().strip_suffix(" kB")?.parse().ok()?;
        Some(kibibytes * 1024)
    }

    /// What it has used so far.
    pub fn used(&self) -> Used {
        let flushes = match &self.process {
            Process::Fencepost(_, metrics) => flushes(*metrics),
            Process::Kafka(_) => None,
        };
        let process = self.process_id();
        let stat = process.and_then(|it| fs::read_to_string(format!("/proc/{it}/stat")).ok());
        Used {
            cpu_ms: stat.and_then(|it| cpu_ms(&it)),
            disk_bytes: disk_bytes(),
            flushes,
        }
    }
}

/// The processor time in `/proc/PID/stat`. The program's name, which may hold anything, ends with the last bracket.
fn cpu_ms(stat: &str) -> Option<u64> {
    let (_, fields) = stat.rsplit_once(") ")?;
    let mut times = fields.split(' ').skip(11).map_while(|it| it.parse().ok());
    let (user, system): (u64, u64) = (times.next()?, times.next()?);
    Some((user + system) * TICK_MS)
}

/// The system counts by process as well, but a whole page cache folio of up to a mebibyte for each byte that is changed.
fn disk_bytes() -> Option<u64> {
    let device = fs::metadata(env::temp_dir()).ok()?.dev();
    // As the C library takes a device's number apart.
    let major = (device >> 32 & 0xffff_f000) | (device >> 8 & 0xfff);
    let minor = (device >> 12 & 0xffff_ff00) | (device & 0xff);
    written(&fs::read_to_string("/proc/diskstats").ok()?, major, minor)
}

/// Sectors of 512 bytes are the tenth number of a disk's line, after its own numbers, its name and six others.
fn written(disks: &str, major: u64, minor: u64) -> Option<u64> {
    let line = disks.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        let is_it = words.next()?.parse() == Ok(major) && words.next()?.parse() == Ok(minor);
        is_it.then_some(words)
    });
    let sectors: u64 = line?.nth(7)?.parse().ok()?;
    Some(sectors * 512)
}

fn number_after(text: &str, name: &str) -> Option<u64> {
    let number = text.lines().find_map(|line| line.strip_prefix(name))?;
    number.trim().parse().ok()
}

fn flushes(metrics: SocketAddr) -> Option<u64> {
    let asked = || -> io::Result<String> {
        let mut stream = TcpStream::connect_timeout(&metrics, PATIENCE)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n")?;
        let mut text = String::new();
        stream.read_to_string(&mut text)?;
        Ok(text)
    };
    number_after(&asked().ok()?, FLUSHES)
}

fn failed(error: io::Error) -> Failure {
    Failure::Internal(format!("starting the broker: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_linux_says_of_a_process_is_understood() {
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
