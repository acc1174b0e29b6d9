//! A bounded pool of model server processes, one per open model. Idle ones are terminated.

use axum::body::{Body, Bytes, to_bytes};
use axum::http::{Request, StatusCode, header};
use fencepost_model::address::segments;
use fencepost_model::exit::Failure;
use fencepost_model::model::Target;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, ChildStdin, Command};
use tokio::sync::OnceCell;
use tokio::time::timeout;

/// The time limit for a new process to report its address.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// The response timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum response size, in bytes.
const MAX_RESPONSE_BYTES: usize = 256 << 20;

/// The open models, the most recently used last.
pub(crate) struct Models {
    program: PathBuf,
    capacity: usize,
    idle: Duration,
    opened: Mutex<Vec<Opened>>,
}

struct Opened {
    name: [String; 3],
    process: Arc<OnceCell<Process>>,
    last_used: Instant,
}

/// A running server; the process ends when this is dropped, or when the program is gone.
struct Process {
    address: SocketAddr,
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
    /// Creates an empty pool of at most `most` models. Each stays open for `idle` after its last request.
    ///
    /// # Errors
    /// [`Failure::Internal`] if the path of the current executable is unavailable.
    pub(crate) fn new(capacity: usize, idle: Duration) -> Result<Self, Failure> {
        let program = std::env::current_exe()
            .map_err(|error| internal("cannot locate the fencepost executable", &error))?;
        Ok(Self {
            program,
            capacity,
            idle,
            opened: Mutex::default(),
        })
    }

    /// Requests `path` from a model's server, starting its process if necessary. A process that has exited since its last request
    /// is restarted once.
    ///
    /// # Errors
    /// [`Failure::Internal`] if the server does not start or does not respond.
    pub(crate) async fn get(&self, model: Target, path: &str) -> Result<ModelResponse, Failure> {
        match self.get_once(model, path).await {
            Err(_) => self.get_once(model, path).await,
            response => response,
        }
    }

    async fn get_once(&self, model: Target, path: &str) -> Result<ModelResponse, Failure> {
        let cell = self.cell(model);
        let start = || Process::start(&self.program, model);
        let response = match cell.get_or_try_init(start).await {
            Ok(process) => process.get(path).await,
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
    fn cell(&self, model: Target) -> Arc<OnceCell<Process>> {
        let name = segments(model);
        let mut opened = self.lock();
        let at = opened.iter().position(|open| open.name == name);
        let process = at.map_or_else(Arc::default, |at| opened.remove(at).process);
        opened.push(Opened {
            name,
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
    async fn start(program: &PathBuf, model: Target) -> Result<Self, Failure> {
        let mut command = Command::new(program);
        command.arg("serve-model").args(segments(model));
        if let Some(folder) = program.parent() {
            // stateright's server serves pages from `ui` in its working directory, if that exists.
            command.current_dir(folder);
        }
        let spawned = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn();
        let mut child =
            spawned.map_err(|error| internal("cannot start the model server process", &error))?;
        let (Some(lifeline), Some(stdout)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(Failure::Internal(
                "the child process has no pipes".to_owned(),
            ));
        };
        let mut lines = BufReader::new(stdout).lines();
        let first_line = timeout(START_TIMEOUT, lines.next_line()).await;
        let address = first_line.ok().and_then(Result::ok).flatten();
        let address = address.and_then(|line| line.parse().ok());
        let address = address
            .ok_or_else(|| Failure::Internal("stateright's server did not start".to_owned()))?;
        Ok(Self {
            address,
            _child: child,
            _lifeline: lifeline,
        })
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
