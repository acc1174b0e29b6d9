//! `fencepost record`: a proxy that records the requests and responses between clients and a cluster.

use crate::args::Record;
use crate::bootstrap::{CONNECT_TIMEOUT, first_reachable, resolved};
use fencepost_client::Connection;
use fencepost_conformance::recording::Proxy;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_verbatim;
use fencepost_model::progress;
use std::fs::{self, File};
use std::io;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

/// EOF within this time means that there is no interactive stdin: `/dev/null`, as in services and containers, or a
/// closed pipe.
const ENDED_BEFORE: Duration = Duration::from_millis(200);

/// Runs the command until EOF on standard input, or until the process is terminated.
pub(super) fn run(args: &Record) -> Result<Exit, Failure> {
    let ended = end_of_input();
    let shown = args.out.display().to_string();
    let listen = resolved(&args.listen)?[0];
    let bootstrap = first_reachable(&args.bootstrap, &args.client)?;
    if bootstrap.config().is_secured() && !listen.ip().is_loopback() {
        return Err(Failure::Usage(format!(
            "--listen {listen} would offer the access of --command-config to the network; use a loopback address"
        )));
    }
    let no_listener = |error| Failure::Usage(format!("cannot listen on {listen}: {error}"));
    // Overwrite an existing recording only once the proxy is listening.
    let listener = TcpListener::bind(listen).map_err(no_listener)?;
    let replaced = back_up(&args.out);
    // Each event is written immediately, so that an interrupted recording is complete.
    let file = File::create(&args.out).map_err(|source| Failure::writing(&args.out, source))?;
    match replaced {
        Ok(None) => {}
        Ok(Some(copy)) => progress::note(&format!(
            "note: the previous {shown} is saved as {}",
            copy.display()
        )),
        Err(error) => progress::note(&format!(
            "warning: the previous {shown} was overwritten; cannot copy it: {error}"
        )),
    }
    let proxy = Proxy::for_endpoint(listener, &bootstrap, Box::new(file)).map_err(no_listener)?;
    let has_input = ended.recv_timeout(ENDED_BEFORE) == Err(RecvTimeoutError::Timeout);
    let end = match has_input {
        true => "Point clients at this address. Stop with Ctrl-C or by closing stdin (Ctrl-D).",
        false => "Point clients at this address. Stdin is closed: stop the process with a signal.",
    };
    print_verbatim(&format!(
        "recording {} into {shown}\n{end}\n",
        proxy.address()
    ))?;
    if let Err(error) = Connection::connect(&bootstrap, CONNECT_TIMEOUT) {
        progress::note(&format!(
            "warning: cannot connect to {bootstrap} ({error}); client connections are closed until it is reachable"
        ));
    }
    if !has_input {
        loop {
            thread::park();
        }
    }
    // Stop recording when stdin ends, for any reason.
    let _ = ended.recv();
    Ok(Exit::AsExpected)
}

/// Copies an earlier recording to `FILE.1`, or the next free number. Leaving it in place would let `validate` pass a run
/// that was never recorded.
fn back_up(path: &Path) -> io::Result<Option<PathBuf>> {
    if !fs::metadata(path).is_ok_and(|it| it.is_file() && it.len() > 0) {
        return Ok(None);
    }
    let mut number = 1;
    loop {
        let mut name = path.as_os_str().to_owned();
        name.push(format!(".{number}"));
        match File::create_new(&name) {
            Ok(_) => return fs::copy(path, &name).map(|_| Some(name.into())),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
            Err(error) => return Err(error),
        }
    }
}

/// Returns a channel that signals once, when standard input reaches EOF.
fn end_of_input() -> mpsc::Receiver<()> {
    let (ends, ended) = mpsc::channel();
    thread::spawn(move || {
        // Treat a read error as EOF.
        let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
        let _ = ends.send(());
    });
    ended
}
