//! `fencepost record`: a proxy that records the requests and responses between clients and a cluster.

use crate::args::Record;
use crate::bootstrap::{CONNECT_TIMEOUT, first_reachable, resolved};
use fencepost_conformance::recording::Proxy;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_text;
use fencepost_wire::Connection;
use std::fs::File;
use std::io::{self, Write};
use std::net::TcpListener;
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
    // Each event is written immediately, so that an interrupted recording is complete.
    let file = File::create(&args.out).map_err(|source| Failure::File {
        verb: "write",
        path: shown.clone(),
        source,
    })?;
    let proxy = Proxy::for_endpoint(listener, &bootstrap, Box::new(file)).map_err(no_listener)?;
    let has_input = ended.recv_timeout(ENDED_BEFORE) == Err(RecvTimeoutError::Timeout);
    let end = match has_input {
        true => "Point clients at this address. Stop with Ctrl-C or by closing stdin (Ctrl-D).",
        false => "Point clients at this address. Stdin is closed: stop the process with a signal.",
    };
    print_text(&format!(
        "recording {} into {shown}\n{end}\n",
        proxy.address()
    ))?;
    if let Err(error) = Connection::connect(&bootstrap, CONNECT_TIMEOUT) {
        let _ = writeln!(
            io::stderr(),
            "warning: cannot connect to {bootstrap} ({error}); client connections are closed until it is reachable"
        );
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
