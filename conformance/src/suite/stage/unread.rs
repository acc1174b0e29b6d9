//! Requests that got no answer, or none that can be read: the last exchange of their case.

use std::fmt;
use std::io::ErrorKind::{ConnectionRefused, PermissionDenied, TimedOut, WouldBlock};

use fencepost_spec::error_code::ErrorCode as ModelError;

use super::words::exchange;
use super::{Exchange, Outcome, Stage, Stop};
use crate::oracle::Allowed;
use crate::suite::wire::WireError;

/// What came in place of an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unread {
    kind: Kind,
    /// To which request, once the stage has said so, and what came.
    text: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Nothing for as long as an answer is waited for.
    Silence,
    /// Nothing in the end, though others were asked meanwhile, or nobody who takes a connection.
    InVain,
    /// Bytes that are no answer, or the connection's end.
    Garbage,
    /// The request could not be written.
    Unsent,
}

impl Unread {
    /// Whether the broker said nothing, which the next case may have to wait for just as long.
    pub fn is_silence(&self) -> bool {
        matches!(self.kind, Kind::Silence | Kind::InVain)
    }

    /// The same as a verdict on the broker.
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
            // The socket's own words for a read that took too long say nothing to anybody.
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
    /// Keeps what was asked, and what would have been allowed, for [`Self::ended`].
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

    /// How the case ended. A request whose answer could not be read is its last exchange: what the model was asked
    /// about too, or else what the connection was last asked.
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
        let exchange = match (self.unread.take(), self.route.asked()) {
            // On the way to whoever is responsible somebody else may have been asked, and be to blame.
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
