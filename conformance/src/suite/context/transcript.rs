//! The requests and responses of a case, for its report.

use std::fmt;

use fencepost_client::Router;
use serde::Serialize;

use super::outcome::ResponseFailure;

const RETRIED: &str = ", retried";

/// A request, its response, and what was allowed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Exchange {
    /// The request, decoded.
    pub request: String,
    /// The broker's response, decoded.
    pub answer: String,
    /// Every response that was allowed.
    pub allowed: Vec<String>,
    /// The decision-table cells of the model behind them, or the observation.
    pub rule: String,
}

impl Exchange {
    /// An attempt that has failed for a reason that the model does not explain, and is repeated.
    pub(super) fn retried(request: &str, failure: impl fmt::Display) -> Self {
        Self {
            request: request.to_owned(),
            answer: format!("{failure}{RETRIED}"),
            ..Self::default()
        }
    }

    /// Whether it is such an attempt, whose response was not checked.
    pub(crate) fn is_retried(&self) -> bool {
        self.answer.ends_with(RETRIED)
    }
}

/// The exchanges of one case, in order.
#[derive(Debug, Default)]
pub(crate) struct Transcript {
    exchanges: Vec<Exchange>,
    /// The exchange whose response was missing or malformed.
    failed: Option<Exchange>,
}

impl Transcript {
    pub(super) fn push(&mut self, exchange: Exchange) {
        self.exchanges.push(exchange);
    }

    /// Adds an exchange unless it equals the last, so that a series of retries takes one line.
    pub(super) fn push_unless_repeated(&mut self, exchange: Exchange) {
        if self.exchanges.last() != Some(&exchange) {
            self.exchanges.push(exchange);
        }
    }

    /// Keeps an exchange without a response for [`Self::record_failure`].
    pub(super) fn set_failed(&mut self, exchange: Exchange) {
        self.failed = Some(exchange);
    }

    /// Adds the request that got no readable response, and names it in the failure.
    pub(super) fn record_failure(
        &mut self,
        mut failure: ResponseFailure,
        router: &Router,
    ) -> ResponseFailure {
        failure.set_timeout(router.timeout());
        let exchange = match (self.failed.take(), router.last_request()) {
            // A routing request may have failed before the intended one was sent.
            (Some(intended), Some(sent)) if !intended.request.starts_with(api_name(&sent)) => {
                Exchange {
                    request: format!("{sent}, for {}", intended.request),
                    ..Exchange::default()
                }
            }
            (Some(intended), _) => intended,
            (None, Some(request)) => Exchange {
                request,
                ..Exchange::default()
            },
            (None, None) => return failure,
        };
        let response = failure.to_string();
        failure.set_request(&exchange.request);
        self.exchanges.push(Exchange {
            answer: response,
            ..exchange
        });
        failure
    }

    /// The exchanges so far.
    pub(crate) fn into_exchanges(self) -> Vec<Exchange> {
        self.exchanges
    }
}

/// A request's name without its version.
fn api_name(request: &str) -> &str {
    request.split(' ').next().unwrap_or(request)
}
