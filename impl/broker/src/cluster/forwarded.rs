//! Recognizes a second copy of a forwarded request. The replication engine does not promise to deliver a message only once, and
//! requests such as AlterUserScramCredentials and InitProducerId are not idempotent.

use std::collections::{BTreeSet, VecDeque};

/// The number of requests that are remembered.
const CAPACITY: usize = 4096;

/// A follower's node ID, and its random ID of a request.
type RequestId = (i32, u64);

/// The latest requests that followers have forwarded to this node, in any term.
#[derive(Debug, Default)]
pub(super) struct ForwardedRequests {
    ids: BTreeSet<RequestId>,
    oldest_first: VecDeque<RequestId>,
}

impl ForwardedRequests {
    /// Returns whether the request is new.
    pub(super) fn insert(&mut self, id: RequestId) -> bool {
        if !self.ids.insert(id) {
            return false;
        }
        self.oldest_first.push_back(id);
        if self.oldest_first.len() > CAPACITY
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.ids.remove(&oldest);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_recognized_until_enough_requests_have_followed() {
        let mut requests = ForwardedRequests::default();
        assert!(requests.insert((1, 0)));
        assert!((1..CAPACITY as u64).all(|id| requests.insert((2, id - 1))));
        assert!(!requests.insert((1, 0)));
        assert!(requests.insert((3, 0)));
        assert!(requests.insert((1, 0)));
        assert_eq!(requests.ids.len(), CAPACITY);
    }
}
