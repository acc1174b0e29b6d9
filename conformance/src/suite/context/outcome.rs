//! How a case ends.

use std::fmt;
use std::io::ErrorKind::{ConnectionRefused, PermissionDenied, TimedOut, WouldBlock};
use std::time::Duration;

use fencepost_client::WireError;

const CLOSED: &str = "the connection was closed";

/// How a case ends before its last step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// A response that the oracle does not allow.
    Wrong(String),
    /// The broker lacks what the case needs.
    Skip(String),
    /// Inconclusive: a timeout, or the model has no response.
    Unclear(String),
    /// The response is missing or malformed.
    ResponseFailure(ResponseFailure),
}

/// The result of a step.
pub(crate) type Outcome = Result<(), Stop>;

impl Stop {
    pub(crate) fn reason(self) -> String {
        match self {
            Self::Wrong(text) | Self::Skip(text) | Self::Unclear(text) => text,
            Self::ResponseFailure(failure) => failure.text,
        }
    }

    /// Whether a missing response has ended the case. Some steps report a closed connection as a difference from the model.
    pub(crate) fn lacks_response(&self) -> bool {
        match self {
            Self::ResponseFailure(_) => true,
            Self::Wrong(text) | Self::Unclear(text) => text.contains(CLOSED),
            Self::Skip(_) => false,
        }
    }

    /// A broker that the suite started could not be controlled.
    pub(crate) fn broker_control(error: impl fmt::Display) -> Self {
        Self::Unclear(format!("broker control: {error}"))
    }
}

/// A missing or malformed response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ResponseFailure {
    kind: Kind,
    /// The failure, with its request once that is known.
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// A read timed out.
    Timeout,
    /// Retries timed out, or no broker accepted a connection.
    Unreachable,
    /// The broker closed the connection.
    Disconnect,
    /// The response cannot be decoded.
    Malformed,
    /// The request could not be written.
    Unencodable,
}

impl ResponseFailure {
    /// Whether the broker was unresponsive, so that the next case may time out too.
    pub(crate) fn is_unresponsive(&self) -> bool {
        matches!(self.kind, Kind::Timeout | Kind::Unreachable)
    }

    /// Whether the response was malformed, or the connection closed.
    pub(crate) fn is_malformed(&self) -> bool {
        matches!(self.kind, Kind::Malformed | Kind::Disconnect)
    }

    /// Whether the broker closed the connection.
    pub(crate) fn is_disconnect(&self) -> bool {
        self.kind == Kind::Disconnect
    }

    /// States the timeout, if that is what expired.
    pub(super) fn set_timeout(&mut self, timeout: Duration) {
        if self.kind == Kind::Timeout {
            self.text = format!("no response within {} s", timeout.as_secs_f64());
        }
    }

    /// Names the request in front of the failure.
    pub(super) fn set_request(&mut self, request: &str) {
        self.text = format!("{request}: {}", self.text);
    }

    /// Converts the failure to a verdict.
    pub(crate) fn into_verdict(self) -> Stop {
        match self.kind {
            Kind::Disconnect | Kind::Malformed => Stop::Wrong(self.text),
            Kind::Timeout | Kind::Unreachable | Kind::Unencodable => Stop::Unclear(self.text),
        }
    }
}

impl fmt::Display for ResponseFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl From<WireError> for ResponseFailure {
    fn from(error: WireError) -> Self {
        let (kind, text) = match error {
            // The operating system's message for a read timeout is unhelpful.
            WireError::Io(error)
                if error.kind() == WouldBlock
                    || error.kind() == TimedOut && error.raw_os_error().is_some() =>
            {
                (Kind::Timeout, "no response in time".to_owned())
            }
            WireError::Io(error)
                if matches!(
                    error.kind(),
                    TimedOut | ConnectionRefused | PermissionDenied
                ) =>
            {
                (Kind::Unreachable, format!("no response: {error}"))
            }
            WireError::Io(error) => (Kind::Disconnect, format!("{CLOSED}: {error}")),
            WireError::Malformed(what) => (Kind::Malformed, format!("malformed response: {what}")),
            WireError::Unencodable(what) => (Kind::Unencodable, format!("cannot be sent: {what}")),
        };
        Self { kind, text }
    }
}

impl From<WireError> for Stop {
    fn from(error: WireError) -> Self {
        Self::ResponseFailure(error.into())
    }
}
