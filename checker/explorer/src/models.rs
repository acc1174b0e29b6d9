//! A bounded pool of model server processes, one per open model. Idle ones are terminated.

use crate::backend::{self, Reply};
use crate::child::Child;
use fencepost_model::address::segments;
use fencepost_model::exit::Failure;
use fencepost_model::model::Target;
use fencepost_spec::properties::Id;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// The time limit for a new process to report its address. It may first search for a counterexample.
const START_TIMEOUT: Duration = Duration::from_secs(180);

/// The open models, the most recently used last.
pub(crate) struct Models {
    capacity: usize,
    idle: Duration,
    opened: Mutex<Vec<Opened>>,
}

/// Filled by the first request for the model.
type Slot = OnceLock<Result<Process, Failure>>;

struct Opened {
    arguments: Vec<String>,
    process: Arc<Slot>,
    last_used: Instant,
}

/// A running server; the process ends when this is dropped, or when the program is gone.
struct Process {
    address: SocketAddr,
    /// The URL of its page, at the counterexample if it searched for one.
    url: String,
    _child: Child,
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
    pub(crate) fn get(&self, model: &Target, path: &str) -> Result<Reply, Failure> {
        Ok(self.request(&segments(model), path)?.0)
    }

    /// The URL of stateright's own Explorer on a model's actors, at a counterexample of the property if one is given.
    ///
    /// # Errors
    /// Also [`Failure::Usage`] if the model has no actors or no counterexample is found.
    pub(crate) fn stateright_url(
        &self,
        model: &Target,
        property: Option<Id>,
    ) -> Result<String, Failure> {
        let mut arguments = segments(model).to_vec();
        arguments.push("--ui=stateright".to_owned());
        arguments.extend(property.map(|id| format!("--at={}", id.name())));
        Ok(self.request(&arguments, "/.status")?.1)
    }

    /// The response and the URL of the server that `serve-model` starts with these arguments. A process that has exited since its
    /// last request is restarted once.
    fn request(&self, arguments: &[String], path: &str) -> Result<(Reply, String), Failure> {
        match self.request_once(arguments, path) {
            Err(Failure::Internal(_)) => self.request_once(arguments, path),
            response => response,
        }
    }

    fn request_once(&self, arguments: &[String], path: &str) -> Result<(Reply, String), Failure> {
        let cell = self.cell(arguments);
        let response = match cell.get_or_init(|| Process::start(arguments)) {
            Ok(process) => match backend::get(process.address, path, backend::TIMEOUT) {
                Ok(response) => Ok((response, process.url.clone())),
                Err(error) => Err(Failure::Internal(format!("stateright's server: {error}"))),
            },
            Err(Failure::Internal(why)) => Err(Failure::Internal(why.clone())),
            Err(failure) => Err(Failure::Usage(failure.to_string())),
        };
        if response.is_err() {
            self.lock()
                .retain(|open| !Arc::ptr_eq(&open.process, &cell));
        }
        response
    }

    /// Returns the slot of a model's process, and marks it most recently used. Evicts the least recently used if the pool is
    /// full.
    fn cell(&self, arguments: &[String]) -> Arc<Slot> {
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
    pub(crate) fn end_idle(&self) {
        let pause = (self.idle / 4).clamp(Duration::from_millis(50), Duration::from_secs(10));
        loop {
            thread::sleep(pause);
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
    fn start(arguments: &[String]) -> Result<Self, Failure> {
        let (child, stdout) =
            Child::spawn("serve-model", arguments, Stdio::inherit()).map_err(|it| {
                Failure::Internal(format!("cannot start the model server process: {it}"))
            })?;
        let (sender, first_line) = mpsc::channel();
        thread::spawn(move || sender.send(BufReader::new(stdout).lines().next()));
        let first_line = first_line.recv_timeout(START_TIMEOUT).map_err(|_| {
            let seconds = START_TIMEOUT.as_secs();
            Failure::Usage(format!(
                "the search is inconclusive after {seconds} seconds"
            ))
        })?;
        let line = first_line
            .and_then(Result::ok)
            .ok_or_else(|| Failure::Internal("stateright's server did not start".to_owned()))?;
        let (address, fragment) = line.split_at(line.find('#').unwrap_or(line.len()));
        Ok(Self {
            address: address.parse().map_err(|_| Failure::Usage(line.clone()))?,
            url: format!("http://{address}/{fragment}"),
            _child: child,
        })
    }
}
