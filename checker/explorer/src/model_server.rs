//! Runs stateright's server for one model in a separate process, because that server cannot switch models, panics if its bind
//! fails, and can be terminated by an ill-timed client disconnect.

use super::adapter::Adapter;
use super::backend::{self, hidden_address, leave_working_directory};
use super::child::exit_with_parent;
use super::presentation::Presentation;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::Target;
use fencepost_model::output::print_text;
use stateright::Model as _;
use std::net::SocketAddr;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use std::{io, panic};

/// The number of ports to try. Another process can take a port between its selection and the bind.
const TRIES: usize = 8;
/// The number of readiness probes for a new server, and the pause between them.
const PROBES: usize = 500;
const PAUSE: Duration = Duration::from_millis(10);
/// The response timeout.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Serves a model for the front-end server, and prints its address on stdout.
pub(crate) fn run(target: &Target) -> Result<Exit, Failure> {
    exit_with_parent();
    leave_working_directory().map_err(Failure::internal)?;
    // The server panics if its port is taken, which is expected.
    panic::set_hook(Box::new(|_| {}));
    let model = Adapter::new(target.model(), target.title());
    let started = start(&model, hidden_address);
    drop(panic::take_hook());
    let (address, server) = started?;
    print_text(&format!("{address}\n"))?;
    // It returns only by a panic. The front starts another process when it next needs one.
    let _ = server.join();
    Ok(Exit::Finding)
}

/// Starts stateright's server on an address from `pick`, retrying if it is in use. Returns once the server is listening.
fn start(
    shown: &Adapter,
    mut pick: impl FnMut() -> io::Result<SocketAddr>,
) -> Result<(SocketAddr, JoinHandle<()>), Failure> {
    for _ in 0..TRIES {
        let address = pick().map_err(Failure::internal)?;
        // With the same type as stateright's own page has, its server is compiled once.
        let served = Presentation::new(shown.clone(), None);
        let server = thread::spawn(move || drop(served.checker().threads(1).serve(address)));
        if listens(address, &server, shown) {
            return Ok((address, server));
        }
    }
    Err(Failure::Internal(format!(
        "stateright's server found no free loopback port in {TRIES} tries"
    )))
}

/// Whether this server, and not another process, serves the port. It draws a chart for its response, which identifies it.
fn listens(address: SocketAddr, server: &JoinHandle<()>, shown: &Adapter) -> bool {
    for _ in 0..PROBES {
        thread::sleep(PAUSE);
        if server.is_finished() {
            return false;
        }
        // This fails if nothing is listening yet, or if an unrelated process is.
        let _ = backend::get(address, "/.states/", TIMEOUT);
        if shown.has_drawn() {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_model::select;
    use fencepost_spec::scenario::RuleSet;
    use std::net::{Ipv4Addr, TcpListener};

    #[test]
    fn startup_retries_on_another_port_if_the_bind_fails() {
        let run = (select::scenario("smoke").expect("a scenario"), RuleSet::Tv2);
        let shown = || Adapter::new(Target::from(run.clone()).model(), String::new());
        let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a free port");
        let taken_at = taken.local_addr().expect("a bound socket has an address");
        let mut choices = vec![hidden_address().expect("a free port"), taken_at, taken_at];
        let pick = || choices.pop().map_or_else(hidden_address, Ok);
        let (address, server) = start(&shown(), pick).expect("the third port is free");
        assert_ne!(address, taken_at);
        assert!(!server.is_finished());
        assert!(start(&shown(), || Ok(taken_at)).is_err());
    }
}
