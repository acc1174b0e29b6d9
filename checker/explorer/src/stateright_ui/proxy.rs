//! Stands between the browser and stateright's server: it has our status, and appends our style and script to stateright's.

use super::status::Status;
use crate::backend;
use crate::pages::Problem;
use crate::server::{self, CSS, HTML, JSON, Request, Response, SCRIPT, TEXT, content};
use fencepost_model::address;
use fencepost_model::exit::Failure;
use fencepost_model::export::html;
use http::{Method, StatusCode, header};
use std::net::SocketAddr;
use std::sync::Arc;

/// The Content Security Policy of stateright's page, which has inline scripts and evaluates its data bindings.
const CONTENT: &str =
    "default-src 'self' 'unsafe-inline' 'unsafe-eval' data:; frame-ancestors 'none'";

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
        (&Method::GET, "/.status") => return Ok(content(JSON, status.json().to_string())),
        (&Method::GET, _) => {}
        _ => {
            return Err(Problem::new(
                StatusCode::METHOD_NOT_ALLOWED,
                "This page takes only GET requests.",
            ));
        }
    }
    let (code, mut body) = backend::get(backend, path, backend::TIMEOUT)
        .map_err(|error| Failure::Internal(format!("stateright's server: {error}")))?;
    let (kind, addition) = match path {
        _ if !code.is_success() => (TEXT, String::new()),
        "/" => (HTML, String::new()),
        "/app.css" => (CSS, style()),
        "/app.js" => (SCRIPT, script(status)),
        library if library.ends_with(".js") => (SCRIPT, String::new()),
        _ => (JSON, String::new()),
    };
    body.extend(addition.bytes());
    let mut response = content(kind, body);
    *response.status_mut() = code;
    let policy = header::CONTENT_SECURITY_POLICY;
    Ok(server::with_header(response, policy, CONTENT))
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
