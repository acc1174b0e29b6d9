//! The static assets, embedded in the binary.

use crate::server::{Body, Response, content};
use fencepost_model::export::html;

const CSS: &str = "text/css; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";

/// The file of this name.
pub(crate) fn find(name: &str) -> Option<Response> {
    let (kind, text) = match name {
        "style.css" => (CSS, include_str!("assets/style.css")),
        "page.css" => (CSS, html::STYLE),
        "page.js" => (SCRIPT, html::SCRIPT),
        "start.js" => (SCRIPT, include_str!("assets/start.js")),
        "ask.js" => (SCRIPT, include_str!("assets/ask.js")),
        "model.js" => (SCRIPT, include_str!("assets/model.js")),
        _ => return None,
    };
    Some(content(kind, Body::Complete(text.into())))
}
