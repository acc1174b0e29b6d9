//! Runs a search in a child process, and streams its events as lines of JSON.

use super::form::Form;
use super::verdict;
use crate::child::Child;
use crate::server::{Body, Client};
use fencepost_model::exit::Failure;
use serde_json::json;
use std::io::{self, BufRead, BufReader, Write};
use std::process::Stdio;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, TryLockError};
use std::thread;
use std::time::Duration;

/// How often a search looks whether its client has disconnected.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A line from the search's process.
enum Event {
    Progress(String),
    /// `None` if the process ended without one.
    Verdict(Option<io::Result<String>>),
}

/// Any number of `{"progress": TEXT}`, then one `{"verdict": HTML}`. The search is killed if its client disconnects.
/// It waits until it holds `running`.
pub(crate) fn events(form: Form, running: Arc<Mutex<()>>) -> Body {
    Body::Streamed(Box::new(move |client| {
        let _running = wait_for_turn(&running, client)?;
        let verdict = search(&form, client).unwrap_or_else(|error| {
            let failure = Failure::Internal(format!("the search failed: {error}"));
            verdict::error(&failure).into_string()
        });
        client.send(&format!("{}\n", json!({ "verdict": verdict })))
    }))
}

fn progress(client: &Client, text: &str) -> io::Result<()> {
    client.send(&format!("{}\n", json!({ "progress": text })))
}

fn wait_for_turn<'a>(running: &'a Mutex<()>, client: &Client) -> io::Result<MutexGuard<'a, ()>> {
    let mut is_waiting = false;
    loop {
        match running.try_lock() {
            Ok(turn) => return Ok(turn),
            Err(TryLockError::Poisoned(turn)) => return Ok(turn.into_inner()),
            Err(TryLockError::WouldBlock) if is_waiting => client.check_connected()?,
            Err(TryLockError::WouldBlock) => {
                progress(client, "Waiting for another search to finish")?
            }
        }
        is_waiting = true;
        thread::sleep(POLL_INTERVAL);
    }
}

fn search(form: &Form, client: &Client) -> io::Result<String> {
    progress(client, "Searching")?;
    let (mut child, stdout) = Child::spawn("search-model", &[], Stdio::piped())?;
    let stderr = child.process.stderr.take().expect("stderr is piped");
    let line = serde_json::to_string(form)? + "\n";
    child.stdin.write_all(line.as_bytes())?;
    let (verdicts, events) = mpsc::sync_channel(16);
    let reports = verdicts.clone();
    thread::spawn(move || {
        for line in BufReader::new(stderr).lines().map_while(Result::ok) {
            // A client that reads slowly misses progress events instead of blocking the search.
            let _ = reports.try_send(Event::Progress(line));
        }
    });
    thread::spawn(move || verdicts.send(Event::Verdict(BufReader::new(stdout).lines().next())));
    loop {
        match events.recv_timeout(POLL_INTERVAL) {
            Ok(Event::Progress(line)) => progress(client, &line)?,
            Ok(Event::Verdict(Some(line))) => return Ok(serde_json::from_str(&line?)?),
            Ok(Event::Verdict(None)) | Err(RecvTimeoutError::Disconnected) => {
                let status = child.process.wait()?;
                return Err(io::Error::other(format!("its process ended with {status}")));
            }
            Err(RecvTimeoutError::Timeout) => {}
        }
        client.check_connected()?;
    }
}
