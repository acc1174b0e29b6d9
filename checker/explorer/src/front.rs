//! The front-end server: serves the explorer's pages on a loopback address, and proxies to one server per open model.

use super::args::Explore;
use super::ask::{self, Form};
use super::counterexample::{self, counterexample};
use super::found::Found;
use super::guard::guard;
use super::models::Models;
use super::pages::{self, Problem, Purpose};
use super::saved::Saved;
use super::server::{self, HTML, JSON, Request, Response, TEXT, content, with_header};
use super::{assets, tour};
use fencepost_model::address;
use fencepost_model::defects::Defect;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::export::html;
use fencepost_model::model::Target;
use fencepost_model::names::Example;
use fencepost_model::traces::{Trace, from_choices, replay};
use fencepost_spec::properties::Id;
use http::{Method, StatusCode, header};
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use signal_hook::consts::SIGINT;
use std::net::{TcpListener, ToSocketAddrs};
use std::panic::{self, AssertUnwindSafe};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

struct Front {
    models: Models,
    /// The servers of stateright's own page. The browser connects to them directly, so they are never known to be idle.
    actor_models: Models,
    saved: Saved,
    /// The trace that the command line named. The page of its model describes it.
    trace: Option<Trace>,
    found: Found,
    /// Admits one search of "Ask the model" at a time, because each uses every core.
    asking: Arc<Mutex<()>>,
}

/// Listens on a loopback address.
///
/// # Errors
/// [`Failure::Usage`] for an address that is not loopback, does not resolve or is taken.
pub(crate) fn listen(address: &str) -> Result<TcpListener, Failure> {
    let wrong = |why: &str| {
        Failure::Usage(format!(
            "cannot listen on `{address}`: {why}; expected a free loopback HOST:PORT, as in 127.0.0.1:3000"
        ))
    };
    let resolved = address.to_socket_addrs();
    let candidates = Vec::from_iter(resolved.map_err(|error| wrong(&error.to_string()))?);
    if candidates.is_empty() || candidates.iter().any(|a| !a.ip().is_loopback()) {
        return Err(wrong("it is not a loopback address"));
    }
    TcpListener::bind(candidates.as_slice()).map_err(|error| wrong(&error.to_string()))
}

/// Serves until the process is interrupted. The model processes exit with it.
///
/// # Errors
/// [`Failure::Internal`] if the signal handler cannot be installed.
pub(crate) fn serve(
    listener: &TcpListener,
    args: &Explore,
    trace: Option<Trace>,
) -> Result<Exit, Failure> {
    // Ctrl-C is the normal way to stop, so it exits with 0.
    signal_hook::flag::register_conditional_shutdown(SIGINT, 0, Arc::new(true.into()))
        .map_err(Failure::internal)?;
    let front = Front {
        models: Models::new(args.models.into(), args.idle),
        actor_models: Models::new(args.models.into(), Duration::MAX),
        saved: Saved::new(args.traces.clone().unwrap_or_else(|| ".".into())),
        trace,
        found: Found::default(),
        asking: Arc::default(),
    };
    thread::scope(|scope| {
        scope.spawn(|| front.models.end_idle());
        server::serve(listener, &|request| {
            guard(request, || respond(&front, request))
        });
    });
    Ok(Exit::AsExpected)
}

fn respond(front: &Front, request: &Request) -> Response {
    let response = panic::catch_unwind(AssertUnwindSafe(|| route(front, request)));
    let panicked = || Problem::new(StatusCode::INTERNAL_SERVER_ERROR, "The page panicked.");
    let response = response.unwrap_or_else(|_| Err(panicked()));
    response.unwrap_or_else(Problem::into_response)
}

fn route(front: &Front, request: &Request) -> Result<Response, Problem> {
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        return Err(Problem::new(
            StatusCode::METHOD_NOT_ALLOWED,
            "Only GET requests are supported.",
        ));
    }
    let mut decoded = Vec::new();
    for segment in request.uri().path().split('/').skip(1) {
        let text = percent_decode_str(segment).decode_utf8();
        decoded.push(text.map_err(Problem::malformed)?);
    }
    let segments = Vec::from_iter(decoded.iter().map(|segment| &**segment));
    let page = |page: String| Ok(content(HTML, page));
    let see = |location: String| Ok(redirect(StatusCode::SEE_OTHER, &location));
    match segments[..] {
        [""] => page(pages::start(&front.saved.list())),
        ["pairs"] => page(pages::pairs()),
        ["assets", name] => {
            assets::find(name).ok_or_else(|| Problem::nothing("There is no such file."))
        }
        ["explore", scenario, rules, mutant, ref rest @ ..] => {
            let model = address::target(scenario, rules, mutant)?;
            match rest {
                // A model's page needs a trailing slash, because its script requests relative URLs.
                [] => Ok(redirect(
                    StatusCode::PERMANENT_REDIRECT,
                    &address::page(&model),
                )),
                [""] => page(model_page(front, &model, &parameters(request)?)?),
                _ => behind(front, &model, &rest.join("/"), &parameters(request)?),
            }
        }
        ["at", scenario, rules, mutant, property] => {
            let model = address::target(scenario, rules, mutant)?;
            see(at(front, &model, model.property(property)?)?)
        }
        ["ask"] => page(pages::ask(&parameters(request)?)),
        ["ask", "events"] => {
            let events = ask::events(parameters(request)?, Arc::clone(&front.asking));
            Ok(content("application/x-ndjson", events))
        }
        ["ask", scenario, rules, mutant] => {
            let model = address::target(scenario, rules, mutant)?;
            page(pages::ask(&Form::from(model)))
        }
        // stateright's own Explorer needs its own port, because its script requests absolute paths.
        ["stateright", scenario, rules, mutant] => {
            let model = address::target(scenario, rules, mutant)?;
            let property = parameters::<Opened>(request)?.property(&model)?;
            see(front.actor_models.stateright_url(&model, property)?)
        }
        ["trace", ref name @ ..] => see(trace(front, &name.join("/"), &parameters(request)?)?),
        ["defect", number] => see(defect(front, number)?),
        ["tour", number] => see(tour_stop(number)?),
        _ => Err(Problem::nothing("There is no such page.")),
    }
}

/// The request's query parameters.
fn parameters<T: DeserializeOwned>(request: &Request) -> Result<T, Problem> {
    serde_urlencoded::from_str(request.uri().query().unwrap_or_default())
        .map_err(Problem::malformed)
}

fn redirect(status: StatusCode, location: &str) -> Response {
    with_header(server::empty(status), header::LOCATION, location)
}

/// The query parameters that a model's page was opened with.
#[derive(Deserialize)]
struct Opened {
    at: Option<String>,
    trace: Option<String>,
    tour: Option<usize>,
    defect: Option<u8>,
    /// The query of the search form that has led here.
    searched: Option<String>,
}

impl Opened {
    fn property(&self, model: &Target) -> Result<Option<Id>, Failure> {
        self.at.as_deref().map(|it| model.property(it)).transpose()
    }
}

impl Front {
    /// The trace that a model's page was opened for.
    fn opened_trace(&self, model: &Target, opened: &Opened) -> Option<Trace> {
        if let Some(name) = &opened.trace {
            return Trace::read(&self.saved.path(name)?).ok();
        }
        let trace = self.trace.as_ref()?;
        if opened.at.is_some() || address::page(&trace.target) != address::page(model) {
            return None;
        }
        Some(trace.clone())
    }
}

fn model_page(front: &Front, model: &Target, opened: &Opened) -> Result<String, Problem> {
    let property = opened.property(model)?;
    let defect = opened.defect.and_then(Defect::numbered);
    let defect = defect.or_else(|| Defect::shown_by(model, property?));
    let stop = opened.tour.and_then(|it| Some((it, tour::stop(it)?)));
    let trace = front.opened_trace(model, opened);
    let purpose = match (defect, stop, &trace) {
        (Some(defect), ..) => Purpose::Defect(defect),
        (None, Some((number, stop)), _) => Purpose::Stop(number, stop),
        (None, None, Some(trace)) => Purpose::Trace(opened.trace.as_deref(), trace),
        (None, None, None) => Purpose::Model(property),
    };
    let searched = opened.searched.as_deref().map(serde_urlencoded::from_str);
    let searched: Option<Form> = searched.transpose().map_err(Problem::malformed)?;
    Ok(pages::model(model, &purpose, searched.as_ref()))
}

/// Views of a run, or stateright's steps from the model's process.
fn behind(
    front: &Front,
    model: &Target,
    subpath: &str,
    opened: &Opened,
) -> Result<Response, Problem> {
    if let Some((run, view)) = subpath
        .strip_prefix("run")
        .and_then(|it| it.rsplit_once('/'))
    {
        let own = front.opened_trace(model, opened);
        // A state may violate several properties. A saved trace names the one that it is about.
        let property = opened.at.as_deref().and_then(Id::parse);
        let property = property.or_else(|| own.as_ref()?.violates());
        let trace = address::choices(run).and_then(|it| from_choices(model, &it, property));
        let mut trace = trace.ok_or_else(|| Failure::Usage("There is no such run.".to_owned()))?;
        // The user may have left the trace for another run.
        if let Some(own) = own
            && replay(&own).is_ok_and(|it| address::steps(&it.choices) == run)
        {
            (trace.description, trace.differences) = (own.description, own.differences);
        }
        return Ok(view_of(&trace, view)?);
    }
    if !is_steps(subpath) {
        return Err(Problem::nothing("stateright's Explorer has no such page."));
    }
    let (status, body) = front.models.get(model, &format!("/{subpath}"))?;
    if !status.is_success() {
        return Err(Problem::new(status, String::from_utf8_lossy(&body)));
    }
    Ok(content(JSON, body))
}

/// A run as its page shows it, or as a download.
fn view_of(trace: &Trace, view: &str) -> Result<Response, Failure> {
    let attachment = format!("attachment; filename=\"{}.{view}\"", trace.file_stem());
    let download = |response| with_header(response, header::CONTENT_DISPOSITION, &attachment);
    Ok(match view {
        "view" => content(HTML, html::view(trace, &replay(trace)?).into_string()),
        "html" => download(content(HTML, html::page(trace, &replay(trace)?))),
        "trace" => download(content(TEXT, trace.to_string())),
        _ => return Err(Failure::unknown("view", view, ["view", "html", "trace"])),
    })
}

/// Whether the path requests the successors of a run, given as a list of numbers.
fn is_steps(subpath: &str) -> bool {
    let Some(places) = subpath.strip_prefix(".states") else {
        return false;
    };
    let digits = |place: &str| place.len() <= 9 && place.bytes().all(|b| b.is_ascii_digit());
    places.is_empty()
        || places.starts_with('/') && {
            let mut places = places[1..].split('/');
            places.by_ref().take(address::MAX_STEPS).all(digits) && places.next().is_none()
        }
}

/// The address of the shortest counterexample of a property.
fn at(front: &Front, model: &Target, property: Id) -> Result<String, Failure> {
    let key = address::counterexample(model, property);
    front.found.get_or_search(key, || {
        let trace = counterexample(model, property)?;
        location(&trace, &counterexample::query(model, &trace), None)
    })
}

/// The address of the trace of a defect that is reproduced on Kafka.
fn defect(front: &Front, number: &str) -> Result<String, Problem> {
    let defect = number.parse().ok().and_then(Defect::numbered);
    let defect = defect.ok_or_else(|| Problem::nothing("There is no such defect."))?;
    let query = counterexample::defect_query(defect);
    let search = || location(&Example::Defect(defect).trace()?, &query, None);
    Ok(front.found.get_or_search(query.clone(), search)?)
}

/// The address of a stop of the tour, by its number.
fn tour_stop(number: &str) -> Result<String, Problem> {
    let number = number.parse().unwrap_or(0);
    let stop = tour::stop(number).ok_or_else(|| Problem::nothing("The tour has no such stop."))?;
    let query = format!("tour={number}");
    Ok(location(&stop.trace()?, &query, Some(stop.step))?)
}

/// The query parameter that selects a step of a trace.
#[derive(Deserialize)]
struct Step {
    step: Option<usize>,
}

/// The address of a saved trace, at a step or at its end.
fn trace(front: &Front, name: &str, Step { step }: &Step) -> Result<String, Problem> {
    let path = front.saved.path(name);
    let path = path.ok_or_else(|| Problem::nothing(format!("There is no trace `{name}`.")))?;
    let query = format!("trace={}", address::encode(name));
    Ok(location(&Trace::read(&path)?, &query, *step)?)
}

/// The address of a step of a trace; by default its last.
fn location(trace: &Trace, query: &str, step: Option<usize>) -> Result<String, Failure> {
    let run = replay(trace).map_err(Failure::usage)?;
    let fragment = address::fragment(&run.choices, step);
    Ok(address::page(&trace.target) + "?" + query + &fragment)
}
