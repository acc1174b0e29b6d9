//! stateright's unmodified Explorer on the actor model of one scenario, or on a trace of any model.

use crate::adapter::Adapter;
use crate::child::exit_with_parent;
use crate::presentation::{Exhibit, Presentation, Subject};
use fencepost_model::actor_model;
use fencepost_model::defects::Defect;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::export::html;
use fencepost_model::model::{Model as _, Source, Target, with_model};
use fencepost_model::output::print_text;
use fencepost_model::traces::{Replay, Trace, replay};
use fencepost_model::{address, progress, select};
use fencepost_search::Options;
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::extended::{ExtendedWorld, Id};
use maud::html;
use stateright::Model;
use std::fmt::Debug;
use std::hash::Hash;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::thread::{self, JoinHandle};
use std::time::Duration;

const PROBE_INTERVAL: Duration = Duration::from_millis(10);
const UNBLOCK_INTERVAL: Duration = Duration::from_millis(250);
/// The limit of generated states in stateright's search: a few seconds.
const BRIEF_SEARCH: usize = 300_000;

/// Serves on a free port for the front-end server. Prints one line: the address and URL fragment, or why it cannot serve.
pub(crate) fn run_child(target: Target, property: Option<&str>) -> Result<Exit, Failure> {
    exit_with_parent();
    let internal = |error: std::io::Error| Failure::Internal(error.to_string());
    let property = property.map(select::property).transpose()?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(internal)?;
    let address = listener.local_addr().map_err(internal)?;
    match Server::of_scenario(listener, target, property, &[]) {
        Ok(server) => {
            print_text(&format!("{address}{}\n", server.fragment))?;
            Err(server.wait())
        }
        Err(failure) => print_text(&format!("{failure}\n")).map(|()| failure.exit()),
    }
}

/// The manual's name for the model.
enum ProtocolModel {}

impl Subject for ProtocolModel {
    type Model = Adapter<ExtendedWorld>;
}

pub(crate) struct Server {
    /// The URL fragment that opens the counterexample; empty without one.
    pub fragment: String,
    /// The length of the counterexample.
    pub steps: usize,
    address: SocketAddr,
    thread: JoinHandle<()>,
}

impl Server {
    /// Opens the actor model at a counterexample of `property` or, without one, at those of the `expected` properties that a
    /// brief search finds.
    pub(crate) fn of_scenario(
        listener: TcpListener,
        target: Target,
        property: Option<Id>,
        expected: &[Id],
    ) -> Result<Self, Failure> {
        let system = actor_model::system(target)?;
        // The actors have no liveness properties.
        if let Some(id) = property.filter(|id| !actor_model::is_checked(*id)) {
            let trace = crate::counterexample::counterexample(target, id)?;
            return Self::of_trace(listener, &trace, &replay(&trace)?);
        }
        let mut exhibits = match (property, expected) {
            (None, []) => Vec::new(),
            (None, _) => counterexamples(&system, target, expected)?,
            (Some(id), _) => counterexamples(&system, target, &[id])?,
        };
        let reproduced = expected
            .iter()
            .copied()
            .filter(|id| Defect::shown_by(target, *id).is_some());
        let wanted = property.or_else(|| reproduced.min_by_key(|id| Defect::rank(target, *id)));
        // stateright sees no cycle and may reach its limit, so the plan has the last word.
        if let Some(id) =
            wanted.filter(|id| exhibits.iter().all(|exhibit| exhibit.violated != [*id]))
        {
            let trace = crate::counterexample::counterexample(target, id)?;
            let replay = replay(&trace)?;
            let granularity = target
                .entry()
                .map(|(entry, rules)| entry.scenario(rules).granularity);
            let Some(choices) = granularity
                .and_then(|granularity| system.follow(&trace.actions(), granularity, id))
            else {
                return Self::of_trace(listener, &trace, &replay);
            };
            exhibits.push(Exhibit {
                choices,
                violated: vec![id],
                explanation: explanation(&trace, &replay),
            });
        }
        exhibits.sort_by_key(|exhibit| exhibit.violated != wanted.as_slice());
        if exhibits.is_empty() && !expected.is_empty() {
            progress::note(
                "a brief search found no known violation, so the page opens at the initial state; --at searches longer",
            );
        }
        Self::start::<ActorSystem, _>(listener, system, exhibits)
    }

    /// Opens a trace at its last step. Its steps are those of its own model, which has reductions that the actor model lacks.
    pub(crate) fn of_trace(
        listener: TcpListener,
        trace: &Trace,
        replay: &Replay,
    ) -> Result<Self, Failure> {
        // A lasso violates its property as a whole, in no single state.
        let mut violated = Vec::from_iter(trace.violates().filter(|_| replay.as_expected));
        violated.extend(&replay.execution.violated);
        violated.sort_unstable();
        violated.dedup();
        let exhibits = vec![Exhibit {
            choices: replay.choices.clone(),
            violated,
            explanation: explanation(trace, replay),
        }];
        let title = trace.target.title();
        if let Source::Protocol(entry) = trace.target.scenario.source {
            let model = Adapter::new(ExtendedWorld::build(entry, trace.target), title);
            return Self::start::<ProtocolModel, _>(listener, model.standalone(), exhibits);
        }
        with_model!(trace.target, |model| Self::start::<Adapter<_>, _>(
            listener,
            Adapter::new(model, title).standalone(),
            exhibits
        ))
    }

    /// Serves on the listener's address. Returns once the page is ready.
    fn start<S, M>(listener: TcpListener, model: M, exhibits: Vec<Exhibit>) -> Result<Self, Failure>
    where
        S: Subject<Model = M> + 'static,
        M: Model + Send + Sync + 'static,
        M::State: Clone + Debug + Hash + PartialEq + Send + Sync,
        M::Action: Clone + Debug + PartialEq + Send + Sync,
    {
        let internal = |error: io::Error| Failure::Internal(error.to_string());
        let opened = exhibits.first().map(|exhibit| exhibit.choices.clone());
        let presentation = Presentation::<S>::new(model, exhibits);
        let address = listener.local_addr().map_err(internal)?;
        // stateright binds its own socket. The listener has reserved the port during the search.
        drop(listener);
        let thread = thread::spawn(move || drop(presentation.checker().serve(address)));
        while TcpStream::connect(address).is_err() {
            if thread.is_finished() {
                return Err(Failure::Internal(format!(
                    "stateright's server cannot listen on {address}"
                )));
            }
            thread::sleep(PROBE_INTERVAL);
        }
        if opened.is_some() {
            request(address, "POST /.runtocompletion").map_err(internal)?;
            // The page would otherwise show "Searching" until its next poll.
            while request(address, "GET /.status")
                .map_err(internal)?
                .contains(r#""done":false"#)
            {
                thread::sleep(PROBE_INTERVAL);
            }
        }
        Ok(Self {
            steps: opened.as_ref().map_or(0, Vec::len),
            fragment: opened.map_or_else(String::new, |choices| {
                format!("#/steps{}", address::steps(&choices))
            }),
            address,
            thread,
        })
    }

    /// Blocks while the server runs. It stops only by a panic, which has then been printed.
    pub(crate) fn wait(self) -> Failure {
        // stateright's tiny_http can queue more simultaneous connections than it has idle threads. The surplus then waits behind the
        // browser's keep-alive connections, and the page never loads. Another connection starts a thread, which serves the queue next.
        while !self.thread.is_finished() {
            thread::sleep(UNBLOCK_INTERVAL);
            let _ = TcpStream::connect(self.address);
        }
        Failure::Internal("stateright's server stopped".to_owned())
    }
}

fn request(address: SocketAddr, line: &str) -> io::Result<String> {
    let (mut server, mut response) = (TcpStream::connect(address)?, String::new());
    server.write_all(format!("{line} HTTP/1.0\r\n\r\n").as_bytes())?;
    server.read_to_string(&mut response)?;
    Ok(response)
}

/// What stateright's checker finds of these properties.
fn counterexamples(
    system: &ActorSystem,
    target: Target,
    properties: &[Id],
) -> Result<Vec<Exhibit>, Failure> {
    let released = Vec::from_iter(properties.iter().filter_map(|id| id.released()));
    let system = system
        .clone()
        .with_properties(&released)
        .map_err(|error| Failure::Usage(error.to_string()))?;
    let system = system.checking(properties.iter().fold(0, |mask, id| mask | id.bit()));
    // With one thread, the search is breadth first throughout and gives the same URL each time.
    let report = system.search(1, Some(BRIEF_SEARCH));
    let mut exhibits = Vec::new();
    for found in &report.counterexamples {
        let trace = actor_model::counterexample(target, found, &Options::default())?.trace;
        let steps = found.explorer_fragment.strip_prefix("#/steps");
        exhibits.push(Exhibit {
            choices: steps
                .and_then(address::choices)
                .ok_or_else(|| Failure::Internal("stateright's path is too long".to_owned()))?,
            violated: vec![found.property],
            explanation: explanation(&trace, &replay(&trace)?),
        });
    }
    Ok(exhibits)
}

fn explanation(trace: &Trace, replay: &Replay) -> String {
    let page = html! {
        div style="font-family: sans-serif; max-width: 60em; padding: 0 1em" {
            (html::cause(trace, replay).unwrap_or_else(|| html! { h3 { (trace.description) } }))
            @if let Some(table) = html::producer_ids(&replay.execution) { (table) }
            p { "All steps follow. On this page, stateright's checker visits only the listed paths." }
        }
    };
    page.into_string()
}
