//! `GET /metrics`, and nothing else.

use std::convert::Infallible;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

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
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::Listener;

/// The maximum number of concurrent scrapes; further connections wait.
const AT_ONCE: usize = 8;
/// The timeout for one scrape.
const PATIENCE: Duration = Duration::from_secs(30);
const TEXT: HeaderValue = HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");

/// Serves the current output of `text` until dropped.
///
/// # Errors
/// If the socket cannot be registered with this runtime.
pub(crate) fn serve<F>(
    listener: Listener,
    text: impl Fn() -> F + Send + Sync + 'static,
) -> io::Result<impl Future<Output = ()> + Send>
where
    F: Future<Output = Result<String, fmt::Error>> + Send + 'static,
{
    let listener = tokio::net::TcpListener::from_std(listener.0)?;
    let (text, places) = (Arc::new(text), Arc::new(Semaphore::new(AT_ONCE)));
    Ok(async move {
        // The semaphore is never closed.
        while let Ok(place) = Arc::clone(&places).acquire_owned().await {
            let Ok((stream, _)) = listener.accept().await else {
                // Usually file descriptor exhaustion.
                sleep(Duration::from_millis(100)).await;
                continue;
            };
            let text = Arc::clone(&text);
            tokio::spawn(async move {
                if timeout(PATIENCE, connection(stream, &*text)).await.is_err() {
                    debug!("a metrics request timed out");
                }
                drop(place);
            });
        }
    })
}

async fn connection<F>(stream: TcpStream, text: &(impl Fn() -> F + Sync))
where
    F: Future<Output = Result<String, fmt::Error>>,
{
    let service = service_fn(|request: Request<Incoming>| {
        let refused = refusal(request.method(), request.uri().path());
        async move {
            Ok::<_, Infallible>(match refused {
                Some(refused) => refused,
                None => answer(text().await),
            })
        }
    });
    let served = http1::Builder::new()
        // One connection per scrape, so that an idle client does not hold a permit.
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

fn refusal(method: &Method, path: &str) -> Option<Response<Full<Bytes>>> {
    if path != "/metrics" {
        return Some(response(StatusCode::NOT_FOUND, "metrics are at /metrics\n"));
    }
    if matches!(*method, Method::GET | Method::HEAD) {
        return None;
    }
    let mut refused = response(StatusCode::METHOD_NOT_ALLOWED, "GET or HEAD\n");
    let allowed = HeaderValue::from_static("GET, HEAD");
    refused.headers_mut().insert(ALLOW, allowed);
    Some(refused)
}

fn answer(text: Result<String, fmt::Error>) -> Response<Full<Bytes>> {
    match text {
        Ok(text) => {
            let mut answer = response(StatusCode::OK, text);
            answer.headers_mut().insert(CONTENT_TYPE, TEXT);
            answer
        }
        Err(fmt::Error) => response(StatusCode::SERVICE_UNAVAILABLE, "the broker is stopping\n"),
    }
}
