//! A bounded pool of model server processes, one per open model. Idle ones are terminated.

use crate::child;
use axum::body::{Body, Bytes, to_bytes};
use axum::http::{Request, StatusCode, header};
use fencepost_model::address::segments;
use fencepost_model::exit::Failure;
use fencepost_model::model::Target;
use fencepost_spec::extended::Id;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, ChildStdin};
use tokio::sync::OnceCell;
use tokio::time::timeout;

/// The time limit for a new process to report its address. It may first search for a counterexample.
const START_TIMEOUT: Duration = Duration::from_secs(180);
/// The response timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum response size, in bytes.
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// The open models, the most recently used last.
pub(crate) struct Models {
    capacity: usize,
    idle: Duration,
    opened: Mutex<Vec<Opened>>,
}

struct Opened {
    arguments: Vec<String>,
    process: Arc<OnceCell<Process>>,
    last_used: Instant,
}

/// A running server; the process ends when this is dropped, or when the program is gone.
struct Process {
    address: SocketAddr,
    /// The URL fragment that opens its counterexample, if it searched for one.
    fragment: String,
    _child: Child,
    _lifeline: ChildStdin,
}

/// A response from a model's server.
pub(crate) struct ModelResponse {
    /// Its status.
    pub status: StatusCode,
    /// Its body.
    pub body: Bytes,
}

impl Models {
    /// Creates an empty pool of at most `capacity` models. Each stays open for `idle` after its last request.
    pub(crate) fn new(capacity: usize, idle: Duration) -> Self {
        Self {
            capacity,
            idle,
            opened: Mutex::default(),
        }
    }

    /// Requests `path` from a model's server.
    ///
    /// # Errors
    /// [`Failure::Internal`] if the server does not start or does not respond.
    pub(crate) async fn get(&self, model: Target, path: &str) -> Result<ModelResponse, Failure> {
        Ok(self.request(&segments(model), path).await?.0)
    }

    /// The URL of stateright's own Explorer on a model's actors, at a counterexample of the property if one is given.
    ///
    /// # Errors
    /// Also [`Failure::Usage`] if the model has no actors or no counterexample is found.
    pub(crate) async fn stateright_url(
        &self,
        model: Target,
        property: Option<Id>,
    ) -> Result<String, Failure> {
        let mut arguments = segments(model).to_vec();
        arguments.push("--ui=stateright".to_owned());
        arguments.extend(property.map(|id| format!("--at={}", id.name())));
        Ok(self.request(&arguments, "/.status").await?.1)
    }

    /// The response and the URL of the server that `serve-model` starts with these arguments. A process that has exited since its
    /// last request is restarted once.
    async fn request(
        &self,
        arguments: &[String],
        path: &str,
    ) -> Result<(ModelResponse, String), Failure> {
        match self.request_once(arguments, path).await {
            Err(Failure::Internal(_)) => self.request_once(arguments, path).await,
            response => response,
        }
    }

    async fn request_once(
        &self,
        arguments: &[String],
        path: &str,
    ) -> Result<(ModelResponse, String), Failure> {
        let cell = self.cell(arguments);
        let response = match cell.get_or_try_init(|| Process::start(arguments)).await {
            Ok(process) => process.get(path).await.map(|it| (it, process.url())),
            Err(failure) => Err(failure),
        };
        if response.is_err() {
            self.lock()
                .retain(|open| !Arc::ptr_eq(&open.process, &cell));
        }
        response
    }

    /// Returns the slot of a model's process, and marks it most recently used. Evicts the least recently used if the pool is
    /// full.
    fn cell(&self, arguments: &[String]) -> Arc<OnceCell<Process>> {
        let mut opened = self.lock();
        let at = opened.iter().position(|open| open.arguments == arguments);
        let process = at.map_or_else(Arc::default, |at| opened.remove(at).process);
        opened.push(Opened {
            arguments: arguments.to_vec(),
            process: Arc::clone(&process),
            last_used: Instant::now(),
        });
        let too_many = opened.len().saturating_sub(self.capacity);
        opened.drain(..too_many);
        process
    }

    /// Periodically terminates idle processes. Never returns.
    pub(crate) async fn end_idle(&self) {
        let pause = (self.idle / 4).clamp(Duration::from_millis(50), Duration::from_secs(10));
        loop {
            tokio::time::sleep(pause).await;
            self.lock()
                .retain(|open| open.last_used.elapsed() < self.idle);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Opened>> {
        // A poisoned lock is safe to use: no update leaves the list inconsistent.
        self.opened.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Process {
    async fn start(arguments: &[String]) -> Result<Self, Failure> {
        let spawned = child::command("serve-model").and_then(|mut it| it.args(arguments).spawn());
        let mut child =
            spawned.map_err(|error| internal("cannot start the model server process", &error))?;
        let (Some(lifeline), Some(stdout)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(Failure::Internal(
                "the child process has no pipes".to_owned(),
            ));
        };
        let mut lines = BufReader::new(stdout).lines();
        let first_line = timeout(START_TIMEOUT, lines.next_line())
            .await
            .map_err(|_| {
                let seconds = START_TIMEOUT.as_secs();
                Failure::Usage(format!(
                    "the search is inconclusive after {seconds} seconds"
                ))
            })?;
        let line = first_line
            .ok()
            .flatten()
            .ok_or_else(|| Failure::Internal("stateright's server did not start".to_owned()))?;
        let (address, fragment) = line.split_at(line.find('#').unwrap_or(line.len()));
        Ok(Self {
            address: address.parse().map_err(|_| Failure::Usage(line.clone()))?,
            fragment: fragment.to_owned(),
            _child: child,
            _lifeline: lifeline,
        })
    }

    fn url(&self) -> String {
        format!("http://{}/{}", self.address, self.fragment)
    }

    async fn get(&self, path: &str) -> Result<ModelResponse, Failure> {
        let failed = |why: &dyn std::fmt::Display| internal("stateright's server", why);
        let request = Request::get(format!("http://{}{path}", self.address))
            .header(header::CONNECTION, "close")
            .body(Body::empty())
            .map_err(|error| failed(&error))?;
        let client = Client::builder(TokioExecutor::new())
            .pool_max_idle_per_host(0)
            .build_http();
        let request_done = async {
            let response = client.request(request).await.map_err(|e| failed(&e))?;
            let (parts, body) = response.into_parts();
            let body = to_bytes(Body::new(body), MAX_RESPONSE_BYTES).await;
            Ok(ModelResponse {
                status: parts.status,
                body: body.map_err(|error| failed(&error))?,
            })
        };
        let response = timeout(RESPONSE_TIMEOUT, request_done).await;
        response.unwrap_or_else(|_| Err(failed(&"timed out")))
    }
}

fn internal(what: &str, why: &dyn std::fmt::Display) -> Failure {
    Failure::Internal(format!("{what}: {why}"))
}
