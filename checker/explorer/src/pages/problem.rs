//! Error pages.

use super::page;
use crate::server::{HTML, Response, content};
use fencepost_model::exit::{Exit, Failure};
use http::StatusCode;
use maud::html;
use std::fmt::Display;

/// An error with its HTTP status.
pub(crate) struct Problem {
    status: StatusCode,
    description: String,
}

impl Problem {
    /// An error page with this status and message.
    pub(crate) fn new(status: StatusCode, description: impl Into<String>) -> Self {
        Self {
            status,
            description: description.into(),
        }
    }

    /// A "not found" error page.
    pub(crate) fn nothing(description: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, description)
    }

    /// The error page for a URL that cannot be decoded.
    pub(crate) fn malformed(why: impl Display) -> Self {
        let description = format!("The URL is malformed: {why}.");
        Self::new(StatusCode::BAD_REQUEST, description)
    }

    pub(crate) fn into_response(self) -> Response {
        let title = self.status.canonical_reason().unwrap_or("Problem");
        let body = html! {
            body.problem {
                main {
                    h1 { (title) }
                    p { (self.description) }
                    p { a href="/" { "Start page" } }
                }
            }
        };
        let mut response = content(HTML, page(title, &[], &body));
        *response.status_mut() = self.status;
        response
    }
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        let status = match failure.exit() {
            Exit::Usage => StatusCode::NOT_FOUND,
            Exit::AsExpected | Exit::Finding | Exit::Unreachable | Exit::Internal => {
                StatusCode::INTERNAL_SERVER_ERROR
            }
        };
        Self::new(status, failure.to_string())
    }
}
