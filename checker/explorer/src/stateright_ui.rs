//! stateright's unmodified Explorer on the actor model of one scenario, or on a trace of any model.

use crate::adapter::{Adapter, label};
use crate::backend;
use crate::child::exit_with_parent;
use crate::guard::guard;
use crate::pages::Problem;
use crate::presentation::{Exhibit, Presentation, Standalone};
use crate::server::{self, Body, Request, Response};
use fencepost_model::defects::Defect;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::export::html;
use fencepost_model::model::Target;
use fencepost_model::output::print_text;
use fencepost_model::search::search;
use fencepost_model::traces::{Replay, Trace, replay};
use fencepost_model::{actor_model, address, program, progress};
use fencepost_search::Options;
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::Granularity;
use http::{Method, StatusCode, header};
use maud::html;
use stateright::Model;
use std::fmt::Debug;
use std::hash::Hash;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::thread::{self, JoinHandle};
use std::time::Duration;

const PROBE_INTERVAL: Duration = Duration::from_millis(10);
/// The limit of distinct states in the search for known violations: a few seconds.
const BRIEF_SEARCH: u64 = 300_000;
/// The Content Security Policy of stateright's page, which has inline scripts and evaluates its data bindings.
const CONTENT: &str =
    "default-src 'self' 'unsafe-inline' 'unsafe-eval' data:; frame-ancestors 'none'";

/// Serves on a free port for the front-end server. Prints one line: the address and URL fragment, or why it cannot serve.
pub(crate) fn run_child(target: &Target, property: Option<&str>) -> Result<Exit, Failure> {
    exit_with_parent();
    let internal = |error: std::io::Error| Failure::Internal(error.to_string());
    let property = property.map(|name| target.property(name)).transpose()?;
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

pub(crate) struct Server {
    /// The URL fragment that opens the counterexample; empty without one.
    pub fragment: String,
    /// The length of the counterexample.
    pub steps: usize,
    thread: JoinHandle<()>,
}

impl Server {
    /// Opens the actor model at a counterexample of `property` or, without one, at those of the invariants and the `expected`
    /// properties that a brief search finds. A model without stateright actors is opened itself.
    pub(crate) fn of_scenario(
        listener: TcpListener,
        target: &Target,
        property: Option<Id>,
        expected: &[Id],
    ) -> Result<Self, Failure> {
        if target.entry().is_none() {
            let trace = match property.or(expected.first().copied()) {
                Some(id) => crate::counterexample::counterexample(target, id)?,
                None => Trace::empty(target.clone()),
            };
            return Self::of_trace(listener, &trace, &replay(&trace)?);
        }
        let system = actor_model::system(target)?;
        // The actors have no liveness properties.
        if let Some(id) = property.filter(|id| !actor_model::is_checked(*id)) {
            let trace = crate::counterexample::counterexample(target, id)?;
            return Self::of_trace(listener, &trace, &replay(&trace)?);
        }
        let reproduced = expected
            .iter()
            .copied()
            .filter(|id| Defect::shown_by(target, *id).is_some());
        let wanted = property.or_else(|| reproduced.min_by_key(|id| Defect::rank(target, *id)));
        let invariants = target.invariants().iter().map(|it| it.id());
        let mut sought = Vec::from_iter(invariants.filter(|id| !expected.contains(id)));
        sought.extend(expected);
        let mut traces = match property {
            None if !sought.is_empty() => counterexamples(target, &sought)?,
            _ => Vec::new(),
        };
        // The brief search sees no cycle and may reach its limit.
        if let Some(id) = wanted.filter(|id| traces.iter().all(|(found, _)| found != id)) {
            traces.push((id, crate::counterexample::counterexample(target, id)?));
        }
        traces.sort_by_key(|(id, _)| (Some(*id) != wanted, !id.is_invariant(), *id));
        let granularity = target.entry().map_or(Granularity::E0, |(entry, rules)| {
            entry.scenario(rules).granularity
        });
        let mut exhibits = Vec::new();
        for (id, trace) in &traces {
            let replay = replay(trace)?;
            match system.follow(&trace.actions(), granularity, *id) {
                Some(choices) => exhibits.push(Exhibit {
                    choices,
                    violated: vec![*id],
                    explanation: explanation(trace, &replay),
                }),
                // The page opens on the first one, even if only the model with reductions can take its steps.
                None if exhibits.is_empty() => return Self::of_trace(listener, trace, &replay),
                None => {}
            }
        }
        if exhibits.is_empty() && !expected.is_empty() {
            progress::note(
                "a brief search found no known violation, so the page opens at the initial state; --at searches longer",
            );
        }
        let mut page = page(target, move |action| {
            ActorSystem::continues_step(action, granularity)
        });
        let model = system.system().clone();
        page.label =
            Box::new(move |action| Some(label(&model, &ActorSystem::model_action(action)?)));
        Self::start(listener, system, target, exhibits, page)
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
        let model = Adapter::new(trace.target.model(), trace.target.title()).standalone();
        Self::start(
            listener,
            model,
            &trace.target,
            exhibits,
            page(&trace.target, |_| false),
        )
    }

    /// Serves on the listener's address. Returns once the page is ready.
    fn start<M>(
        listener: TcpListener,
        model: M,
        target: &Target,
        exhibits: Vec<Exhibit>,
        page: Standalone<M::Action>,
    ) -> Result<Self, Failure>
    where
        M: Model + Send + Sync + 'static,
        M::State: Clone + Debug + Hash + PartialEq + Send + Sync,
        M::Action: Clone + Debug + PartialEq + Send + Sync,
    {
        let internal = |error: io::Error| Failure::Internal(error.to_string());
        let opened = exhibits.first().map(|exhibit| exhibit.choices.clone());
        let presentation = Presentation::new(model, target.invariants(), exhibits).standalone(page);
        let address = backend::hidden_address().map_err(internal)?;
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
            backend::request(address, &Method::POST, "/.runtocompletion").map_err(internal)?;
            // The page would otherwise show "Searching" until its next poll.
            while is_searching(address).map_err(internal)? {
                thread::sleep(PROBE_INTERVAL);
            }
        }
        thread::spawn(move || {
            server::serve(&listener, &|request| {
                guard(request, || {
                    forward(request, address).unwrap_or_else(Problem::into_response)
                })
            });
        });
        Ok(Self {
            steps: opened.as_ref().map_or(0, Vec::len),
            fragment: opened.map_or_else(String::new, |choices| {
                format!("#/steps{}", address::steps(&choices))
            }),
            thread,
        })
    }

    /// Blocks while the server runs. It stops only by a panic, which has then been printed.
    pub(crate) fn wait(self) -> Failure {
        let _ = self.thread.join();
        Failure::Internal("stateright's server stopped".to_owned())
    }
}

fn is_searching(address: SocketAddr) -> io::Result<bool> {
    let status = backend::request(address, &Method::GET, "/.status")?;
    Ok(String::from_utf8_lossy(&status.body).contains(r#""done":false"#))
}

/// Passes a request to stateright's server, whose responses have no content type.
fn forward(request: &Request, address: SocketAddr) -> Result<Response, Problem> {
    let (method, path) = (request.method(), request.uri().path());
    if ![Method::GET, Method::POST].contains(method) {
        return Err(Problem::new(
            StatusCode::METHOD_NOT_ALLOWED,
            "Only GET and POST requests are supported.",
        ));
    }
    let forwarded = backend::request(address, method, path)
        .map_err(|error| Failure::Internal(format!("stateright's server: {error}")))?;
    let kind = match path {
        _ if !forwarded.status.is_success() => "text/plain; charset=utf-8",
        "/" => "text/html; charset=utf-8",
        "/app.css" => "text/css; charset=utf-8",
        script if script.ends_with(".js") => "text/javascript; charset=utf-8",
        _ => "application/json",
    };
    let mut response = server::content(kind, Body::Complete(forwarded.body));
    *response.status_mut() = forwarded.status;
    Ok(server::with_header(
        response,
        header::CONTENT_SECURITY_POLICY,
        CONTENT,
    ))
}

/// What a brief search finds of these properties. These are the traces that `check` prints, so their steps have the same numbers.
fn counterexamples(target: &Target, properties: &[Id]) -> Result<Vec<(Id, Trace)>, Failure> {
    let options = Options {
        stop_when: properties
            .iter()
            .fold(0, |mask, id| mask | u64::from(id.bit())),
        max_states: Some(BRIEF_SEARCH),
        ..Options::default()
    };
    let found = search(target, None, &options)?;
    let with_trace = |id: &Id| Some((*id, found.trace(*id)?.clone()));
    Ok(properties.iter().filter_map(with_trace).collect())
}

fn page<A>(
    target: &Target,
    continues_step: impl Fn(&A) -> bool + Send + Sync + 'static,
) -> Standalone<A> {
    Standalone {
        check: format!("{} check {}", program::name(), target.arguments()),
        continues_step: Box::new(continues_step),
        label: Box::new(|_| None),
    }
}

fn explanation(trace: &Trace, replay: &Replay) -> String {
    let defect =
        Defect::found_in(trace).or_else(|| Defect::shown_by(&trace.target, trace.violates()?));
    let page = html! {
        div.explanation {
            @if let Some(defect) = defect {
                p { b { (defect.summary().name) } " (defect " (defect.number) ", reproduced on Kafka 4.4.0)" }
            }
            (html::cause(trace, replay).unwrap_or_else(|| html! { h3 { (trace.description) } }))
            @if let Some(table) = html::producer_ids(&replay.execution) { (table) }
        }
    };
    page.into_string()
}
