//! Why a connection was closed, and rate-limited logging of that.

use std::io;
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use tracing::{debug, info};

use super::exchange::Api;

/// Why a connection was closed.
#[derive(Debug)]
pub(super) enum CloseReason {
    /// The client ended it, or the network did.
    ByClient,
    /// The broker is stopping.
    Stopping,
    /// Idle for `connections.max.idle.ms`.
    Idle,
    /// An invalid length prefix.
    InvalidLength(i32),
    /// A request did not arrive in time.
    SlowRequest,
    /// The client did not read a response in time.
    UnreadResponse,
    /// The batches of a response were corrupt or deleted after it had begun.
    LostBatches(io::Error),
    /// A request was rejected for this reason.
    Rejected(Option<Api>, String),
    /// Authentication failed for this reason.
    Unauthenticated(String),
    /// A request arrived after the SASL session had expired.
    SessionExpired,
    /// The credential with which the client authenticated was deleted or replaced.
    Revoked,
}

impl CloseReason {
    pub(super) fn authentication_timeout() -> Self {
        Self::Unauthenticated("not complete within connection.authentication.timeout.ms".to_owned())
    }

    pub(super) fn log(self, peer: SocketAddr, log: &RateLimit) {
        let why = match self {
            Self::ByClient | Self::Stopping => {
                debug!(%peer, "disconnected");
                return;
            }
            Self::Idle => "idle for connections.max.idle.ms".to_owned(),
            Self::InvalidLength(length) => describe_length(length),
            Self::SlowRequest => "timed out reading a request".to_owned(),
            Self::UnreadResponse => "the client did not read a response in time".to_owned(),
            Self::LostBatches(error) => format!("a Fetch response cannot be completed: {error}"),
            Self::Rejected(Some(api), reason) => format!("{api}: {reason}"),
            Self::Rejected(None, reason) => reason,
            Self::Unauthenticated(reason) => format!("authentication failed: {reason}"),
            Self::SessionExpired => "the SASL session expired without re-authentication".to_owned(),
            Self::Revoked => "its user's SCRAM credential was deleted or changed".to_owned(),
        };
        if let Some(suppressed) = log.now(Instant::now()) {
            info!(%peer, why, suppressed, "connection closed");
        }
    }
}

/// An invalid length usually comes from another protocol on the wrong port.
fn describe_length(length: i32) -> String {
    match length.to_be_bytes() {
        [0x16, 0x03, ..] => "the client uses TLS, and this listener does not".to_owned(),
        [b'G', b'E', b'T', b' '] | [b'P', b'O', b'S', b'T'] | [b'H', b'E', b'A', b'D'] => {
            "the client sent HTTP to a Kafka listener".to_owned()
        }
        _ => format!(
            "invalid request size of {length} bytes: it exceeds \
             socket.request.max.bytes, or this is not a Kafka client"
        ),
    }
}

/// Allows a number of log lines per period, and counts the rest.
#[derive(Debug)]
pub(super) struct RateLimit {
    limit: u32,
    period: Duration,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    since: Option<Instant>,
    logged: u32,
    suppressed: u64,
}

impl RateLimit {
    pub(super) fn new(limit: u32, period: Duration) -> Self {
        Self {
            limit,
            period,
            state: Mutex::default(),
        }
    }

    /// The number of lines suppressed since the last one, or `None` to suppress this one too.
    pub(super) fn now(&self, now: Instant) -> Option<u64> {
        // The state is consistent even after a panic.
        let mut state = self.state.lock().unwrap_or_else(|it| it.into_inner());
        if state
            .since
            .is_none_or(|since| now.duration_since(since) >= self.period)
        {
            (state.since, state.logged) = (Some(now), 0);
        }
        if state.logged >= self.limit {
            state.suppressed += 1;
            return None;
        }
        state.logged += 1;
        Some(std::mem::take(&mut state.suppressed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_protocols_are_recognized() {
        let reason = |bytes: &[u8; 4]| describe_length(i32::from_be_bytes(*bytes));
        assert!(reason(b"\x16\x03\x01\x02").contains("TLS"));
        assert!(reason(b"GET ").contains("HTTP"));
        assert!(reason(b"\x7f\0\0\0").contains("2130706432 bytes"));
    }

    #[test]
    fn suppressed_lines_are_counted() {
        let (log, began) = (RateLimit::new(2, Duration::from_secs(1)), Instant::now());
        let at = |millis| log.now(began + Duration::from_millis(millis));
        assert_eq!(
            [at(0), at(1), at(2), at(999)],
            [Some(0), Some(0), None, None]
        );
        assert_eq!([at(1000), at(1001), at(1002)], [Some(2), Some(0), None]);
    }
}
