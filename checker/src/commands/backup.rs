//! `fencepost backup`.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use fencepost_broker::backup::{self, Error, Network, Options, format_bytes};
use fencepost_client::{Connection, Endpoint, Frame, WireError};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_report;
use fencepost_model::progress::{self, Pace};
use fencepost_storage::{Disk, RealDisk};
use itertools::Itertools;
use rustix::fs::Mode;
use serde_json::json;

use crate::args::Backup;
use crate::bootstrap;

const FRAME: Frame = Frame {
    api_key: backup::API_KEY,
    api_version: backup::API_VERSION,
    request_header: 1,
    response_header: 0,
};
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) fn run(args: &Backup, json: bool) -> Result<Exit, Failure> {
    let mut sockets = Sockets {
        bootstrap: bootstrap::endpoints(&args.bootstrap, &args.client)?,
        // A leader that hangs leaves half of the time to its successor.
        response_timeout: (args.timeout / 2).max(Duration::from_secs(1)),
        started: Instant::now(),
        pace: Pace::of(false),
        has_response: false,
    };
    let disk = private_directory(&args.to, RealDisk::write_once)?;
    let options = Options {
        timeout: args.timeout,
        keep: args.keep,
    };
    let summary = backup::take(&mut sockets, &disk, options).map_err(|error| match error {
        Error::Unavailable(reason) => Failure::Unreachable(reason),
        Error::Rejected(_) | Error::Disk(_) => Failure::Usage(error.to_string()),
    })?;
    // The bootstrap broker that has just worked is tried again.
    sockets.bootstrap.rotate_right(1);
    if let Err(error) = backup::announce(&mut sockets, &summary.manifest) {
        sockets.warn(format!("the backup is complete, but the brokers' metric may not show it, which is normal for an earlier release ({error})"));
    }
    let (generation, shards) = (summary.manifest.generation, &summary.manifest.shards);
    let pause_ms = summary.pause.as_millis();
    let fields = json!({
        "generation": generation,
        "shards": shards,
        "total_bytes": summary.total_bytes,
        "copied_bytes": summary.copied_bytes,
        "pause_ms": pause_ms,
        "pruned": summary.pruned,
        "pruning_error": summary.pruning_error,
    });

    let mut text = format!(
        "{} holds generation {generation} of cluster {}.\nIt has {}, of which {} were copied now.\n",
        args.to.display(),
        shards[0].cluster_id.escape_debug(),
        format_bytes(summary.total_bytes),
        format_bytes(summary.copied_bytes.min(summary.total_bytes)),
    );
    if shards.len() > 1 {
        text += &format!("Responses were held for at most {pause_ms} ms.\n");
    }
    if !summary.pruned.is_empty() {
        let pruned = summary.pruned.iter().join(", ");
        text += &format!("Pruned generations: {pruned}.\n");
    }
    print_report(json, true, &fields, |_| text)
}

/// From now on, only their owner can read the files that this process creates. They hold records and credentials.
pub(super) fn private_directory(
    path: &Path,
    open: fn(PathBuf) -> io::Result<RealDisk>,
) -> Result<Arc<dyn Disk>, Failure> {
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
    let disk = open(path.to_owned())
        .map_err(|error| Failure::Usage(format!("cannot create {}: {error}", path.display())))?;
    Ok(Arc::new(disk))
}

struct Sockets {
    bootstrap: Vec<Endpoint>,
    response_timeout: Duration,
    started: Instant,
    pace: Pace,
    has_response: bool,
}

impl Network for Sockets {
    type Connection = (Endpoint, Connection);

    fn connect(&mut self, address: Option<(String, u16)>) -> Result<Self::Connection, Error> {
        let mut endpoint = self.bootstrap[0].clone();
        match address {
            Some((host, port)) => endpoint = endpoint.sibling(&host, port),
            None => self.bootstrap.rotate_left(1),
        }
        let failed = |error| failure(&endpoint, error);
        let connection = Connection::connect(&endpoint, CONNECT_TIMEOUT).map_err(failed)?;
        connection
            .set_timeout(self.response_timeout)
            .map_err(failed)?;
        Ok((endpoint, connection))
    }

    fn send(
        &mut self,
        (endpoint, connection): &mut Self::Connection,
        body: Bytes,
    ) -> Result<(), Error> {
        connection
            .send(FRAME, &body)
            .map_err(|error| failure(endpoint, error))
    }

    fn receive(&mut self, (endpoint, connection): &mut Self::Connection) -> Result<Bytes, Error> {
        // A chunk has at least one whole batch, of any size. Until the first response, the peer may be no broker at all.
        let response = match self.has_response {
            true => connection.receive_up_to(FRAME, usize::MAX),
            false => connection.receive(FRAME),
        };
        self.has_response = response.is_ok();
        response.map_err(|error| failure(endpoint, error))
    }

    fn close(&mut self, _: Self::Connection) {}

    fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    fn sleep(&mut self, time: Duration) {
        std::thread::sleep(time);
    }

    fn warn(&mut self, message: String) {
        progress::note(&format!("warning: {message}"));
    }

    fn progress(&mut self, copied: u64, remaining: u64) {
        let (copied, remaining) = (format_bytes(copied), format_bytes(remaining));
        self.pace
            .report(|| format!("{copied} copied, {remaining} left"));
    }
}

fn failure(endpoint: &Endpoint, error: WireError) -> Error {
    let WireError::Io(cause) = &error else {
        return Error::Rejected(format!("{endpoint}: {error}"));
    };
    match cause.kind() {
        ErrorKind::PermissionDenied => Error::Rejected(format!("{endpoint}: {cause}")),
        ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset => {
            match fencepost_admin::check_sasl_is_not_required(endpoint) {
                Ok(()) => Error::Unavailable(format!(
                    "{endpoint} closed the connection: it has no leader, or is not a Fencepost broker that supports backups"
                )),
                Err(error) => Error::Rejected(error.to_string()),
            }
        }
        ErrorKind::WouldBlock => Error::Unavailable(format!("{endpoint} did not respond in time")),
        _ => Error::Unavailable(format!("{endpoint}: {error}")),
    }
}
