//! The static assets, embedded in the binary.

use crate::server::{CSS, Response, SCRIPT, content};
use fencepost_model::export::html;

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
    Some(content(kind, text))
}
