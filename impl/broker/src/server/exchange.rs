//! Tracks a request from its arrival until its response is written.

use std::fmt;
use std::time::{Duration, Instant};

use bytes::Bytes;
use kafka_protocol::messages::ApiKey;
use tracing::Level;

const FETCH: i16 = 1;
/// The position of the client ID in a request header.
const CLIENT_ID: usize = 8;

/// An API key and version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Api {
    pub(super) key: i16,
    pub(super) version: i16,
}

impl Api {
    /// The node rejects a frame that is too short to have them.
    fn of(frame: &[u8]) -> Self {
        let number = |at: usize| match frame.get(at..at + 2) {
            Some(bytes) => i16::from_be_bytes([bytes[0], bytes[1]]),
            None => -1,
        };
        Self {
            key: number(0),
            version: number(2),
        }
    }
}

impl fmt::Display for Api {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match ApiKey::try_from(self.key) {
            Ok(key) => write!(out, "{key:?} v{}", self.version),
            Err(()) => write!(out, "API {} v{}", self.key, self.version),
        }
    }
}

/// A request without a response yet.
#[derive(Debug)]
pub(super) struct Exchange {
    api: Api,
    /// The client ID, if debug logging is on.
    client: Option<String>,
    began: Instant,
    permits: u32,
    has_header: bool,
}

impl Exchange {
    pub(super) fn begin(frame: &Bytes, began: Instant) -> Self {
        let client = tracing::enabled!(Level::DEBUG).then(|| client_id(frame));
        Self {
            api: Api::of(frame),
            client,
            began,
            permits: 1,
            has_header: true,
        }
    }

    /// A bare SASL message, which has a credential where a request has its client ID.
    pub(super) fn raw_sasl(began: Instant) -> Self {
        Self {
            api: Api {
                key: ApiKey::SaslAuthenticate as i16,
                version: 0,
            },
            client: None,
            began,
            permits: 1,
            has_header: false,
        }
    }

    pub(super) fn has_header(&self) -> bool {
        self.has_header
    }

    /// Sets how many pipelining permits the request holds.
    pub(super) fn with_permits(mut self, permits: u32) -> Self {
        self.permits = permits;
        self
    }

    pub(super) fn permits(&self) -> u32 {
        self.permits
    }

    pub(super) fn api(&self) -> Api {
        self.api
    }

    pub(super) fn is_fetch(&self) -> bool {
        self.api.key == FETCH
    }

    pub(super) fn client(&self) -> Option<&str> {
        self.client.as_deref()
    }

    pub(super) fn began(&self) -> Instant {
        self.began
    }

    pub(super) fn took(&self) -> Duration {
        self.began.elapsed()
    }
}

fn client_id(frame: &[u8]) -> String {
    let text = frame
        .get(CLIENT_ID..)
        .and_then(|rest| rest.split_first_chunk::<2>())
        .and_then(|(length, rest)| {
            let length = usize::try_from(i16::from_be_bytes(*length)).ok()?;
            rest.get(..length)
        });
    String::from_utf8_lossy(text.unwrap_or_default()).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_named_by_its_header() {
        let head = b"\x00\x1a\x00\x05\x00\x00\x00\x07\x00\x04shop\x00";
        assert_eq!(Api::of(head).to_string(), "EndTxn v5");
        assert_eq!(client_id(head), "shop");
        assert_eq!(Api::of(b"\x7f\xff\x00\x05").to_string(), "API 32767 v5");
        assert_eq!(client_id(&head[..11]), "", "a frame that ends in the id");
    }
}
