//! stateright's unmodified Explorer on the actor model of one scenario.

use crate::adapter::Adapter;
use crate::child::exit_with_parent;
use fencepost_model::actor_model::{self, MAX_GENERATED};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::{Model as _, Source, Target};
use fencepost_model::output::print_text;
use fencepost_model::traces::replay;
use fencepost_model::{address, select};
use fencepost_spec::actor_model::{ActorSystem, Counterexample};
use fencepost_spec::extended::{ExtendedWorld, Id};
use stateright::Model;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::thread::{self, JoinHandle};
use std::time::Duration;

const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// Serves on a free port for the front-end server. Prints one line: the address and URL fragment, or why it cannot serve.
pub(crate) fn run_child(target: Target, property: Option<&str>) -> Result<Exit, Failure> {
    exit_with_parent();
    let internal = |error: std::io::Error| Failure::Internal(error.to_string());
    let property = property.map(select::property).transpose()?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(internal)?;
    let address = listener.local_addr().map_err(internal)?;
    match Server::start(listener, target, property) {
        Ok(server) => {
            print_text(&format!("{address}{}\n", server.fragment))?;
            Err(server.wait())
        }
        Err(failure) => print_text(&format!("{failure}\n")).map(|()| failure.exit()),
    }
}

pub(crate) struct Server {
    /// The URL fragment that opens the counterexample; empty without one.
    pub fragment: String,
    /// The length of the counterexample.
    pub steps: usize,
    thread: JoinHandle<()>,
}

impl Server {
    /// Finds a counterexample of `property`, if given, then serves on the listener's address. Returns once it accepts connections.
    pub(crate) fn start(
        listener: TcpListener,
        target: Target,
        property: Option<Id>,
    ) -> Result<Self, Failure> {
        // The actors lack the extended faults, so these scenarios show the protocol model itself.
        if let Source::Extended(entry) = target.scenario.source {
            let trace = property
                .map(|id| crate::counterexample::counterexample(target, id))
                .transpose()?;
            let choices = trace
                .as_ref()
                .map(replay)
                .transpose()?
                .map(|run| run.choices);
            let model = Adapter::new(ExtendedWorld::build(entry, target), target.title());
            let path = choices.map(|choices| (choices.len(), address::fragment(&choices, None)));
            return Self::serve(listener, path, move |address| {
                drop(model.checker().serve(address))
            });
        }
        let system = actor_model::system(target)?;
        let found = property
            .map(|id| counterexample(&system, target, id))
            .transpose()?;
        let path = found.map(|found| (found.steps.len(), found.explorer_fragment));
        Self::serve(listener, path, move |address| {
            drop(system.checker().serve(address))
        })
    }

    /// `path` is the counterexample's length and URL fragment.
    fn serve(
        listener: TcpListener,
        path: Option<(usize, String)>,
        serve: impl FnOnce(SocketAddr) + Send + 'static,
    ) -> Result<Self, Failure> {
        let address = listener
            .local_addr()
            .map_err(|error| Failure::Internal(error.to_string()))?;
        // stateright binds its own socket. The listener has reserved the port during the search.
        drop(listener);
        let thread = thread::spawn(move || serve(address));
        while TcpStream::connect(address).is_err() {
            if thread.is_finished() {
                return Err(Failure::Internal(format!(
                    "stateright's server cannot listen on {address}"
                )));
            }
            thread::sleep(PROBE_INTERVAL);
        }
        let (steps, fragment) = path.unwrap_or_default();
        Ok(Self {
            steps,
            fragment,
            thread,
        })
    }

    /// Blocks while the server runs. It stops only by a panic, which has then been printed.
    pub(crate) fn wait(self) -> Failure {
        let _ = self.thread.join();
        Failure::Internal("stateright's server stopped".to_owned())
    }
}

fn counterexample(
    system: &ActorSystem,
    target: Target,
    property: Id,
) -> Result<Counterexample, Failure> {
    let released = property.released().ok_or_else(|| {
        Failure::Usage(format!(
            "the actor model does not check {}",
            property.name()
        ))
    })?;
    let system = system.clone().with_properties(&[released]);
    let system = system.map_err(|error| Failure::Usage(error.to_string()))?;
    // With one thread, the search is breadth first throughout and gives the same URL each time.
    let mut report = system.check(1, Some(MAX_GENERATED));
    let (name, title) = (property.name(), target.title());
    report.counterexamples.pop().ok_or_else(|| {
        Failure::Usage(match report.is_complete {
            true => format!("{name} holds in {title}; expected a violated property"),
            false => format!("stateright found no violation of {name} in {title} within {MAX_GENERATED} generated states"),
        })
    })
}
