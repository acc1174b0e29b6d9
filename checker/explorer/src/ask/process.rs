//! Runs a search in a child process, and streams its events as lines of JSON.

use super::form::Form;
use super::verdict;
use crate::child;
use axum::body::Body;
use fencepost_model::exit::Failure;
use futures_util::stream;
use serde_json::{Value, json};
use std::convert::Infallible;
use std::io;
use std::process::Stdio;
use std::sync::Arc;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::sync::{Mutex, mpsc};

/// Runs one search at a time, because each uses every core.
#[derive(Default)]
pub(crate) struct Searches {
    running: Arc<Mutex<()>>,
}

impl Searches {
    /// Any number of `{"progress": TEXT}`, then one `{"verdict": HTML}`. Dropping the body kills the search.
    pub(crate) fn start(&self, form: Form) -> Body {
        let (events, receiver) = mpsc::channel(16);
        let running = Arc::clone(&self.running);
        tokio::spawn(async move {
            let verdict = tokio::select! {
                verdict = search(&form, &running, &events) => verdict,
                () = events.closed() => return,
            };
            let verdict = verdict.unwrap_or_else(|error| {
                let failure = Failure::Internal(format!("the search failed: {error}"));
                verdict::error(&failure).into_string()
            });
            // The client may have disconnected.
            let _ = events.send(json!({ "verdict": verdict })).await;
        });
        Body::from_stream(stream::unfold(receiver, async |mut receiver| {
            let line = format!("{}\n", receiver.recv().await?);
            Some((Ok::<_, Infallible>(line), receiver))
        }))
    }
}

async fn search(
    form: &Form,
    running: &Mutex<()>,
    events: &mpsc::Sender<Value>,
) -> io::Result<String> {
    // A client that reads slowly misses progress events instead of blocking the search.
    let progress = |text: &str| drop(events.try_send(json!({ "progress": text })));
    if running.try_lock().is_err() {
        progress("Waiting for another search to finish");
    }
    let _running = running.lock().await;
    progress("Searching");
    let mut child = child::command("search-model")?
        .stderr(Stdio::piped())
        .spawn()?;
    let pipes = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let (Some(mut stdin), Some(stdout), Some(stderr)) = pipes else {
        return Err(io::Error::other("its process has no pipes"));
    };
    let line = serde_json::to_string(form)? + "\n";
    stdin.write_all(line.as_bytes()).await?;
    let (mut stdout, mut stderr) = (
        BufReader::new(stdout).lines(),
        BufReader::new(stderr).lines(),
    );
    loop {
        tokio::select! {
            Ok(Some(line)) = stderr.next_line() => progress(&line),
            line = stdout.next_line() => return match line? {
                Some(line) => Ok(serde_json::from_str(&line)?),
                None => Err(io::Error::other(format!("its process ended with {}", child.wait().await?))),
            },
        }
    }
}
