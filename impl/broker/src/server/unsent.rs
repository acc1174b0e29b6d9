//! Accounts for the memory of responses that clients have not read yet.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::protocol::ResponseFrame;

/// Beyond this many unsent bytes, a fetch returns a single batch.
const FETCH_LIMIT: usize = 256 << 20;
/// Beyond this many, a large response closes its connection. The client retries, as after any lost response.
const HARD_LIMIT: usize = 2 * FETCH_LIMIT;
/// Smaller responses are always sent; the limits on connections and pipelining bound them.
const LARGE: usize = 16 << 10;

/// A shared count of unsent bytes.
#[derive(Clone, Debug, Default)]
pub(super) struct Unsent(Arc<AtomicUsize>);

/// A connection's next action.
#[derive(Debug)]
pub(super) enum Response {
    Frame(CountedFrame),
    /// The request has no response.
    Nothing,
    /// Close the connection, for this reason.
    Close(String),
}

/// A frame that counts as unsent until it is dropped.
#[derive(Debug)]
pub(super) struct CountedFrame {
    pub(super) frame: ResponseFrame,
    bytes: usize,
    unsent: Unsent,
}

impl Unsent {
    pub(super) fn available_for_fetches(&self) -> usize {
        FETCH_LIMIT.saturating_sub(self.0.load(Ordering::Relaxed))
    }

    pub(super) fn add(&self, frame: impl Into<ResponseFrame>) -> Response {
        let frame = frame.into();
        let bytes = frame.len();
        let before = self.0.fetch_add(bytes, Ordering::Relaxed);
        let frame = CountedFrame {
            frame,
            bytes,
            unsent: self.clone(),
        };
        match before >= HARD_LIMIT && bytes >= LARGE {
            true => Response::Close(format!(
                "clients have not read {before} bytes of earlier responses"
            )),
            false => Response::Frame(frame),
        }
    }
}

impl Drop for CountedFrame {
    fn drop(&mut self) {
        self.unsent.0.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    #[test]
    fn unread_responses_limit_fetches_and_then_large_responses() {
        let unsent = Unsent::default();
        let large = Bytes::from(vec![0; 1 << 20]);
        let mut held: Vec<_> = (0..HARD_LIMIT >> 20)
            .map(|_| unsent.add(large.clone()))
            .collect();
        assert!(held.iter().all(|it| matches!(it, Response::Frame(_))));
        assert_eq!(unsent.available_for_fetches(), 0);
        assert!(matches!(unsent.add(large.clone()), Response::Close(_)));
        assert!(matches!(unsent.add(large.slice(..100)), Response::Frame(_)));
        held.truncate(1);
        assert_eq!(unsent.available_for_fetches(), FETCH_LIMIT - large.len());
    }
}
