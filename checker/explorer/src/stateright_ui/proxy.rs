//! Stands between the browser and stateright's server: it has our status, and appends our style and script to stateright's.

use super::status::Status;
use crate::pages::Problem;
use crate::server::{self, Body, Request, Response};
use crate::{backend, server::content};
use fencepost_model::address;
use fencepost_model::exit::Failure;
use fencepost_model::export::html;
use http::{Method, StatusCode, header};
use std::net::SocketAddr;
use std::sync::Arc;

/// The Content Security Policy of stateright's page, which has inline scripts and evaluates its data bindings.
const CONTENT: &str =
    "default-src 'self' 'unsafe-inline' 'unsafe-eval' data:; frame-ancestors 'none'";
const JSON: &str = "application/json";

/// `backend` is the address of stateright's server, whose responses have no content type.
pub(super) fn respond(
    request: &Request,
    backend: SocketAddr,
    status: &Arc<Status>,
) -> Result<Response, Problem> {
    let path = request.uri().path();
    match (request.method(), path) {
        (&Method::POST, "/.runtocompletion") => {
            status.run_to_completion();
            return Ok(server::empty(StatusCode::OK));
        }
        (&Method::GET, "/.status") => {
            return Ok(content(
                JSON,
                Body::Complete(status.json().to_string().into()),
            ));
        }
        (&Method::GET, _) => {}
        _ => {
            return Err(Problem::new(
                StatusCode::METHOD_NOT_ALLOWED,
                "This page takes only GET requests.",
            ));
        }
    }
    let mut forwarded = backend::request(backend, &Method::GET, path)
        .map_err(|error| Failure::Internal(format!("stateright's server: {error}")))?;
    let (kind, addition) = match path {
        _ if !forwarded.status.is_success() => ("text/plain; charset=utf-8", String::new()),
        "/" => ("text/html; charset=utf-8", String::new()),
        "/app.css" => ("text/css; charset=utf-8", style()),
        "/app.js" => ("text/javascript; charset=utf-8", script(status)),
        library if library.ends_with(".js") => ("text/javascript; charset=utf-8", String::new()),
        _ => (JSON, String::new()),
    };
    forwarded.body.extend(addition.bytes());
    let mut response = content(kind, Body::Complete(forwarded.body));
    *response.status_mut() = forwarded.status;
    Ok(server::with_header(
        response,
        header::CONTENT_SECURITY_POLICY,
        CONTENT,
    ))
}

/// The style of our pages is nested in one element, so that it leaves the rest of stateright's page alone.
fn style() -> String {
    let ours = html::STYLE.replace(":root", "&");
    let layout = include_str!("../assets/stateright.css");
    format!("\n.fencepost {{\n{ours}}}\n{layout}")
}

fn script(status: &Status) -> String {
    let opened = address::fragment(&status.opened, None);
    let script = include_str!("../assets/stateright.js");
    format!("\n{script}\nadaptPage('{opened}');\n")
}
