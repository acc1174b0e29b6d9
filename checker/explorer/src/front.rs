//! The front-end server: serves the explorer's pages on a loopback address, and proxies to one server per open model.

use super::ask::{Form, Searches};
use super::counterexample::{counterexample, of_defect};
use super::guard::guard;
use super::models::Models;
use super::pages::{self, Problem};
use super::saved::Saved;
use super::{assets, tour};
use axum::Router;
use axum::extract::{Path, Query, State};
use axum::http::{StatusCode, header};
use axum::middleware::from_fn;
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::get;
use fencepost_model::address;
use fencepost_model::defects::Defect;
use fencepost_model::exit::Failure;
use fencepost_model::export::html;
use fencepost_model::model::Target;
use fencepost_model::select;
use fencepost_model::traces::{Trace, from_choices, replay};
use fencepost_spec::extended::Id;
use serde::Deserialize;
use std::collections::HashMap;
use std::net::{TcpListener, ToSocketAddrs};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::Semaphore;

/// The front-end server's configuration.
pub(crate) struct Settings {
    /// The directory of saved traces.
    pub traces: PathBuf,
    /// The trace that the command line named. The page of its model describes it.
    pub trace: Option<Trace>,
    /// The maximum number of open models.
    pub models: usize,
    /// How long a model stays open after its last request.
    pub idle: Duration,
}

struct Front {
    models: Models,
    /// The servers of stateright's own page. The browser connects to them directly, so they are never known to be idle.
    actor_models: Models,
    searches: Searches,
    saved: Saved,
    trace: Option<Trace>,
    /// The redirect target of each counterexample that was found, by its address.
    found: Mutex<HashMap<String, String>>,
    /// One search at a time.
    searching: Semaphore,
}

type Shared = State<Arc<Front>>;
/// A scenario, rules and a mutant, as an address names them.
type Segments = (String, String, String);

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
    let resolved = address
        .to_socket_addrs()
        .map_err(|error| wrong(&error.to_string()))?;
    let candidates: Vec<_> = resolved.collect();
    if candidates.is_empty() || candidates.iter().any(|a| !a.ip().is_loopback()) {
        return Err(wrong("it is not a loopback address"));
    }
    TcpListener::bind(candidates.as_slice()).map_err(|error| wrong(&error.to_string()))
}

/// Serves until the process is interrupted. The model processes exit with it.
///
/// # Errors
/// [`Failure::Internal`] if threads or sockets cannot be created.
pub(crate) fn serve(listener: TcpListener, settings: Settings) -> Result<(), Failure> {
    let internal = |error: std::io::Error| Failure::Internal(error.to_string());
    let front = Arc::new(Front {
        models: Models::new(settings.models, settings.idle),
        actor_models: Models::new(settings.models, Duration::MAX),
        searches: Searches::default(),
        saved: Saved::new(settings.traces),
        trace: settings.trace,
        found: Mutex::default(),
        searching: Semaphore::new(1),
    });
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(internal)?;
    let served = runtime.block_on(async {
        listener.set_nonblocking(true).map_err(internal)?;
        let listener = tokio::net::TcpListener::from_std(listener).map_err(internal)?;
        let routes = routes(Arc::clone(&front));
        tokio::select! {
            served = async { axum::serve(listener, routes).await } => served.map_err(internal),
            () = front.models.end_idle() => Ok(()),
            interrupted = tokio::signal::ctrl_c() => interrupted.map_err(internal),
        }
    });
    // Do not wait for a running search.
    runtime.shutdown_background();
    served
}

fn routes(front: Arc<Front>) -> Router {
    Router::new()
        .route("/", get(start))
        .route("/pairs", get(async || pages::pairs()))
        .route("/assets/{name}", get(asset))
        .route("/explore/{scenario}/{rules}/{mutant}", get(to_folder))
        .route("/explore/{scenario}/{rules}/{mutant}/", get(model))
        .route("/explore/{scenario}/{rules}/{mutant}/{*asked}", get(behind))
        .route("/at/{scenario}/{rules}/{mutant}/{property}", get(at))
        .route(
            "/ask",
            get(async |Query(form): Query<Form>| pages::ask(&form)),
        )
        .route("/ask/events", get(search))
        .route("/ask/{scenario}/{rules}/{mutant}", get(edit))
        .route("/stateright/{scenario}/{rules}/{mutant}", get(stateright))
        .route("/trace/{*name}", get(trace))
        .route("/defect/{number}", get(defect))
        .route("/tour/{number}", get(tour_stop))
        .fallback(async || Problem::nothing("There is no such page."))
        .method_not_allowed_fallback(async || {
            Problem::new(
                StatusCode::METHOD_NOT_ALLOWED,
                "Only GET requests are supported.",
            )
        })
        .layer(from_fn(guard))
        .with_state(front)
}

async fn start(State(front): Shared) -> Result<Response, Problem> {
    let listed = blocking(move || Ok(front.saved.list())).await?;
    Ok(pages::start(&listed).into_response())
}

async fn asset(Path(name): Path<String>) -> Result<Response, Problem> {
    assets::find(&name).ok_or_else(|| Problem::nothing("There is no such file."))
}

/// A model's page needs a trailing slash, because stateright's script requests relative URLs.
async fn to_folder(Path(words): Path<Segments>) -> Result<Redirect, Problem> {
    Ok(Redirect::permanent(&address::page(named(&words)?)))
}

/// The query parameters that a model's page was opened with.
#[derive(Deserialize)]
struct Opened {
    at: Option<String>,
    trace: Option<String>,
    tour: Option<usize>,
    defect: Option<u8>,
}

async fn model(
    State(front): Shared,
    Path(words): Path<Segments>,
    Query(opened): Query<Opened>,
) -> Result<Response, Problem> {
    let model = named(&words)?;
    let property = opened.at.as_deref().map(select::property).transpose()?;
    let defect = opened.defect.and_then(Defect::numbered);
    if let Some(defect) = defect.or_else(|| Defect::shown_by(model, property?)) {
        return Ok(pages::defect(model, defect).into_response());
    }
    let page = blocking(move || {
        if let Some(number) = opened.tour.filter(|number| tour::stop(*number).is_some()) {
            return Ok(pages::stop(model, number));
        }
        let name = opened.trace.as_deref();
        let trace = match name {
            Some(name) => front.saved.path(name).and_then(|it| Trace::read(&it).ok()),
            None if property.is_some() => None,
            None => {
                let is_of_model =
                    |trace: &Trace| address::page(trace.target) == address::page(model);
                front.trace.clone().filter(is_of_model)
            }
        };
        Ok(pages::model(model, property, trace.map(|it| (name, it))))
    })
    .await?;
    Ok(page.into_response())
}

/// Views of a run, or stateright's script and steps from the model's process.
async fn behind(
    State(front): Shared,
    Path((scenario, rules, mutant, subpath)): Path<(String, String, String, String)>,
    Query(opened): Query<Opened>,
) -> Result<Response, Problem> {
    let model = named(&(scenario, rules, mutant))?;
    if let Some((run, view)) = subpath
        .strip_prefix("run")
        .and_then(|it| it.rsplit_once('/'))
    {
        let (choices, view) = (address::choices(run), view.to_owned());
        let property = opened.at.as_deref().and_then(Id::parse);
        // The user may have left the defect's trace for another run.
        let defect = opened.defect.and_then(Defect::numbered).filter(|defect| {
            let found = front.found.lock().unwrap_or_else(PoisonError::into_inner);
            let location = found.get(&format!("/defect/{}", defect.number));
            location.is_none_or(|location| location.ends_with(&format!("#/steps{run}")))
        });
        return blocking(move || {
            let trace = choices.and_then(|choices| from_choices(model, &choices, property));
            let mut trace =
                trace.ok_or_else(|| Failure::Usage("There is no such run.".to_owned()))?;
            // A scenario may have several defects, and a trace's description tells which one it shows.
            if let Some(condition) = defect.and_then(Defect::query) {
                trace.description = Trace::description_for(&condition);
            }
            view_of(&trace, &view)
        })
        .await;
    }
    let kind = match subpath.as_str() {
        "app.js" | "knockout-3.5.0.js" => "text/javascript; charset=utf-8",
        steps if is_steps(steps) => "application/json",
        _ => return Err(Problem::nothing("stateright's Explorer has no such page.")),
    };
    // Use a separate task: this one is cancelled if its client disconnects, which would terminate stateright's server.
    let response =
        tokio::spawn(async move { front.models.get(model, &format!("/{subpath}")).await });
    let response = response.await.map_err(Problem::internal)??;
    if !response.status.is_success() {
        let why = String::from_utf8_lossy(&response.body).into_owned();
        return Err(Problem::new(response.status, why));
    }
    Ok(([(header::CONTENT_TYPE, kind)], response.body).into_response())
}

/// The explanation of a run, which is empty unless it violates a property or rotates a producer ID, or the run as a download.
fn view_of(trace: &Trace, view: &str) -> Result<Response, Failure> {
    let attachment = format!("attachment; filename=\"{}.{view}\"", trace.file_stem());
    let attachment = [(header::CONTENT_DISPOSITION, attachment)];
    Ok(match view {
        "cause" => {
            let replay = replay(trace)?;
            let parts = [
                html::cause(trace, &replay),
                html::producer_ids(&replay.execution),
            ];
            Html(String::from_iter(
                parts.into_iter().flatten().map(|it| it.into_string()),
            ))
            .into_response()
        }
        "html" => (attachment, Html(html::page(trace, &replay(trace)?))).into_response(),
        "trace" => (attachment, trace.to_string()).into_response(),
        _ => return Err(Failure::unknown("view", view, ["cause", "html", "trace"])),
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

/// The shortest counterexample of a property, at its last step.
async fn at(
    State(front): Shared,
    Path((scenario, rules, mutant, property)): Path<(String, String, String, String)>,
) -> Result<Redirect, Problem> {
    let model = named(&(scenario, rules, mutant))?;
    let property = select::property(&property)?;
    let key = address::counterexample(model, property);
    let query = format!("at={}", property.name());
    search_once(&front, key, query, move || counterexample(model, property)).await
}

/// A defect that is reproduced on Kafka, at the last step of its trace.
async fn defect(State(front): Shared, Path(number): Path<String>) -> Result<Redirect, Problem> {
    let defect = number.parse().ok().and_then(Defect::numbered);
    let defect = defect.ok_or_else(|| Problem::nothing("There is no such defect."))?;
    let query = format!("at={}&defect={}", defect.property.name(), defect.number);
    let key = format!("/defect/{}", defect.number);
    search_once(&front, key, query, || of_defect(defect)).await
}

/// Redirects to the end of the trace that `search` finds, and remembers that under `key`.
async fn search_once(
    front: &Front,
    key: String,
    query: String,
    search: impl FnOnce() -> Result<Trace, Failure> + Send + 'static,
) -> Result<Redirect, Problem> {
    let _permit = front.searching.acquire().await.map_err(Problem::internal)?;
    let found = || front.found.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(location) = found().get(&key) {
        return Ok(Redirect::to(location));
    }
    let location = blocking(move || location(&search()?, &query, None)).await?;
    found().insert(key, location.clone());
    Ok(Redirect::to(&location))
}

/// The search form, filled in with a model.
async fn edit(Path(words): Path<Segments>) -> Result<Html<String>, Problem> {
    Ok(pages::ask(&named(&words)?.into()))
}

async fn search(State(front): Shared, Query(form): Query<Form>) -> Response {
    let kind = [(header::CONTENT_TYPE, "application/x-ndjson")];
    (kind, front.searches.start(form)).into_response()
}

/// Redirects to stateright's own Explorer, which needs its own port because its script requests absolute paths.
async fn stateright(
    State(front): Shared,
    Path(words): Path<Segments>,
    Query(opened): Query<Opened>,
) -> Result<Redirect, Problem> {
    let property = opened.at.as_deref().map(select::property).transpose()?;
    let url = front.actor_models.stateright_url(named(&words)?, property);
    Ok(Redirect::to(&url.await?))
}

/// A stop of the tour, by its number.
async fn tour_stop(Path(number): Path<String>) -> Result<Redirect, Problem> {
    let number = number.parse().unwrap_or(0);
    let stop = tour::stop(number).ok_or_else(|| Problem::nothing("The tour has no such stop."))?;
    let location =
        blocking(move || location(&stop.trace()?, &format!("tour={number}"), Some(stop.step)));
    Ok(Redirect::to(&location.await?))
}

/// The query parameter that selects a step of a trace.
#[derive(Deserialize)]
struct Step {
    step: Option<usize>,
}

/// A saved trace, at a step or at its end.
async fn trace(
    State(front): Shared,
    Path(name): Path<String>,
    Query(Step { step }): Query<Step>,
) -> Result<Redirect, Problem> {
    let path = front.saved.path(&name);
    let path = path.ok_or_else(|| Problem::nothing(format!("There is no trace `{name}`.")))?;
    let query = format!("trace={}", address::encode(&name));
    let location = blocking(move || location(&Trace::read(&path)?, &query, step));
    Ok(Redirect::to(&location.await?))
}

/// The address of a step of a trace; by default its last.
fn location(trace: &Trace, query: &str, step: Option<usize>) -> Result<String, Failure> {
    let run = replay(trace).map_err(|error| Failure::Usage(error.to_string()))?;
    let fragment = address::fragment(&run.choices, step);
    Ok(format!("{}?{query}{fragment}", address::page(trace.target)))
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Problem> {
    let result = tokio::task::spawn_blocking(work).await;
    Ok(result.map_err(Problem::internal)??)
}

fn named((scenario, rules, mutant): &Segments) -> Result<Target, Problem> {
    Ok(address::target(scenario, rules, mutant)?)
}
