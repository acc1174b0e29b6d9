//! `GET /metrics`, and the probes `/livez` and `/readyz`.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::{JoinHandle, yield_now};
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::Listener;
use crate::descriptors::Priority;

/// The maximum number of pages of metrics that are rendered at once. Probes do not wait for them.
const AT_ONCE: usize = 8;
/// A further connection closes the oldest, so that idle or slow clients can neither block a probe nor use up file descriptors.
pub(super) const MAX_CONNECTIONS: usize = 64;
/// The timeout for one request.
const TIMEOUT: Duration = Duration::from_secs(30);
const TEXT: HeaderValue = HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Page {
    Metrics,
    /// The node's thread responds.
    Live,
    /// The node can serve clients.
    Ready,
}

/// The text of a page, or why it is unavailable.
pub(crate) type Content = Result<String, &'static str>;

/// Serves the current output of `text` until dropped.
///
/// # Errors
/// If the socket cannot be registered with this runtime.
pub(crate) fn serve<F>(
    listener: Listener,
    text: impl Fn(Page) -> F + Send + Sync + 'static,
) -> io::Result<impl Future<Output = ()> + Send>
where
    F: Future<Output = Content> + Send + 'static,
{
    let listener = tokio::net::TcpListener::from_std(listener.0)?;
    let permits = Arc::new(Semaphore::new(AT_ONCE));
    let text = Arc::new(move |page| limited(page, Arc::clone(&permits), text(page)));
    Ok(async move {
        let mut open = VecDeque::<JoinHandle<()>>::new();
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                // Usually file descriptor exhaustion.
                sleep(Duration::from_millis(100)).await;
                continue;
            };
            open.retain(|task| !task.is_finished());
            let is_admitted = Priority::Internal.admits(&stream);
            if (open.len() == MAX_CONNECTIONS || !is_admitted)
                && let Some(oldest) = open.pop_front()
            {
                oldest.abort();
            }
            if !is_admitted {
                continue;
            }
            let text = Arc::clone(&text);
            open.push_back(tokio::spawn(async move {
                if timeout(TIMEOUT, connection(stream, &*text)).await.is_err() {
                    debug!("a metrics request timed out");
                }
            }));
            // A backlog of connections must not displace this one before it has run.
            yield_now().await;
        }
    })
}

async fn limited(
    page: Page,
    permits: Arc<Semaphore>,
    content: impl Future<Output = Content> + Send + 'static,
) -> Content {
    if page != Page::Metrics {
        return content.await;
    }
    let permit = permits.acquire_owned().await;
    // Rendering continues if the connection closes, so its own task holds the permit.
    let rendering = tokio::spawn(async move {
        let _permit = permit;
        content.await
    });
    rendering.await.unwrap_or(Err("the broker is stopping"))
}

async fn connection<F>(stream: TcpStream, text: &(impl Fn(Page) -> F + Sync))
where
    F: Future<Output = Content>,
{
    let service = service_fn(|request: Request<Incoming>| {
        let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
        let page = page(request.uri().path());
        async move {
            Ok::<_, Infallible>(match page {
                None => response(
                    StatusCode::NOT_FOUND,
                    "the pages are /metrics, /livez and /readyz\n",
                ),
                Some(page) if is_read => content(text(page).await),
                Some(_) => wrong_method(),
            })
        }
    });
    let served = http1::Builder::new()
        // One connection per scrape, so that an idle client does not stay connected.
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), service)
        .await;
    if let Err(error) = served {
        debug!(%error, "a metrics request failed");
    }
}

fn response(status: StatusCode, body: impl Into<Bytes>) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response
}

fn page(path: &str) -> Option<Page> {
    match path {
        "/metrics" => Some(Page::Metrics),
        "/livez" => Some(Page::Live),
        "/readyz" => Some(Page::Ready),
        _ => None,
    }
}

fn wrong_method() -> Response<Full<Bytes>> {
    let mut response = response(StatusCode::METHOD_NOT_ALLOWED, "GET or HEAD\n");
    response
        .headers_mut()
        .insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
    response
}

fn content(content: Content) -> Response<Full<Bytes>> {
    let mut response = match content {
        Ok(text) => response(StatusCode::OK, text),
        Err(reason) => response(StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n")),
    };
    response.headers_mut().insert(CONTENT_TYPE, TEXT);
    response
}
