//! Missing and malformed responses, which end a case.

use std::fmt;
use std::io::ErrorKind::{ConnectionRefused, PermissionDenied, TimedOut, WouldBlock};

use fencepost_spec::error_code::ErrorCode as ModelError;
use fencepost_wire::WireError;

use super::words::exchange;
use super::{Exchange, Outcome, Stage, Stop};
use crate::oracle::Allowed;

/// A missing or malformed response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unread {
    kind: Kind,
    /// The failure, with its request once that is known.
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// A read timed out.
    Silence,
    /// Retries timed out, or no broker accepted a connection.
    InVain,
    /// Malformed bytes, or a closed connection.
    Garbage,
    /// The request could not be written.
    Unsent,
}

impl Unread {
    /// Whether the broker was unresponsive, so that the next case may time out too.
    pub fn is_silence(&self) -> bool {
        matches!(self.kind, Kind::Silence | Kind::InVain)
    }

    /// Converts the failure to a verdict.
    pub fn judged(self) -> Stop {
        match self.kind {
            Kind::Garbage => Stop::Wrong(self.text),
            Kind::Silence | Kind::InVain | Kind::Unsent => Stop::Unclear(self.text),
        }
    }
}

impl fmt::Display for Unread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl From<WireError> for Unread {
    fn from(error: WireError) -> Self {
        let (kind, text) = match error {
            // The operating system's message for a read timeout is unhelpful.
            WireError::Io(error)
                if error.kind() == WouldBlock
                    || error.kind() == TimedOut && error.raw_os_error().is_some() =>
            {
                (Kind::Silence, "no response in time".to_owned())
            }
            WireError::Io(error)
                if matches!(
                    error.kind(),
                    TimedOut | ConnectionRefused | PermissionDenied
                ) =>
            {
                (Kind::InVain, format!("no response: {error}"))
            }
            WireError::Io(error) => (Kind::Garbage, format!("the connection was closed: {error}")),
            WireError::Malformed(what) => (Kind::Garbage, format!("malformed response: {what}")),
            WireError::Unencodable(what) => (Kind::Unsent, format!("cannot be sent: {what}")),
        };
        Self { kind, text }
    }
}

impl From<WireError> for Stop {
    fn from(error: WireError) -> Self {
        Self::Unread(error.into())
    }
}

impl Stage {
    /// Saves the request and its allowed responses for [`Self::ended`].
    pub(super) fn unread(
        &mut self,
        request: &str,
        error: WireError,
        allowed: &[Allowed],
        seen: &impl Fn(ModelError) -> ModelError,
    ) -> Stop {
        self.unread = Some(exchange(request, String::new(), allowed, seen));
        error.into()
    }

    /// The case's outcome. A request without a readable response becomes its last exchange.
    pub fn ended(&mut self, outcome: Outcome) -> Option<Stop> {
        let mut unread = match outcome {
            Ok(()) => return None,
            Err(Stop::Unread(unread)) => unread,
            Err(stop) => return Some(stop),
        };
        if unread.kind == Kind::Silence {
            let seconds = self.route.timeout().as_secs_f64();
            unread.text = format!("no response within {seconds} s");
        }
        let exchange = match (self.unread.take(), self.route.last_request()) {
            // A routing request may have failed before the intended one was sent.
            (Some(meant), Some(asked)) if !meant.request.starts_with(name(&asked)) => Exchange {
                request: format!("{asked}, for {}", meant.request),
                ..Exchange::default()
            },
            (Some(meant), _) => meant,
            (None, Some(request)) => Exchange {
                request,
                ..Exchange::default()
            },
            (None, None) => return Some(Stop::Unread(unread)),
        };
        let answer = std::mem::take(&mut unread.text);
        unread.text = format!("{}: {answer}", exchange.request);
        self.exchanges.push(Exchange { answer, ..exchange });
        Some(Stop::Unread(unread))
    }
}

/// A request's name without its version.
fn name(request: &str) -> &str {
    request.split(' ').next().unwrap_or(request)
}
