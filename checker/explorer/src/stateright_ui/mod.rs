//! stateright's own Explorer, on the actor model of one scenario or on a trace of any model.

mod exhibits;
mod pane;
mod proxy;
mod status;

use crate::adapter::{Adapter, label};
use crate::backend;
use crate::child::exit_with_parent;
use crate::guard::guard;
use crate::numbering::Part;
use crate::pages::Problem;
use crate::presentation::{Presentation, Standalone};
use crate::server;
use exhibits::Exhibit;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::Target;
use fencepost_model::output::print_text;
use fencepost_model::traces::{Trace, replay_states};
use fencepost_model::{actor_model, address};
use fencepost_spec::actor_model::ActorSystem;
use fencepost_spec::properties::Id;
use stateright::Model;
use status::Status;
use std::fmt::Debug;
use std::hash::Hash;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// Serves on a free port for the front-end server. Prints one line: the address and URL fragment, or why it cannot serve.
pub(crate) fn run_child(target: &Target, property: Option<&str>) -> Result<Exit, Failure> {
    exit_with_parent();
    let property = property.map(|name| target.property(name)).transpose()?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(Failure::internal)?;
    let address = listener.local_addr().map_err(Failure::internal)?;
    match Server::of_scenario(listener, target, property) {
        Ok(server) => {
            print_text(&format!("{address}{}\n", server.fragment))?;
            Err(server.wait())
        }
        Err(failure) => print_text(&format!("{failure}\n")).map(|()| failure.exit()),
    }
}

pub(crate) struct Server {
    /// The URL fragment of the path that the page opens on.
    pub fragment: String,
    /// The length of that path.
    pub steps: usize,
    thread: JoinHandle<()>,
}

impl Server {
    /// Opens the actor model at a counterexample of `property`. Without one, it lists those that a brief search finds, or else shows
    /// a run without faults. A model without stateright actors is opened itself.
    pub(crate) fn of_scenario(
        listener: TcpListener,
        target: &Target,
        property: Option<Id>,
    ) -> Result<Self, Failure> {
        let mut traces = exhibits::traces(target, property)?.into_iter();
        let first = traces.next().expect("there is always a run");
        let Some((entry, rules)) = target.entry() else {
            return Self::of_trace(listener, first);
        };
        let granularity = entry.scenario(rules).granularity;
        let actors = actor_model::system(target)?;
        let follow = |trace: &Trace| {
            let property = trace.violates();
            // The actors have no liveness properties.
            let is_theirs = property.is_none_or(actor_model::is_checked)
                && address::page(&trace.target) == address::page(target)
                && !target.fair;
            if !is_theirs {
                return None;
            }
            actors.follow(&trace.actions(), granularity, property)
        };
        // The page opens on the first one, even if only the model with reductions can take its steps.
        let Some(choices) = follow(&first) else {
            return Self::of_trace(listener, first);
        };
        let mut exhibits = vec![Exhibit::new(&actors, first, choices)?];
        for trace in traces {
            if let Some(choices) = follow(&trace) {
                exhibits.push(Exhibit::new(&actors, trace, choices)?);
            }
        }
        let status = Status::of_actors(actors.clone(), target, &exhibits);
        let (labelled, followed) = (actors.system().clone(), actors.clone());
        let unreduced = actor_model::without_reductions(target);
        let page = Standalone::<ActorSystem> {
            part: Box::new(move |action| match ActorSystem::model_action(action) {
                None => Part::Signal,
                Some(_) if ActorSystem::continues_step(action, granularity) => Part::Immediate,
                Some(_) => Part::Step,
            }),
            label: Box::new(move |action| {
                Some(label(&labelled, &ActorSystem::model_action(action)?))
            }),
            pane: Box::new(move |path, step, diagram| {
                let actions = path.clone().into_actions();
                let replay = || actor_model::replay_path(&followed, &unreduced, &actions);
                pane::pane(&exhibits, &actions, replay, step, diagram)
            }),
        };
        Self::start(listener, actors, page, status)
    }

    /// Opens a trace at its last step. Its steps are those of its own model, which has reductions that the actor model lacks.
    pub(crate) fn of_trace(listener: TcpListener, trace: Trace) -> Result<Self, Failure> {
        let target = trace.target.clone();
        let model = Adapter::new(target.model(), target.title());
        let choices = fencepost_model::traces::replay(&trace)?.choices;
        let exhibits = [Exhibit::new(&model, trace, choices)?];
        let status = Status::of_model(&target, &exhibits);
        let page = Standalone::<Adapter> {
            part: Box::new(|_| Part::Step),
            label: Box::new(|_| None),
            pane: Box::new(move |path, step, diagram| {
                let actions = path.clone().into_actions();
                let states = path.clone().into_states().into_iter().map(|it| it.state);
                let replay = || Some(replay_states(&target, actions.clone(), states.collect()));
                pane::pane(&exhibits, &actions, replay, step, diagram)
            }),
        };
        Self::start(listener, model, page, status)
    }

    /// Serves on the listener's address. Returns once the page is ready.
    fn start<M>(
        listener: TcpListener,
        model: M,
        page: Standalone<M>,
        status: Status,
    ) -> Result<Self, Failure>
    where
        M: Model + Send + Sync + 'static,
        M::State: Clone + Debug + Hash + PartialEq + Send + Sync,
        M::Action: Clone + Debug + PartialEq + Send + Sync,
    {
        backend::leave_working_directory().map_err(Failure::internal)?;
        let presentation = Presentation::new(model, Some(page));
        let address = backend::hidden_address().map_err(Failure::internal)?;
        let thread = thread::spawn(move || drop(presentation.checker().serve(address)));
        while TcpStream::connect(address).is_err() {
            if thread.is_finished() {
                return Err(Failure::Internal(format!(
                    "stateright's server cannot listen on {address}"
                )));
            }
            thread::sleep(PROBE_INTERVAL);
        }
        let (fragment, steps) = (address::fragment(&status.opened, None), status.opened.len());
        let status = Arc::new(status);
        thread::spawn(move || {
            server::serve(&listener, &|request| {
                guard(request, || {
                    proxy::respond(request, address, &status).unwrap_or_else(Problem::into_response)
                })
            });
        });
        Ok(Self {
            fragment,
            steps,
            thread,
        })
    }

    /// Blocks while the server runs. It stops only by a panic, which has then been printed.
    pub(crate) fn wait(self) -> Failure {
        let _ = self.thread.join();
        Failure::Internal("stateright's server stopped".to_owned())
    }
}
